//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/node/notify"
)

// daemons are the daemons of a node.
var daemons = []string{"pve-ha-crm", "pve-ha-lrm"}

// pid returns the process ID of a daemon on a node.
func (c *cluster) pid(node, daemon string) string {
	c.t.Helper()
	pid := strings.TrimSpace(c.run(node, "cat", "/run/"+daemon+".pid"))
	require.NotEmpty(c.t, pid)
	return pid
}

// pids returns the process ID of every daemon.
func (c *cluster) pids() map[string]string {
	c.t.Helper()
	all := map[string]string{}
	for _, name := range names {
		for _, daemon := range daemons {
			all[name+" "+daemon] = c.pid(name, daemon)
		}
	}
	return all
}

// All nodes are rebooted one after the other, with every shutdown policy.
func TestRebootOfEveryNode(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"conditional", "freeze", "failover", "migrate"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, spread, "ha: shutdown_policy="+policy)
			for _, name := range names {
				c.reboot(name)
				c.settle()
				if policy == "migrate" {
					c.eventually("the guest comes back", func() (bool, error) {
						place, err := c.Ledger.Place(guestOn(name))
						return place == name, err
					})
					c.settle()
				}
				require.True(t, c.Node(name).WatchdogFired().IsZero(), "%s was reset", name)
				c.historyShows(name, name, "shutdown "+name+" (shutdown)")
				c.neverShows(name, timeline.Down, timeline.Daemon)
			}
		})
	}
}

// reboot reboots a node regularly.
func (c *cluster) reboot(name string) {
	c.t.Helper()
	node := c.Node(name)
	before := node.Leader()
	began := time.Now()
	c.run(name, "systemctl", "--no-block", "reboot")
	c.eventually("reboot of "+name, func() (bool, error) {
		return node.Leader() != 0 && node.Leader() != before, nil
	})
	c.t.Logf("%s was down and is up after %.1f s", name, time.Since(began).Seconds())
	c.eventually("boot of "+name, func() (bool, error) {
		out, err := node.Run("systemctl", "is-system-running")
		if err != nil {
			return false, nil //nolint:nilerr // it is still booting
		}
		return strings.TrimSpace(out) == "running", nil
	})
}

// A package upgrade restarts the daemons while guests are started, stopped and moved.
func TestRestartOfTheDaemonsUnderLoad(t *testing.T) {
	t.Parallel()
	places := map[string]string{}
	for i := range 12 {
		places[fmt.Sprintf("vm:%d", 100+i)] = names[i%3]
	}
	c := newCluster(t, places)
	// Some guests are busy; the others must not be affected.
	require.NoError(t, c.Ledger.SetBehaviour("vm:100", "slow 5"))
	before := c.starts()
	for i, name := range names {
		c.run(name, "ha-manager", "migrate", "vm:100", names[(i+1)%3])
		for _, daemon := range []string{"pve-ha-lrm", "pve-ha-crm"} {
			old := c.pid(name, daemon)
			c.run(name, "systemctl", "restart", daemon)
			require.NotEqual(t, old, c.pid(name, daemon))
		}
		c.settle()
	}
	delete(before, "vm:100") // it moved
	after := c.starts()
	delete(after, "vm:100")
	require.Equal(t, before, after, "a guest was started again")
	for guest, node := range places {
		if guest != "vm:100" {
			require.Equal(t, node, c.place(guest))
		}
	}
	for _, n := range c.Nodes() {
		require.True(t, n.WatchdogFired().IsZero(), "%s was reset", n.Name)
	}
}

// pmxcfs is restarted on each node, by a package upgrade and after a crash.
func TestRestartOfTheClusterFileSystem(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(c *cluster, node string) error{
		"stopped": func(c *cluster, node string) error { return c.Files.Stop(node) },
		"crashed": func(c *cluster, node string) error { return c.Files.Crash(node) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, spread)
			starts, pids := c.starts(), c.pids()
			for _, node := range names {
				require.NoError(t, end(c, node))
				time.Sleep(3 * time.Second)
				require.NoError(t, c.Files.Start(node))
				time.Sleep(3 * time.Second)
			}
			c.settle()
			require.Equal(t, starts, c.starts(), "a guest was started again")
			require.Equal(t, pids, c.pids(), "a daemon was started again")
		})
	}
}

// outage is the failure of a service that the daemons use but do not depend on.
type outage struct {
	begin, end func(c *cluster)
	lasts      time.Duration
}

const (
	masterRound = 10 * time.Second
	// toleratedAbsence is how long pmxcfs may be stopped on one node, which is offline meanwhile. The fence delay
	// counts from the last round in which the master has seen the node. The other five seconds are for the start of
	// pmxcfs, and for whole seconds.
	toleratedAbsence = nodestate.FenceDelay*time.Second - masterRound - 5*time.Second
)

