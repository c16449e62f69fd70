//go:build e2e && real

package e2e

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// A guest crashes while its node cannot fork, for longer than all its restarts and relocations would take.
func TestRealStartWaitsForFork(t *testing.T) {
	t.Parallel()
	c := newReal(t, bed.Real{Nodes: names, Programs: os.Getenv(fromVariable)})
	master, node := c.master(), c.pick(false, 0)
	guest := c.guestsOn(node)[0]
	began := time.Now()
	lift := c.limitTasks(node)
	send("KILL")(c, node, guest)
	time.Sleep(time.Minute)
	status, err := c.Node(master).Run("ha-manager", "status")
	lift()
	lifted := time.Now()
	require.NoError(t, err)
	require.Contains(t, status, "waiting until node '"+node+"' can create processes again")
	c.measured("started %.1f s after the end of the limit", c.next(guest, "started", lifted).Seconds())
	c.settle()
	require.Equal(t, node, c.place(guest))
	retried, err := c.Node(node).Said("pve-ha-lrm", "restart policy", began)
	require.NoError(t, err)
	require.Zero(t, retried)
	c.spared(began)
}
