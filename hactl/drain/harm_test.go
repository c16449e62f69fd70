package drain_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// adder adds a running guest to a cluster.
type adder func(sid ha.SID, home string, settings ...string) *guest

// inAndOutsideHA runs a test on three nodes twice, with an adder for each kind of guest.
func inAndOutsideHA(t *testing.T, name string, test func(c *cluster, add adder)) {
	t.Helper()
	t.Run(name+", in HA", func(t *testing.T) { withCluster(t, 3, func(c *cluster) { test(c, c.addService) }) })
	t.Run(name+", outside HA", func(t *testing.T) { withCluster(t, 3, func(c *cluster) { test(c, c.add) }) })
}

func TestBrokenNodeGetsNoGuest(t *testing.T) {
	for name, test := range map[string]struct {
		cause           func(n *node)
		want, objection string
	}{
		"a renamed card":      {func(n *node) { n.bootsBroken = true }, "vmbr0 on node2 has lost an uplink: 0 working now, 2 before", "link:node2:vmbr0"},
		"one slave of a bond": {func(n *node) { n.uplinks = 1 }, "1 working now, 2 before", "link:node2:vmbr0"},
		"a path to the SAN":   {func(n *node) { n.paths = 2 }, "the multipath device lun0 on node2 has lost a path", "multipath:node2:lun0"},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(c *cluster) {
				c.addUsual()
				before := c.places()
				c.inPhase("node2", record.Rebooting, func() { test.cause(c.nodes["node2"]) })
				c.says(1, "cluster reboot", test.want, "--accept "+test.objection)
				c.says(1, "cluster reboot --resume --timeout 20", test.want)
				require.Equal(t, []string{"node2"}, c.happened("reboot"))
				require.Len(t, c.places(), len(before))
				c.do(func() { require.Empty(t, c.runningOn("node2")) })
				require.True(t, c.state().requests["node2"].Maintenance)

				c.says(0, "cluster reboot --cancel --accept "+test.objection)
				require.Contains(t, c.history, "root accepts the objection '"+test.objection+"' for this run")
				c.requireClean(before)
			})
		})
	}
	t.Run("a link that was repaired during the run counts too", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			n := c.nodes["node3"]
			c.do(func() { n.uplinks, n.bootsBroken = 0, true })
			c.inPhase("node2", record.Rebooting, func() { n.uplinks = 2 })
			c.says(1, "cluster reboot", "vmbr0 on node3 has lost an uplink")
		})
	})
	t.Run("a link that comes up late needs no administrator", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.inPhase("node2", record.Returning, func() {
				c.nodes["node2"].uplinks = 0
				c.after(time.Minute, func() { c.nodes["node2"].uplinks = 2 })
			})
			c.says(0, "cluster reboot --nodes node2", "has lost an uplink")
		})
	})
}

