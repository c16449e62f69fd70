package drain_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// timeOf returns when the last run has logged the first step that contains a text.
func (c *cluster) timeOf(text string) ha.Epoch {
	c.t.Helper()
	for _, step := range c.settle().Steps {
		if strings.Contains(step.Text, text) {
			return step.Time
		}
	}
	require.FailNow(c.t, "there is no such step", text)
	return 0
}

func TestFirstNodeSettles(t *testing.T) {
	const settle ha.Seconds = 600
	inAndOutsideHA(t, "with its own VM, before the next node is touched", func(c *cluster, add adder) {
		add("vm:100", "node2")
		c.says(0, "cluster reboot --settle 600 --timeout 100")
		require.GreaterOrEqual(c.t, c.timeOf("node3 is being drained").Sub(c.timeOf("node2 has returned")), settle)
		require.Less(c.t, c.timeOf("node1 is being rebooted").Sub(c.timeOf("node3 has returned")), settle)
	})
	inAndOutsideHA(t, "also during a pause", func(c *cluster, add adder) {
		add("vm:100", "node2")
		c.says(1, "cluster reboot --step --nodes node2,node3")
		time.Sleep(time.Hour)
		require.NotContains(c.t, c.says(0, "cluster reboot --resume"), "is watched")
	})
	inAndOutsideHA(t, "with a VM of the next node, before that one's shutdowns", func(c *cluster, add adder) {
		c.add("ct:200", "node2")
		add("vm:100", "node3")
		add("vm:101", "node3")
		c.says(0, "cluster reboot --settle 600 --stop 101 --nodes node2,node3", "vm:100 tries node2")
		require.GreaterOrEqual(c.t, c.timeOf("vm:101 is shut down").Sub(c.timeOf("vm:100 has moved from node3 to node2")), settle)
	})
}

