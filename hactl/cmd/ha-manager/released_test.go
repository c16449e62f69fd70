package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/node"
	"pveha/pmxcfsio"
	"pveha/testbed/kit/released"
)

// These calls need the real snapshot or a record. The others are tested in hactl.
func TestReleasedExitCodes(t *testing.T) {
	m := machine{root: t.TempDir(), history: t.TempDir()}
	m.fillBusy(t, "node1", 3, 3)
	var today []string
	note := func(cluster string, calls ...string) {
		fs, err := pmxcfsio.New(pmxcfsio.Config{Root: m.root})
		require.NoError(t, err)
		env := hactl.NewEnv(hactl.NodeConfig{FS: node.Pmxcfs{FS: fs}, Node: "node1", Root: true, HistoryDir: m.history})
		env.NewPredictor = func(ctx context.Context, s *snapshot.Snapshot) (cli.Predictor, error) {
			return hactl.NewPredictor(ctx, s, node.Pmxcfs{FS: fs})
		}
		for _, call := range calls {
			exit := hactl.Run(t.Context(), env, hactl.Stdio{Out: io.Discard, Err: io.Discard}, strings.Fields(call))
			today = append(today, fmt.Sprintf("%s: %s exits with %d", cluster, call, exit))
		}
	}
	losses := []string{"simulate --each", "simulate --each --json", "simulate --fail node2", "simulate --maintenance node2"}
	note("with pinned guests", losses...)
	m.write(t, "ha/rules.cfg", "")
	note("healthy", losses...)
	note("healthy", "simulate --fail node9", "explain vm:100", "explain vm:999", "set vm:100 --state stopped --dry-run",
		"history --local", "history --local --json", "history --local --since never")
	released.Offered(t, "ha-manager-simulate-exits.txt", today)
}