func TestCrashInAMigrationHalts(t *testing.T) {
	for failure, cause := range map[string]string{"crash": "resume failed", "late": "", "source": "VM not running"} {
		inAndOutsideHA(t, failure, func(c *cluster, add adder) {
			g := add("vm:100", "node2")
			c.do(func() { g.failure = failure })
			c.says(1, "cluster reboot", "is halted at node2 (1 of 3), phase 'drain'", cause)
			require.NotContains(c.t, c.settle().Waiting, "no progress for 900 s")
			require.Empty(c.t, c.happened("reboot"))
			require.Len(c.t, c.notices, 1)
			require.Contains(c.t, c.notices[0].Text, "vm:100")

			c.do(func() { g.failure = "" })
			c.says(0, "cluster reboot --cancel")
			c.requireClean(map[ha.SID]string{"vm:100": "node2"})
		})
	}
	for _, phase := range []record.Phase{record.Draining, record.Returning} {
		inAndOutsideHA(t, "no further VM follows in the phase "+string(phase), func(c *cluster, add adder) {
			for i := range 5 {
				add(ha.SID(fmt.Sprint("vm:", 100+i)), "node2")
			}
			c.do(func() { c.files[store.DatacenterFile] = "max_workers: 1\n" })
			c.inPhase("node2", phase, func() {
				c.events = nil
				for _, g := range c.guests {
					g.failure = "crash"
				}
			})
			c.says(1, "cluster reboot", "resume failed")
			time.Sleep(time.Minute)
			require.Len(c.t, c.happened("live"), 1)
		})
	}
	t.Run("that an earlier driver has begun", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			g := c.addService("vm:100", "node2")
			c.do(func() { g.failure = "late" })
			c.after(moveTime/2, func() { c.nodes["node1"].driver.die() })
			c.says(1, "cluster reboot", "has ended unexpectedly")
			require.Equal(t, "migrate", c.state().guests["vm:100"].lock)
			c.says(1, "cluster reboot --resume", "vm:100 has gone down, and was started again")
			require.Empty(t, c.happened("reboot"))
		})
	})
	inAndOutsideHA(t, "some seconds after its arrival", func(c *cluster, add adder) {
		g := add("vm:100", "node2")
		c.add("vm:101", "node2").shutdownTime = time.Minute
		c.after(30*time.Second, func() { g.running = false })
		c.says(1, "node drain node2 --stop 101", "vm:100 has gone down")
		c.says(0, "node return node2")
		c.requireClean(map[ha.SID]string{"vm:100": "node2", "vm:101": "node2"})
	})
	inAndOutsideHA(t, "even if that VM may stay down", func(c *cluster, add adder) {
		g := add("vm:100", "node2")
		c.do(func() { g.failure = "crash" })
		c.says(1, "node drain node2 --accept down:vm:100", "resume failed")
	})
	inAndOutsideHA(t, "its agent has fallen silent", func(c *cluster, add adder) {
		g := add("vm:100", "node2", "agent: 1")
		c.after(5*time.Second, func() { g.agentAt = time.Now().Add(time.Hour) })
		c.says(1, "node drain node2", "vm:100 is not ready after its migration: its agent does not answer")
		c.says(0, "node drain node2 --accept unready:vm:100")
	})
	inAndOutsideHA(t, "an agent that has never answered is no harm", func(c *cluster, add adder) {
		g := add("vm:100", "node2", "agent: 1")
		c.do(func() { g.agentAt = time.Now().Add(time.Hour) })
		c.says(0, "node drain node2")
	})
}

func TestGuestsOfOtherNodesCount(t *testing.T) {
	for name, test := range map[string]struct {
		event func(c *cluster)
		exit  int
		want  string
	}{
		"one shuts itself down": {func(c *cluster) { c.guests["vm:111"].running = false }, 0, "vm:111 has ended on node1, which this run has not changed"},
		"one has an I/O error":  {func(c *cluster) { c.guests["vm:111"].paused = "io-error" }, 1, "vm:111 ran before, and is in the state 'io-error'"},
		"one is down for a task, and stays down": {
			func(c *cluster) {
				c.guests["vm:111"].running, c.guests["vm:111"].lock = false, "backup"
				backup := c.beginTask("node1", drain.OtherTask, "")
				c.after(200*time.Second, func() { c.guests["vm:111"].lock = ""; backup.finish("") })
			}, 0, "vm:111 does not run on node1 yet",
		},
		"one is shut down": {func(c *cluster) { c.stopByHand("vm:111") }, 0, "vm:111 has been stopped by somebody else"},
		"one is removed":   {func(c *cluster) { delete(c.guests, "vm:111") }, 0, "is done"},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(c *cluster) {
				c.addUsual()
				c.inPhase("node2", record.Draining, func() { test.event(c) })
				c.says(test.exit, "cluster reboot --nodes node2", test.want)
				require.Len(t, c.happened("reboot"), 1-test.exit)
			})
		})
	}
}

