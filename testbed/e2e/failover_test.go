//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/timeline"
	"pveha/internal/history"
)

// spread has a VM on every node, and a container.
var spread = map[string]string{"vm:100": "n1", "vm:101": "n2", "vm:102": "n3", "ct:200": "n1"}

// guestOn returns the VM of spread on a node.
func guestOn(node string) string {
	return map[string]string{"n1": "vm:100", "n2": "vm:101", "n3": "vm:102"}[node]
}

// elsewhere waits until a guest runs on another node, and returns when it started
// there, after since.
func (c *cluster) elsewhere(guest, node string, since time.Time) (began time.Time) {
	c.t.Helper()
	return c.runs(guest+" runs on another node than "+node, guest, since, func(place string) bool { return place != node })
}

// runs waits until a guest starts after since on an allowed node.
func (c *cluster) runs(what, guest string, since time.Time, where func(node string) bool) (began time.Time) {
	c.t.Helper()
	c.eventually(what, func() (bool, error) {
		notes, err := c.Ledger.Notes()
		for _, n := range notes {
			if n.Guest == guest && (n.What == "started" || n.What == "resumed") && n.At.After(since) && where(n.Node) {
				began = n.At
				return true, err
			}
		}
		return false, err
	})
	return began
}

// victim returns the master, or another node.
func (c *cluster) victim(master bool) string {
	c.t.Helper()
	if master {
		return c.master()
	}
	return other(c.master())
}

func TestPowerCut(t *testing.T) {
	t.Parallel()
	for name, master := range map[string]bool{"of a node": false, "of the master": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, spread)
			node := c.victim(master)
			cut := time.Now()
			c.Node(node).PowerCut()
			t.Logf("MEASURED power cut %s to restart elsewhere: %.1f s", name, c.elsewhere(guestOn(node), node, cut).Sub(cut).Seconds())
			c.settle()
			c.showsFailover(node, c.fencingMethodOf(node))
			if !c.crmSaid("took the manager lock from lost master").IsZero() {
				c.historyShows(c.master(), node, "takeover "+node+" (promise)")
				c.logs(c.master(), "4 took over from the lost master '%s' (by self-fencing timeout)", node)
			}
			require.NoError(t, c.Boot(node))
			c.settle()
			c.showsDown(node, history.CauseUnknown)
		})
	}
}

// A node that loses its network resets itself. Only then are its guests started on
// other nodes.
func TestNetworkCut(t *testing.T) {
	t.Parallel()
	for name, master := range map[string]bool{"of a node": false, "of the master": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, spread)
			node := c.victim(master)
			c.diagnoses(node)
			cut := time.Now()
			require.NoError(t, c.Cut(node))
			c.diagnoses(node, "quorum", "node-offline")
			started := c.elsewhere(guestOn(node), node, cut)
			t.Logf("MEASURED network cut %s to restart elsewhere: %.1f s", name, started.Sub(cut).Seconds())
			require.True(t, c.wasReset(node, cut).Before(started), "the node was dead before")
			c.settle()
			c.showsFailover(node, c.fencingMethodOf(node))
			c.diagnoses(c.master(), "node-offline", "quorum-margin")
			require.NoError(t, c.Mend(node))
			require.NoError(t, c.Boot(node))
			c.settle()
			require.Contains(t, c.showsDown(node, timeline.CauseWatchdog), "quorum")
		})
	}
}

// wasReset checks that a node's watchdog has cut its power after since and before the
// deadline. Time during which the machine did not run processes is subtracted.
func (c *cluster) wasReset(node string, since time.Time) (fired time.Time) {
	c.t.Helper()
	fired = c.Node(node).WatchdogFired()
	require.True(c.t, fired.After(since), "the watchdog of %s did not fire: %v", node, fired)
	late := c.Late(since, fired)
	require.LessOrEqual(c.t, fired.Sub(since)-late, resetTimeout, "%s too late, without the %s that the machine was late", node, late)
	require.False(c.t, c.Node(node).On())
	return fired
}

// If a daemon that holds a lock dies and has no successor, its node is reset.
func TestKilledDaemon(t *testing.T) {
	t.Parallel()
	for _, daemon := range []string{"pve-ha-crm", "pve-ha-lrm", "watchdog-mux"} {
		t.Run(daemon, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, spread)
			node := c.victim(daemon == "pve-ha-crm")
			killed := time.Now()
			c.killForGood(node, daemon)
			c.eventually("reset of "+node, func() (bool, error) { return !c.Node(node).On(), nil })
			c.wasReset(node, killed)
			c.elsewhere(guestOn(node), node, killed)
			c.settle()
			require.NoError(t, c.Boot(node))
			c.settle()
			if daemon == "watchdog-mux" { // it cannot leave a record
				c.showsDown(node, history.CauseUnknown)
			} else {
				require.Contains(t, c.showsDown(node, timeline.CauseWatchdog), daemon+" had died")
			}
		})
	}
}

