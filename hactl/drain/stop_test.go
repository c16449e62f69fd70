package drain_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// task returns the first task of a kind for a guest on a node.
func (c *cluster) task(name string, kind drain.TaskKind, vmid string) nodeTask {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, task := range c.nodes[name].tasks {
		if task.Kind == kind && task.VMID == vmid {
			return *task
		}
	}
	require.FailNow(c.t, "there is no such task", "kind %d for %s on %s", kind, vmid, name)
	return nodeTask{}
}

func TestStop(t *testing.T) {
	inAndOutsideHA(t, "gives a guest its time, and never forces", func(c *cluster, add adder) {
		g := add("vm:100", "node2", "startup: down=300")
		c.do(func() { g.shutdownTime = time.Hour })
		c.says(1, "node drain node2 --stop 100", "the shutdown of vm:100 has failed: it still runs, and is not stopped by force")
		require.True(c.t, c.state().guests["vm:100"].running)
		c.do(func() { g.shutdownTime = 200 * time.Second })
		c.says(0, "node drain node2", "vm:100 is shut down")
		c.says(0, "node return node2")
		require.Empty(c.t, c.happened("forced"))
		c.requireClean(map[ha.SID]string{"vm:100": "node2"})
	})
	inAndOutsideHA(t, "follows the start order in both directions", func(c *cluster, add adder) {
		c.add("vm:100", "node2")
		add("vm:101", "node2", "startup: order=2")
		c.add("vm:102", "node2", "startup: order=1,up=60")
		c.says(0, "cluster reboot --nodes node2 --stop 100,101,102")
		for first, second := range map[string]string{"102": "101", "101": "100"} {
			require.Contains(c.t, c.task("node2", drain.StopTask, first).follows, c.task("node2", drain.StopTask, second).ID)
			require.Contains(c.t, c.task("node2", drain.StartTask, second).follows, c.task("node2", drain.StartTask, first).ID)
		}
		require.GreaterOrEqual(c.t, c.task("node2", drain.StartTask, "101").began.Sub(c.task("node2", drain.StartTask, "102").end), time.Minute)
	})
	for _, setting := range []string{"startup: up=200", "agent: 1"} {
		inAndOutsideHA(t, "the next node waits for "+setting, func(c *cluster, add adder) {
			const bootTime = 200 * time.Second
			g := add("vm:100", "node2", setting)
			add("vm:101", "node3")
			c.do(func() { g.agentDelay = bootTime })
			c.says(0, "cluster reboot --nodes node2,node3 --stop 100,101")
			require.Greater(c.t, c.task("node3", drain.StopTask, "101").began.Sub(c.task("node2", drain.StartTask, "100").end), bootTime)
		})
	}
	inAndOutsideHA(t, "costs no downtime if a migration fails", func(c *cluster, add adder) {
		add("vm:100", "node2")
		c.add("vm:101", "node2").failure = "abort"
		before := c.places()
		c.says(1, "node drain node2 --stop 100")
		c.says(0, "node return node2")
		c.requireClean(before)
		require.Zero(c.t, c.state().guests["vm:100"].starts)
	})
	inAndOutsideHA(t, "the server of a storage starts before that is active", func(c *cluster, add adder) {
		add("vm:100", "node2", "scsi0: tank:a")
		c.add("vm:101", "node2", "scsi0: thin:a")
		c.says(0, "node drain node2 --stop 100,101")
		c.do(func() { c.reboot("node2"); c.nodes["node2"].inactive = "tank" })
		c.says(1, "node return node2 --timeout 60", "storage 'tank' is not active", "not running now: vm:100")
		require.Equal(c.t, map[ha.SID]string{"vm:101": "node2"}, c.places())
	})
	t.Run("a guest is ignored only by the Perl stack, and only while it shuts down", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("vm:100", "node2")
			c.addService("vm:101", "node2")
			c.add("vm:102", "node2")
			var ignored time.Duration
			c.processes.Go(func() {
				for sleep(c.ctx, time.Second) == nil {
					c.do(func() { ignored += time.Duration(strings.Count(c.files[store.ResourcesFile], "ignored")) * time.Second })
				}
			})
			plan := c.says(0, "cluster reboot --nodes node2 --stop 100 --restart 101")
			require.Equal(t, c.isPerl, strings.Contains(plan, "vm:100, vm:101: not protected by HA during the shutdown"), plan)
			const shutdowns = 3
			c.do(func() {
				require.Equal(t, c.isPerl, ignored > 0)
				require.Less(t, ignored, shutdowns*2*(taskStartup+moveTime))
			})
		})
	})
	t.Run("HA gets it back if the driver dies meanwhile", func(t *testing.T) {
		withStack(t, 3, true, func(c *cluster) {
			c.addService("vm:100", "node2")
			c.do(func() {
				c.afterWrite = func(_ int, run *record.Record, p *process) {
					if len(run.Turn.Tasks) > 0 {
						c.afterWrite = nil
						p.die()
					}
				}
			})
			c.says(1, "node drain node2 --stop 100", "has ended unexpectedly")
			c.requireProtected("vm:100")
		})
	})
	t.Run("the master does not migrate it from a node that has returned broken", func(t *testing.T) {
		withStack(t, 3, false, func(c *cluster) {
			c.addService("vm:100", "node2")
			c.do(func() { c.nodes["node2"].bootsBroken = true })
			c.says(1, "cluster reboot --stop 100", "vm:100 runs on node2 again", "has lost an uplink")
			time.Sleep(time.Minute)
			require.True(t, c.state().requests["node2"].Maintenance)
			require.Empty(t, c.happened("live"))
		})
	})
	t.Run("explain names the drain", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("vm:100", "node2")
			c.says(0, "node drain node2 --stop 100")
			c.says(0, "explain vm:100", "requested: stopped", "the drain of node2 has shut it down")
		})
	})
}

func TestRestart(t *testing.T) {
	inAndOutsideHA(t, "moves a VM with a shutdown in both directions", func(c *cluster, add adder) {
		add("vm:100", "node2")
		c.says(0, "node drain node2 --restart 100", "with a restart")
		require.Equal(c.t, map[ha.SID]string{"vm:100": "node1"}, c.places())
		require.NotContains(c.t, c.says(0, "status"), "ignored")
		c.says(0, "node return node2")
		c.requireClean(map[ha.SID]string{"vm:100": "node2"})
		require.Empty(c.t, c.happened("live"))
		require.Empty(c.t, c.happened("forced"))
		require.Equal(c.t, 2, c.state().guests["vm:100"].starts)
	})
	inAndOutsideHA(t, "starts it again if it cannot move", func(c *cluster, add adder) {
		g := add("vm:100", "node2")
		c.do(func() { g.failure = "abort" })
		c.says(1, "node drain node2 --restart 100", "migration of vm:100 has failed")
		require.Equal(c.t, map[ha.SID]string{"vm:100": "node2"}, c.places())
	})
	inAndOutsideHA(t, "a halt lets the move end", func(c *cluster, add adder) {
		add("vm:100", "node2")
		c.says(0, "node drain node2 --restart 100 --detach")
		time.Sleep(10 * time.Second)
		c.says(0, "cluster reboot --halt", "is halted")
		require.Equal(c.t, map[ha.SID]string{"vm:100": "node1"}, c.places())
	})
}