func TestWhatRanBeforeRunsAfterwards(t *testing.T) {
	t.Run("a container that does not start on its target", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.add("ct:242", "node2").cannotStartOn = "node1"
			c.says(1, "node drain node2", "'/mnt/data' does not exist", "not running now: ct:242")
			c.says(1, "node drain node2 --json", `"down": [ "ct:242" ]`)
			c.says(0, "node return node2", "ct:242 runs again on node2")
			c.requireClean(map[ha.SID]string{"ct:242": "node2"})
		})
	})
	t.Run("the state error halts at once, and is not cleared", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			g := c.addService("ct:242", "node2")
			c.do(func() { g.cannotStartOn = "node1" })
			require.NotContains(t, c.says(1, "node drain node2", "'/mnt/data' does not exist", "not running now: ct:242"), "no progress")
			require.NotContains(t, c.says(1, "node return node2", "ct:242 is in state 'error' on node1"), "no progress")
			require.False(t, c.state().requests["node2"].Maintenance)
			c.says(0, "node return node2 --forget", "Not running when it halted: ct:242")
		})
	})
	t.Run("but not beside its old process", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.add("vm:100", "node2").failure = "crash"
			c.says(1, "node drain node2")
			c.do(func() { c.nodes["node2"].strays = []ha.SID{"vm:100"} })
			c.says(1, "node drain node2", "vm:100 is not started on node1, because it still has a process on node2")
			require.Empty(t, c.places())
		})
	})
	inAndOutsideHA(t, "a guest that cannot return holds up no other", func(c *cluster, add adder) {
		c.addUsual()
		add("vm:120", "node2")
		want := c.places()
		c.says(0, "node drain node2 --stop 120")
		c.do(func() {
			c.guests["vm:112"].config += "ide2: local:iso/a.iso,media=cdrom\n"
			want["vm:112"] = c.guests["vm:112"].node
		})
		c.says(1, "node return node2", "vm:112 stays on", "ide2", "--accept away:vm:112")
		require.Equal(c.t, want, c.places())
		c.says(0, "node return node2 --accept away:vm:112")
		c.requireClean(want)
	})
	inAndOutsideHA(t, "neither does one that cannot start", func(c *cluster, add adder) {
		c.addUsual()
		add("vm:121", "node2", "startup: order=2")
		others := c.places()
		g := add("vm:120", "node2", "startup: order=1")
		all := c.places()
		c.says(0, "node drain node2 --stop 120,121")
		c.do(func() { g.cannotStartOn = "node2" })
		c.says(1, "node return node2", "the start of vm:120 has failed", "not running now: vm:120")
		require.Equal(c.t, others, c.places())
		c.do(func() { g.cannotStartOn = "" })
		c.says(0, "node return node2")
		c.requireClean(all)
	})
	inAndOutsideHA(t, "a guest that may stay down is still started if possible", func(c *cluster, add adder) {
		add("vm:120", "node2")
		g := add("vm:121", "node2")
		c.do(func() { g.cannotStartOn = "node2" })
		c.says(0, "cluster reboot --nodes node2 --stop 120,121 --accept down:vm:120,down:vm:121")
		c.requireClean(map[ha.SID]string{"vm:120": "node2"})
	})
}

func TestAnotherTargetIsTried(t *testing.T) {
	inAndOutsideHA(t, "one node refuses", func(c *cluster, add adder) {
		add("vm:100", "node2")
		c.do(func() { c.nodes["node1"].refusesGuests = true })
		c.says(0, "node drain node2", "(online migrate failure)", "vm:100 has moved from node2 to node3")
		require.Zero(c.t, c.state().guests["vm:100"].starts)
	})
	inAndOutsideHA(t, "none is possible any more", func(c *cluster, add adder) {
		g := add("vm:100", "node2")
		c.inPhase("node2", record.Draining, func() { g.config = "hostpci0: 01:00\n" })
		require.NotContains(c.t, c.says(1, "node drain node2", "hostpci0"), "no progress")
	})
	inAndOutsideHA(t, "all refuse", func(c *cluster, add adder) {
		add("vm:100", "node2")
		c.do(func() { c.nodes["node1"].refusesGuests, c.nodes["node3"].refusesGuests = true, true })
		require.NotContains(c.t, c.says(1, "node drain node2"), "no progress")
		c.says(0, "status", "it is not on node1 (online migrate failure)")
	})
}
