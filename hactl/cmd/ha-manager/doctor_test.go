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
)

// From the files of the guests to the findings, through the real snapshot.
func TestDoctorFindsGuestsThatWouldNotBeRecovered(t *testing.T) {
	m := machine{root: t.TempDir()}
	m.fillBusy(t, "node1", 6, 3)
	doctor := func() string {
		fs, err := pmxcfsio.New(pmxcfsio.Config{Root: m.root})
		require.NoError(t, err)
		env := hactl.NewEnv(hactl.NodeConfig{FS: node.Pmxcfs{FS: fs}, Node: "node1", Root: true})
		env.NewPredictor = func(ctx context.Context, s *snapshot.Snapshot) (cli.Predictor, error) {
			return hactl.NewPredictor(ctx, s, node.Pmxcfs{FS: fs})
		}
		var out strings.Builder
		hactl.Run(t.Context(), env, hactl.Stdio{Out: &out, Err: io.Discard}, []string{"doctor", "--all"})
		return out.String()
	}
	out := doctor()
	require.Regexp(t, `(?m)^warning cannot-start: if node2 fails, vm:104 cannot start on node\d: its disk on storage 'thin' is local`, out)
	require.Regexp(t, `(?m)^warning not-survived: if node3 fails, vm:102 cannot be recovered: no other node is allowed .*'pin102'`, out)

	m.write(t, "ha/rules.cfg", "")
	for i := range 3 {
		m.write(t, fmt.Sprintf("nodes/node%d/qemu-server/%d.conf", i+1, 103+i), fmt.Sprintf("scsi0: ceph:vm-%d-disk-0,size=32G\n", 103+i))
	}
	require.NotRegexp(t, "cannot-start|not-survived|cannot be read|no-answer", doctor())
}
