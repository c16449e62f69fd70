package drain_test

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	settings "pveha/internal/guest"
	"pveha/internal/ha"
)

func (c *cluster) survey() *drain.Survey {
	p := c.newProcess("node1")
	s := snapshot.Read(p.ctx, p, p.node, time.Now)
	v := &drain.Survey{
		Snapshot: s, Before: s, Time: time.Now(), Hosts: nodeClient{p}.Inspect(p.ctx, "node1", "node2", "node3"),
		Predictor: func() (drain.Predictor, error) { return hactl.NewPredictor(p.ctx, s, p) },
		Traits:    map[ha.SID]settings.Traits{},
	}
	for sid := range c.state().guests {
		v.Traits[sid] = settings.Traits{}
	}
	return v
}

func TestStepIsAFunction(t *testing.T) {
	withCluster(t, 3, func(c *cluster) {
		c.addService("vm:100", "node2")
		run := drain.NewRun(&record.Record{
			Kind: record.Reboot, State: record.Running, Options: record.Options{Timeout: 900},
			Turn: record.Turn{Node: "node2", Phase: record.Draining, Boot: "boot0"},
		}, time.Now())
		want := ha.Command{Kind: ha.CommandEnableMaintenance, Node: "node2"}
		if c.isPerl {
			want = ha.Command{Kind: ha.CommandMigrate, SID: "vm:100", Node: "node1"}
		}
		survey := c.survey()
		for _, wanted := range [][]drain.Action{{drain.QueueCommand{Command: want}}, nil} {
			stored := run.Encode()
			next, actions := drain.Step(run, survey)
			again, sameActions := drain.Step(run, survey)
			require.Equal(t, wanted, actions)
			require.Equal(t, actions, sameActions)
			require.Equal(t, next, again)
			require.Equal(t, stored, run.Encode())
			require.Contains(t, next.Steering.Services, ha.SID("vm:100"))
			run = next
		}
	})
}

// All I/O of the package takes a context.
func TestDecisionsDoNoIO(t *testing.T) {
	withIO := []string{"apt.go", "driver.go", "env.go", "gate.go", "gather.go", "handover.go", "nodes.go", "plan.go", "store.go"}
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	require.Contains(t, files, "step.go")
	for _, name := range files {
		if slices.Contains(withIO, name) || strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
		require.NoError(t, err)
		for _, imported := range file.Imports {
			require.NotContains(t, []string{`"context"`, `"os"`, `"io"`}, imported.Path.Value, name)
		}
	}
}