// awaitLastMomentOfRound returns shortly before a full round of an idle master. A node that leaves then has the
// shortest fence delay.
func (c *cluster) awaitLastMomentOfRound() {
	c.t.Helper()
	time.Sleep(masterRound) // the events of the start are over after that
	before, err := c.status()
	require.NoError(c.t, err)
	c.awaitStatus("the next round", func(s *ha.ManagerStatus) bool { return s.Timestamp != before.Timestamp })
	time.Sleep(masterRound - time.Second)
}

var outages = map[string]outage{
	"the cluster file system for a minute": {
		begin: func(c *cluster) {
			for _, node := range names {
				require.NoError(c.t, c.Files.Crash(node))
			}
		},
		end: func(c *cluster) {
			for _, node := range names {
				require.NoError(c.t, c.Files.Start(node))
			}
		},
		lasts: time.Minute,
	},
	"the cluster file system of a node for a while": {
		begin: func(c *cluster) {
			c.awaitLastMomentOfRound()
			require.NoError(c.t, c.Files.Stop("n2"))
		},
		end:   func(c *cluster) { require.NoError(c.t, c.Files.Start("n2")) },
		lasts: toleratedAbsence,
	},
	"D-Bus": {
		begin: onAll("systemctl", "stop", "dbus.socket", "dbus.service"),
		end:   onAll("systemctl", "start", "dbus.socket", "dbus.service"),
		lasts: 40 * time.Second,
	},
}

func onAll(command ...string) func(c *cluster) {
	return func(c *cluster) {
		c.t.Helper()
		for _, node := range names {
			c.run(node, command...)
		}
	}
}

// If another service fails, no daemon may end and no guest may be affected.
func TestOutageOf(t *testing.T) {
	t.Parallel()
	for name, o := range outages {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, spread)
			starts, pids := c.starts(), c.pids()
			o.begin(c)
			time.Sleep(o.lasts)
			o.end(c)
			c.settle()
			require.Equal(t, starts, c.starts(), "a guest was started again")
			require.Equal(t, pids, c.pids(), "a daemon was started again")
		})
	}
}

// A node without pmxcfs is offline, so after the fence delay it is fenced like any other. Its watchdog resets it,
// unless pmxcfs returns in time for the master to withdraw the fencing, as in TestRealFencingIsWithdrawn.
func TestOutageOfANodeBeyondTheFenceDelay(t *testing.T) {
	t.Parallel()
	c := newCluster(t, spread)
	node := c.victim(false)
	stopped := time.Now()
	require.NoError(t, c.Files.Stop(node))
	c.awaitStatus("the fencing of "+node, func(s *ha.ManagerStatus) bool { return s.NodeStatus[node] == ha.NodeFence })
	require.Greater(t, time.Since(stopped), toleratedAbsence)
	c.elsewhere(guestOn(node), node, stopped)
	c.settle()
	require.True(t, c.Node(node).WatchdogFired().After(stopped))
}

// The notification system is missing, as on all of these nodes, or hangs. Guests are
// recovered anyway, and the daemon keeps running and logs the problem.
func TestOutageOfTheNotificationStack(t *testing.T) {
	t.Parallel()
	for name, program := range map[string]string{"missing": "", "hangs": "#!/bin/sh\nexec sleep 1000\n", "fails": "#!/bin/sh\necho broken >&2\nexit 1\n"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, spread)
			for _, n := range c.Nodes() {
				if program != "" {
					require.NoError(t, os.MkdirAll(filepath.Dir(n.Disk(notify.DefaultProgram)), 0o755))
					require.NoError(t, os.WriteFile(n.Disk(notify.DefaultProgram), []byte(program), 0o755))
				}
			}
			node := c.victim(false)
			master := c.master()
			pid := c.pid(master, "pve-ha-crm")
			cut := time.Now()
			c.Node(node).PowerCut()
			c.elsewhere(guestOn(node), node, cut)
			c.settle()
			require.Equal(t, pid, c.pid(master, "pve-ha-crm"))
			if name != "hangs" { // then it waits much longer
				log, err := c.Node(master).Log()
				require.NoError(t, err)
				require.Contains(t, log, "could not notify")
			}
		})
	}
}

// Without services no watchdog is active, so the multiplexer may stop and start. Later,
// services must be protected again.
func TestOutageOfTheWatchdogWhileNothingIsProtected(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	pids := c.pids()
	onAll("systemctl", "stop", "watchdog-mux")(c)
	time.Sleep(20 * time.Second) // longer than the timeout of any device
	require.Equal(t, pids, c.pids(), "a daemon was started again")
	require.NoError(t, c.Files.Node("n1").Write(configOf("n1", "vm:100"), []byte("name: late\n")))
	c.run("n1", "ha-manager", "add", "vm:100")
	time.Sleep(20 * time.Second)
	require.Empty(t, c.place("vm:100"), "a guest was started without protection")
	onAll("systemctl", "start", "watchdog-mux")(c)
	c.guests = []string{"vm:100"}
	c.settle()
	require.Equal(t, pids, c.pids(), "a daemon was started again")
	for _, n := range c.Nodes() {
		require.True(t, n.On())
		require.True(t, n.WatchdogFired().IsZero(), "%s was reset", n.Name)
	}
}
