package fusemount_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/cfsemu"
	"pveha/testbed/cfsemu/ipcserve"
)

// The test clusters start processes all the time, and restart mount and IPC of a node
// without a pause when it reboots. If that fails, the node stays off.
func TestRestartWhileProcessesAreStarted(t *testing.T) {
	b := newBed(t, 0, cfsemu.Timing{})
	servers, err := ipcserve.Serve(b.cluster, ipcserve.Config{Name: fmt.Sprintf("pve2-%d-forks-%s", os.Getpid(), ipcserve.NodeMark)})
	require.NoError(t, err)
	defer func() { require.NoError(t, servers.Close()) }()

	ctx, cancel := context.WithCancel(t.Context())
	var starters sync.WaitGroup
	defer starters.Wait()
	defer cancel()
	for range 4 {
		starters.Go(func() {
			for ctx.Err() == nil {
				if err := exec.Command("true").Run(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for i := range 50 {
		for _, end := range []func(node string) error{b.cluster.Stop, b.cluster.PowerOff} {
			require.NoError(t, end("node1"))
			require.NoError(t, b.cluster.PowerOn("node1"), "restart %d", i)
		}
	}
}
