//go:build e2e && real

package e2e

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// A node whose disk is full stays online and keeps its quorum, but cannot write, not even after its reset.
// Its guest must be recovered without the administrator.
func TestRealFullDisk(t *testing.T) {
	t.Parallel()
	c := newReal(t, bed.Real{Nodes: names, SmallDisks: names})
	healthy, full := c.Node(c.master()), c.Node(c.pick(false, 0))
	guests := c.guestsOn(full.Name)
	c.awaitProtected(guests...)

	filled := time.Now()
	require.NoError(t, full.FillDisk())
	c.writeUntilDatabaseFails(healthy, full, filled)
	require.NoError(t, full.WaitOff(resetTimeout+lab.Patience()))
	require.True(t, full.WatchdogFired().After(filled), "its watchdog has reset it")

	booted := time.Now()
	require.NoError(t, full.FillDisk()) // the reset has freed what its processes had open
	require.NoError(t, c.Boot(full.Name))
	c.writeUntilDatabaseFails(healthy, full, booted)
	c.requireOnlineWithOldFiles(healthy, full)

	_, last := c.restarted(guests, full.Name, filled)
	c.measured("recovered %.0f s after the disk was full", last.Sub(filled).Seconds())
	c.spared(filled, full.Name)
	c.spared(booted)

	require.NoError(t, full.FreeDisk())
	c.run(full.Name, "systemctl", "restart", "pve-cluster")
	c.settle()
	c.populate()
	c.spared(booted)
	for _, guest := range guests {
		require.Equal(t, 1, c.startsSince(guest, filled), "starts of %s", guest)
	}
}

// writeUntilDatabaseFails writes on one node until the database of another must grow. SQLite first reuses
// the space that its log already has.
func (c *cluster) writeUntilDatabaseFails(writer, full *bed.Node, since time.Time) {
	c.t.Helper()
	const size = 512 << 10
	files := 0
	c.eventually("the failure of the database of "+full.Name, func() (bool, error) {
		failed, err := full.Said("pmxcfs", "database or disk is full", since)
		if err != nil || !failed.IsZero() {
			return true, err
		}
		if !full.Files().Quorate() {
			return false, errors.New("it has not joined yet")
		}
		files++
		return false, writer.Files().Write(fmt.Sprintf("large-%d", files), make([]byte, size))
	})
}

// requireOnlineWithOldFiles checks what the emulation assumes of such a node, see testbed/cfsemu/FACTS.md.
func (c *cluster) requireOnlineWithOldFiles(healthy, full *bed.Node) {
	c.t.Helper()
	c.awaitQuorum()
	for _, n := range []*bed.Node{healthy, full} {
		c.eventually("all nodes are online on "+n.Name, func() (bool, error) {
			_, err := n.Run("sh", "-c", `test "$(grep -c '"online": 1' /etc/pve/.members)" = 3`)
			return true, err
		})
	}
	require.NoError(c.t, healthy.Files().Write("nodes/"+healthy.Name+"/new", nil))
	require.NotContains(c.t, c.run(full.Name, "ls", "/etc/pve/nodes/"+healthy.Name), "new")
}

// startsSince returns how often a guest has started on any node since then.
func (c *cluster) startsSince(guest string, since time.Time) (starts int) {
	c.t.Helper()
	notes, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	for _, n := range notes {
		if n.Guest == guest && n.What == "started" && n.At.After(since) {
			starts++
		}
	}
	return starts
}
