//go:build e2e && real

package e2e

import (
	"fmt"
	"io/fs"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// When nodes join, pmxcfs keeps the copy of the files with the most writes, which need not be the
// newest (dcdb.c, dcdb_select_leader). These tests let a stale copy win. That rolls
// back the status of every daemon and the location of the guest's configuration, while the guest runs on.

const (
	// staleMarker is a file that only the stale copy has. Only the current copy has the file news.
	staleMarker = "stale"
	// staleWrites is more than the other nodes write until the join.
	staleWrites = 1000
	// everyTimeout is longer than the wait after a join and the fencing of a node together.
	everyTimeout = 3 * store.LockLifetime
)

// The roles of the nodes.
const (
	staleNode  = "n1" // is off for a while, and its copy wins when it returns
	masterNode = "n2"
	guestNode  = "n3" // runs the guest at the time of the join
)

// rollback is a cluster with one guest, in which a join will roll the files back.
type rollback struct {
	*cluster
	guest string
}

// newRollback starts the guest on a node, and then takes the stale node down with a copy that says so.
// It returns when the guest runs on guestNode.
func newRollback(t *testing.T, firstNode string) *rollback {
	t.Helper()
	c := &rollback{cluster: bootReal(t, bed.Real{Nodes: names}), guest: "vm:100"}
	c.systemctlOn("stop", "pve-ha-crm", staleNode, guestNode)
	c.start(map[string]string{c.guest: firstNode})
	c.systemctlOn("start", "pve-ha-crm", staleNode, guestNode)
	c.awaitProtected(c.guest)

	// corosync keeps voting on the other nodes, so the stale node has quorum for writes that only it gets.
	c.systemctlOn("stop", "pve-cluster", masterNode, guestNode)
	c.run(staleNode, "sh", "-ec", "for i in $(seq $0); do echo $i >/etc/pve/$1; done", strconv.Itoa(staleWrites), staleMarker)
	c.Node(staleNode).PowerCut()
	c.systemctlOn("stop", "pve-ha-crm", guestNode) // a master has a watchdog of its own
	c.systemctlOn("start", "pve-cluster", masterNode, guestNode)
	c.settle()
	c.systemctlOn("start", "pve-ha-crm", guestNode)

	if c.place(c.guest) != guestNode {
		ordered := time.Now()
		c.run(masterNode, "ha-manager", "relocate", c.guest, guestNode)
		c.elsewhere(c.guest, masterNode, ordered)
		c.settle()
	}
	c.awaitProtected(c.guest)
	require.Equal(t, masterNode, c.master())
	files := c.Node(masterNode).Files()
	require.NoError(t, files.Write(news, nil))
	_, err := files.Read(staleMarker)
	require.ErrorIs(t, err, fs.ErrNotExist, "the staging has failed: the copies do not differ")
	return c
}

func (c *rollback) systemctlOn(verb, service string, nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		c.run(node, "systemctl", verb, service)
	}
}

// freeze stops the LRM of the guest's node, so that the guest runs without a watchdog. The other
// daemons get two rounds to read that.
func (c *rollback) freeze() {
	began := time.Now()
	c.systemctlOn("stop", "pve-ha-lrm", guestNode)
	c.eventually("a frozen guest without a watchdog", func() (bool, error) {
		closed, err := c.Node(guestNode).Said("pve-ha-lrm", "watchdog closed", began)
		if err != nil {
			return false, err
		}
		state, err := c.state(c.guest)
		return state == ha.Freeze && !closed.IsZero(), err
	})
	time.Sleep(recovery)
}

// rollBack reboots the master and boots the stale node. It verifies that the stale copy has replaced
// that of the master while the guest still runs.
func (c *rollback) rollBack() {
	master := c.Node(masterNode)
	master.PowerCut()
	require.NoError(c.t, c.Boot(staleNode))
	require.NoError(c.t, c.Boot(masterNode))
	c.eventually("the staging, in which the stale copy wins the join", func() (bool, error) {
		if _, err := master.Files().Read(news); err == nil {
			return false, fmt.Errorf("%s has its own copy", masterNode)
		}
		_, err := master.Files().Read(staleMarker)
		return master.Files().Quorate(), err
	})
	require.Equal(c.t, guestNode, c.place(c.guest), "the staging has failed: the guest ended before the join")
	c.t.Logf("REACHED: the stale copy has won while %s runs on %s", c.guest, guestNode)
}

// staysTheOnlyCopy requires that the guest runs on, and is not started again when any timeout ends.
func (c *rollback) staysTheOnlyCopy() {
	for end := time.Now().Add(everyTimeout); time.Now().Before(end); time.Sleep(time.Second) {
		c.judge()
		require.Equal(c.t, guestNode, c.place(c.guest), "the only copy of the guest has ended")
	}
}

// runsInTheEnd requires that all nodes come online, that the guest runs where its configuration is,
// and that this lasts.
func (c *rollback) runsInTheEnd() {
	inOrder := func() (bool, error) {
		c.judge()
		for _, n := range c.Nodes() {
			require.True(c.t, n.On(), "%s was reset", n.Name)
		}
		return true, c.disorder()
	}
	c.eventually("order in the cluster", inOrder)
	time.Sleep(recovery)
	c.eventually("lasting order in the cluster", inOrder)
}

// The guest's node is cut off, and both other nodes boot. The stale copy has the guest on one of them,
// which must not start it before the watchdog has reset the guest's node.
func TestRealRollbackBeforeSelfFencing(t *testing.T) {
	t.Parallel()
	c := newRollback(t, staleNode)
	cut := time.Now()
	require.NoError(t, c.Node(guestNode).Drop(bed.Everything, cut))
	c.rollBack()
	c.eventually("the reset of "+guestNode, func() (bool, error) {
		c.judge()
		return !c.Node(guestNode).On(), nil
	})
	started := c.elsewhere(c.guest, guestNode, cut)
	c.measured("the guest runs again %.0f s after the cut", started.Sub(cut).Seconds())

	require.NoError(t, c.Node(guestNode).Pass(time.Now()))
	require.NoError(t, c.Boot(guestNode))
	c.runsInTheEnd()
}

// The guest is frozen, its node is cut off, and the master reboots. The stale copy says that a watchdog
// protects the guest, but the node is never reset.
func TestRealRollbackOfAFreeze(t *testing.T) {
	t.Parallel()
	c := newRollback(t, guestNode)
	c.freeze()
	require.NoError(t, c.Node(guestNode).Drop(bed.Everything, time.Now()))
	c.rollBack()
	c.staysTheOnlyCopy()

	require.NoError(t, c.Node(guestNode).Pass(time.Now()))
	c.awaitQuorum()
	c.systemctlOn("start", "pve-ha-lrm", guestNode)
	c.runsInTheEnd()
}

// No node is cut off. The stale copy has the guest elsewhere, and the LRM that could correct that is stopped.
func TestRealRollbackBesideAStoppedLRM(t *testing.T) {
	t.Parallel()
	c := newRollback(t, staleNode)
	c.freeze()
	c.rollBack()
	c.staysTheOnlyCopy()

	c.systemctlOn("start", "pve-ha-lrm", guestNode)
	c.runsInTheEnd()
}
