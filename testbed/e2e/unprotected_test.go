//go:build e2e

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/internal/ha"
)

// awaitStatus waits until the manager status is as wanted.
func (c *cluster) awaitStatus(what string, wanted func(*ha.ManagerStatus) bool) {
	c.t.Helper()
	c.eventually(what, func() (bool, error) {
		status, err := c.status()
		return err == nil && wanted(status), err
	})
}

// awaitsConfirmation waits until a guest waits for a fencing confirmation, and checks that the commands say so.
func (c *cluster) awaitsConfirmation(guest, node string) {
	c.t.Helper()
	c.awaitStatus(guest+" waits for proof", func(s *ha.ManagerStatus) bool { return s.AwaitsConfirmation(ha.SID(guest)) })
	for _, call := range []string{"status", "status --json", "fence status", "explain " + guest} {
		out := c.run(c.master(), append([]string{"ha-manager"}, strings.Fields(call)...)...)
		require.Contains(c.t, out, "waiting for proof", call)
		require.Contains(c.t, out, ha.ConfirmCommand(node), call)
	}
}

// The administrator restarts the LRM of a node that is cut off, to avoid the reset. Its guest is
// protected, so the watchdog has to stay open.
func TestLRMRestartOnANodeThatIsCutOff(t *testing.T) {
	t.Parallel()
	c := newCluster(t, spread)
	node, cut := c.victim(false), time.Now()
	require.NoError(t, c.Cut(node))
	c.eventually("the loss of the lock", func() (bool, error) {
		at, err := c.Node(node).Said("pve-ha-lrm", "=> lost_agent_lock", cut)
		return !at.IsZero(), err
	})
	c.run(node, "systemctl", "restart", "--no-block", "pve-ha-lrm")
	started := c.elsewhere(guestOn(node), node, cut)
	require.True(t, c.wasReset(node, cut).Before(started), "the node was dead before")
	c.settle()
}

// The same, but the LRM has not read that the guest is a service again. So it ends, the node is
// not reset, and the guest runs on. Not even a new master may start it elsewhere.
func TestLRMRestartOnANodeThatIsCutOffBeforeItsGuestIsAdded(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1", "vm:101": "n2", "vm:102": "n3"}) // no other guest keeps the watchdog open
	master, node := c.master(), c.victim(false)
	guest, before := guestOn(node), c.starts()
	c.run(master, "ha-manager", "set", guest, "--state", "ignored")
	c.awaitStatus("the guest outside of HA", func(s *ha.ManagerStatus) bool { return s.ServiceStatus[ha.SID(guest)] == nil })
	c.awaitRefreshes()
	require.NoError(t, c.Cut(node))
	c.awaitStatus("the loss of the node", func(s *ha.ManagerStatus) bool { return s.NodeStatus[node] != ha.NodeOnline })
	c.run(master, "ha-manager", "set", guest, "--state", "started")
	c.run(node, "systemctl", "restart", "pve-ha-lrm")
	c.awaitsConfirmation(guest, node)

	c.run(master, "systemctl", "restart", "pve-ha-crm")
	first, err := c.status()
	require.NoError(t, err)
	c.awaitStatus("the lifetime of a lock", func(s *ha.ManagerStatus) bool { return s.Timestamp > first.Timestamp+ha.LockLifetime })
	c.awaitsConfirmation(guest, node)
	require.True(t, c.Node(node).On())

	require.NoError(t, c.Mend(node))
	c.settle()
	require.Equal(t, before, c.starts())
}

// diesDisarmed cuts the power of a node while HA is disarmed, and arms it again.
func (c *cluster) diesDisarmed(mode ha.DisarmMode) (node string, died time.Time) {
	c.t.Helper()
	master, node := c.master(), c.victim(false)
	c.run(master, "ha-manager", "crm-command", "disarm-ha", string(mode), "--wait", "--timeout", "2m")
	require.Contains(c.t, c.run(master, "ha-manager", "status"), "fencing disarmed")
	died = time.Now()
	c.Node(node).PowerCut()
	c.awaitStatus("the loss of the node", func(s *ha.ManagerStatus) bool { return s.NodeStatus[node] != ha.NodeOnline })
	c.run(master, "ha-manager", "crm-command", "arm-ha", "--wait", "--timeout", "2m")
	return node, died
}

func TestLossWhileDisarmedIsConfirmed(t *testing.T) {
	t.Parallel()
	for _, mode := range []ha.DisarmMode{ha.DisarmFreeze, ha.DisarmIgnore} {
		t.Run(string(mode)+" and BMC", func(t *testing.T) {
			t.Parallel()
			c := newFenced(t, "hardware", leaveOff, oneBMC)
			node, died := c.diesDisarmed(mode)
			t.Logf("MEASURED death to restart elsewhere: %.1f s", c.elsewhere(guestOn(node), node, died).Sub(died).Seconds())
			c.awaitCRM("took the lock of node '%s' before it expired (by %s)", node, fence.ByDevice.Name())
			require.Zero(t, c.crmSaid(ha.ConfirmCommand(node)), "nobody was called")
			c.settle()
		})
		t.Run(string(mode)+" and confirmation", func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, spread)
			node, died := c.diesDisarmed(mode)
			master := c.master()
			c.awaitsConfirmation(guestOn(node), node)
			_, err := c.Node(master).Run("ha-manager", "fence", "confirm", other(master, node), "--yes")
			require.ErrorContains(t, err, "is a member of the cluster")
			_, err = c.Node(master).Run("sh", "-c", "echo no | "+ha.ConfirmCommand(node))
			require.ErrorContains(t, err, "not confirmed")
			require.Empty(t, c.place(guestOn(node)))

			confirmed := time.Now()
			t.Log(c.run(master, "sh", "-c", "echo yes | "+ha.ConfirmCommand(node)+" --wait"))
			t.Logf("MEASURED confirmation to restart elsewhere: %.1f s", c.elsewhere(guestOn(node), node, died).Sub(confirmed).Seconds())
			c.awaitCRM("fencing: root@%s confirms that node '%s' is off", master, node)
			c.showsFailover(node, fence.ByAdministrator)
			c.historyShows(master, guestOn(node), "waiting "+guestOn(node)+" "+node)
			c.historyShows(master, node, "confirmed "+node+" (by root@"+master+")")
			c.logs(master, "3 service '%s' waits for proof that node '%s' is off: if it is, run '%s'", guestOn(node), node, ha.ConfirmCommand(node))
			c.logs(master, "4 fenced node '%s' (by manual confirmation)", node)
			require.NoError(t, c.Boot(node))
			c.settle()
			c.awaitStatus("the end of the confirmation", func(s *ha.ManagerStatus) bool { return len(s.Proofs.Confirmed) == 0 })
		})
	}
}