// A CRM that is not master holds no lock: if it dies, nothing happens.
func TestKilledSlave(t *testing.T) {
	t.Parallel()
	c := newCluster(t, spread)
	node := c.victim(false)
	before := c.starts()
	c.run(node, "systemctl", "kill", "-s", "KILL", "--kill-who=main", "pve-ha-crm")
	c.run(node, "systemctl", "start", "pve-ha-crm")
	time.Sleep(15 * time.Second) // longer than the timeout of the device
	require.True(t, c.Node(node).On())
	c.settle()
	require.Equal(t, before, c.starts())
	c.neverShows(node, timeline.Down, timeline.Fenced, timeline.Moved)
}

// starts returns how often each guest was started.
func (c *cluster) starts() map[string]int {
	c.t.Helper()
	all := map[string]int{}
	for _, guest := range c.guests {
		count, err := c.Ledger.Starts(guest)
		require.NoError(c.t, err)
		all[guest] = count
	}
	return all
}

func TestPowerCutDuringMigration(t *testing.T) {
	t.Parallel()
	for _, side := range []string{"source", "target"} {
		t.Run("of the "+side, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, spread)
			source := c.victim(false)
			target, guest := other(source, c.master()), guestOn(source)
			require.NoError(t, c.Ledger.SetBehaviour(guest, "slow 8"))
			c.run(source, "ha-manager", "migrate", guest, target)
			c.eventually("migration", func() (bool, error) {
				_, err := c.Node(source).Run("pgrep", "-f", "guest-action migrate")
				return err == nil, nil
			})
			node := map[string]string{"source": source, "target": target}[side]
			c.Node(node).PowerCut()
			require.NoError(t, c.Ledger.SetBehaviour(guest, ""))
			c.settle()
			require.NoError(t, c.Boot(node))
			c.settle()
		})
	}
}

// The master dies while it fences another node. That node returns, so there is quorum
// for a new master, which sees it in state fence.
func TestPowerCutOfTheMasterDuringFencing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, spread)
	master, node := c.master(), c.victim(false)
	c.Node(node).PowerCut()
	c.eventually("fencing", func() (bool, error) {
		state, err := c.state(guestOn(node))
		return state == "fence", err
	})
	c.Node(master).PowerCut()
	require.NoError(t, c.Boot(node))
	c.settle()
	require.NoError(t, c.Boot(master))
	c.settle()
}

// A guest was recovered to a node, which dies while it starts the guest.
func TestPowerCutDuringRecovery(t *testing.T) {
	t.Parallel()
	c := newCluster(t, spread)
	node := c.victim(false)
	guest := guestOn(node)
	require.NoError(t, c.Ledger.SetBehaviour(guest, "slow 60"))
	c.Node(node).PowerCut()
	second := ""
	c.eventually("recovery", func() (bool, error) {
		for _, name := range names {
			if n := c.Node(name); n.On() {
				if _, err := n.Run("pgrep", "-f", "guest-action start"); err == nil {
					second = name
				}
			}
		}
		return second != "", nil
	})
	require.NoError(t, c.Boot(node)) // otherwise the remaining node has no quorum
	c.eventually("a second node with quorum", func() (bool, error) { return c.Files.Node(node).Quorate(), nil })
	c.Node(second).PowerCut()
	require.NoError(t, c.Ledger.SetBehaviour(guest, ""))
	c.settle()
	require.NoError(t, c.Boot(second))
	c.settle()
}

// A single remaining node has no quorum, and resets itself.
func TestLossOfTwoNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, spread)
	last := c.master()
	cut := time.Now()
	for _, name := range names {
		if name != last {
			c.Node(name).PowerCut()
		}
	}
	c.eventually("the last node stops", func() (bool, error) { return !c.Node(last).On(), nil })
	c.wasReset(last, cut)
	require.NoError(t, c.PowerOn())
	c.settle()
}

// If quorum returns before the watchdog expires, only the guests of the dead nodes are
// affected.
func TestLossOfTwoNodesForASecond(t *testing.T) {
	t.Parallel()
	c := newCluster(t, spread)
	last := c.master()
	before := c.starts()
	for _, name := range names {
		if name != last {
			c.Node(name).PowerCut()
			// Quorum returns at once, however long the machine takes to boot.
			require.NoError(t, c.Files.PowerOn(name))
		}
	}
	for _, name := range names {
		require.NoError(t, c.Boot(name))
	}
	c.settle()
	require.True(t, c.Node(last).WatchdogFired().IsZero())
	require.Equal(t, before[guestOn(last)], c.starts()[guestOn(last)], "a guest on the node that lived was touched")
}