func TestUpdatedNodeIsWatched(t *testing.T) {
	inAndOutsideHA(t, "a guest dies during the settling time", func(c *cluster, add adder) {
		g := add("vm:100", "node2")
		c.inPhase("node3", record.Checking, func() { c.after(4*time.Minute, func() { g.running = false }) })
		c.says(1, "cluster reboot", "vm:100", "on node2")
		require.Equal(c.t, []string{"node2"}, c.happened("reboot"))
	})
	inAndOutsideHA(t, "one that the administrator restarts is no harm", func(c *cluster, add adder) {
		add("vm:100", "node2")
		c.inPhase("node3", record.Checking, func() { c.after(time.Minute, func() { c.stopByHand("vm:100"); c.start("vm:100") }) })
		c.says(0, "cluster reboot")
		require.Equal(c.t, record.Done, c.settle().State)
	})
	inAndOutsideHA(t, "a refusal can be overruled", func(c *cluster, add adder) {
		add("vm:100", "node3")
		c.inPhase("node2", record.Rebooting, func() { c.nodes["node2"].refusesGuests = true })
		c.says(1, "cluster reboot --nodes node2,node3", "node2, which this run has updated, has not taken vm:100", "--accept refused:node2")
		c.says(0, "cluster reboot --resume --accept refused:node2")
	})
	t.Run("a container that does not start there is not sent again, nor is another", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("ct:200", "node2")
			c.addService("ct:201", "node2")
			c.do(func() { c.files[store.DatacenterFile] = "max_workers: 1\n" })
			c.inPhase("node2", record.Returning, func() {
				c.events = nil
				for _, g := range c.guests {
					g.cannotStartOn, g.fallback = "node2", "node1"
				}
			})
			c.says(1, "cluster reboot", "ct:200 has not started on node2 (directory '/mnt/data' does not exist)")
			require.Equal(t, []string{"ct:200 node2"}, c.happened("command"))
			require.Len(t, c.places(), 2)
		})
	})
	t.Run("a guest outside HA that does not start there goes back", func(t *testing.T) {
		for _, sid := range []ha.SID{"ct:100", "vm:100"} {
			for _, home := range []string{"node2", "node3"} {
				withCluster(t, 3, func(c *cluster) {
					g := c.add(sid, home)
					c.do(func() { c.status.NodeRequest["node1"] = ha.NodeRequest{Maintenance: home == "node3"} })
					c.addService("vm:300", "node3")
					c.inPhase("node2", record.Rebooting, func() { g.cannotStartOn = "node2" })
					require.NotContains(t, c.says(1, "cluster reboot --settle 0 --restart 100", "'/mnt/data' does not exist"), "not running now")
					require.Contains(t, c.places(), sid)
					require.Equal(t, []string{"node2"}, c.happened("reboot"))
				})
			}
		}
	})
	inAndOutsideHA(t, "a VM of --restart tries it too, also after a resume", func(c *cluster, add adder) {
		g := add("vm:100", "node3")
		c.do(func() { g.cannotStartOn, g.fallback = "node2", "node3" })
		for _, words := range []string{"--nodes node2,node3 --restart 100", "--resume"} {
			c.says(1, "cluster reboot "+words, "vm:100 tries node2", "--accept refused:node2")
			require.Equal(c.t, []string{"node2"}, c.happened("reboot"))
			require.Contains(c.t, c.places(), ha.SID("vm:100"))
		}
	})
	inAndOutsideHA(t, "after a failed start there, no guest is shut down for its way back", func(c *cluster, add adder) {
		c.add("vm:100", "node2")
		g := add("vm:101", "node2")
		c.inPhase("node2", record.Rebooting, func() { g.cannotStartOn = "node2" })
		c.says(1, "cluster reboot --restart 100 --stop 101", "the start of vm:101 has failed", "see the task UPID:node2:")
		require.Equal(c.t, 1, c.state().guests["vm:100"].starts)
	})
	t.Run("a resumed run does not go on without it", func(t *testing.T) {
		withCluster(t, 5, func(c *cluster) {
			c.says(1, "cluster reboot --step")
			c.do(func() { c.powerOff("node2") })
			c.says(1, "cluster reboot --resume --timeout 30", "node2 has gone offline after its update", "--accept silent:node2")
		})
	})
	t.Run("a guest outside the turn does not start there", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			g := c.add("vm:100", "node2")
			c.do(func() { g.running, g.cannotStartOn = false, "node2" })
			c.inPhase("node3", record.Checking, func() { c.start("vm:100") })
			c.says(1, "cluster reboot", "node2, which this run has updated, has not started vm:100")
		})
	})
	t.Run("it crashes before the run has seen its boot", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.add("vm:100", "node2")
			c.do(func() { c.nodes["node2"].crashesInBoot = true })
			c.says(1, "cluster reboot", "node2 has booted again since its update")
			require.Equal(t, []string{"node2"}, c.happened("reboot"))
			c.do(func() { require.Empty(t, c.runningOn("node2")) })
			c.says(0, "cluster reboot --resume")
		})
	})
	t.Run("also if it joins in the middle of a survey", func(t *testing.T) {
		for joinsAt := range 4 {
			withCluster(t, 3, func(c *cluster) {
				n, looks := c.nodes["node2"], 0
				c.do(func() {
					n.crashesInBoot, n.staysOff = true, true
					c.beforeMembers = func() {
						if n.online {
							return
						}
						if looks == joinsAt {
							c.boot("node2")
						}
						looks++
					}
				})
				c.says(1, "cluster reboot", "halted at node2", "node2 has booted again since its update")
			})
		}
	})
	t.Run("a journal that does not show the boots is no harm", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.do(func() { c.nodes["node2"].volatileJournal = true })
			c.says(0, "cluster reboot")
		})
	})
	t.Run("each crash during a halt halts the resumed run once", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.says(1, "cluster reboot --step --nodes node2,node3")
			c.do(func() { c.powerOff("node2"); c.boot("node2") })
			c.says(1, "cluster reboot --resume", "node2 has booted again since its update")
			c.do(func() { c.powerOff("node2"); c.boot("node2") }) // the halt has not reported this one
			c.says(1, "cluster reboot --resume", "node2 has booted again since its update")
			c.says(0, "cluster reboot --resume")
		})
	})
}

func TestLostNodeHaltsTheRun(t *testing.T) {
	t.Run("and its maintenance ends", func(t *testing.T) {
		withCluster(t, 5, func(c *cluster) {
			c.addUsual()
			c.inPhase("node2", record.Verifying, func() { c.powerOff("node5") })
			require.NotContains(t, c.says(1, "cluster reboot", "node5 has gone offline"), "no progress")
			time.Sleep(2 * time.Second)
			require.False(t, c.state().requests["node2"].Maintenance)
			require.Len(t, c.notices, 1)
		})
	})
	t.Run("after the reboot that has begun", func(t *testing.T) {
		withCluster(t, 5, func(c *cluster) {
			c.addUsual()
			c.inPhase("node2", record.Rebooting, func() { c.after(2*time.Second, func() { c.powerOff("node5") }) })
			c.says(1, "cluster reboot", "node2 has booted", "node5 has gone offline")
			time.Sleep(2 * time.Second)
			require.False(t, c.state().requests["node2"].Maintenance)
			require.Contains(t, c.notices[0].Subject, "has lost node5")
		})
	})
	t.Run("but not a short absence", func(t *testing.T) {
		withCluster(t, 5, func(c *cluster) {
			c.inPhase("node2", record.Verifying, func() {
				c.nodes["node5"].online = false
				c.after(5*time.Second, func() { c.nodes["node5"].online = true })
			})
			c.says(0, "cluster reboot --nodes node2")
		})
	})
}
