package drain_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/store"
)

func TestNodeDrainAndReturn(t *testing.T) {
	t.Run("around a reboot by the administrator", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.addCeph()
			before := c.places()
			c.on("node2", 0, "node drain node2", "node2 is drained: no guest runs there, and it may be switched off")
			require.Empty(t, c.runningOn("node2"))
			require.Equal(t, []int{2}, c.ceph.flagged)
			c.says(0, "status --json", `"state": "drained"`, `"resume_command": "ha-manager node return node2"`)
			findings := c.newProcess("node1").run("doctor --all").text
			require.Contains(t, findings, "'ha-manager node return node2' brings its guests back")
			require.NotContains(t, findings, "node-maintenance disable")
			c.says(0, "node drain node2 --json", `"ok": true`)
			c.says(255, "node return node3", "node3 is not drained", "node2 is drained")
			c.says(255, "cluster reboot", "node2 is drained")
			c.do(func() { c.reboot("node2") })
			c.says(0, "node return node2", "node2 is shutting down", "node2 has returned")
			c.requireClean(before)
			require.Empty(t, c.notices)
		})
	})
	t.Run("a repeated drain checks again", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.says(0, "node drain node2")
			c.add("vm:100", "node2")
			c.says(0, "node drain node2", "vm:100 has moved")
			c.do(func() { c.powerOff("node3") })
			c.says(1, "node drain node2", "1 of the 2 votes")
		})
	})
	t.Run("guests that have been changed are left alone", func(t *testing.T) {
		withCluster(t, 4, func(c *cluster) {
			for _, sid := range []ha.SID{"vm:100", "vm:101", "vm:102", "vm:103", "vm:104"} {
				c.add(sid, "node2", "smbios1: uuid=a")
			}
			c.do(func() { c.status.NodeRequest["node4"] = ha.NodeRequest{Maintenance: true}; c.round() })
			c.says(0, "node drain node2")
			c.do(func() {
				c.guests["vm:100"].node = "node4"
				c.guests["vm:101"].config = "smbios1: uuid=b\n"
				c.manage("vm:102")
				delete(c.guests, "vm:103")
				c.stopByHand("vm:104")
			})
			c.says(0, "node return node2",
				"vm:100 is left alone: it has been moved to node4", "vm:101 is left alone: it has been replaced", "vm:102 is left alone: it has been put under HA",
				"vm:103 is left alone: it has been removed")
			require.Empty(t, c.runningOn("node2"))
			require.Equal(t, "node2", c.state().guests["vm:104"].node, "it returns, and stays stopped")
		})
	})
	t.Run("a guest that has gone down with its host is a difference", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			g := c.add("vm:100", "node2")
			c.says(0, "node drain node2")
			c.do(func() { c.powerOff(g.node); c.boot(g.node) })
			c.on("node2", 1, "node return node2", "vm:100 ran before, and does not run", "--accept down:vm:100")
			c.on("node2", 0, "node return node2 --accept down:vm:100")
			require.Empty(t, c.places())
			require.Equal(t, "node2", c.state().guests["vm:100"].node, "it returns, and stays stopped")
		})
	})
	t.Run("also one that the drain has left alone", func(t *testing.T) {
		withCluster(t, 4, func(c *cluster) {
			g := c.add("vm:100", "node2")
			c.do(func() { c.status.NodeRequest["node4"] = ha.NodeRequest{Maintenance: true}; c.round() })
			c.says(0, "node drain node2")
			c.do(func() { g.node = "node4" })
			c.says(0, "node drain node2", "vm:100 is left alone")
			c.do(func() { c.powerOff("node4"); c.boot("node4") })
			c.says(1, "node return node2", "vm:100 ran before, and does not run on node4 now")
		})
	})
	t.Run("a service that HA has relocated during the drain returns, although it has not run there", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			g := c.addService("ct:200", "node2", "startup: up=200")
			setState := func(state ha.ServiceState) {
				status := c.status.ServiceStatus["ct:200"]
				status.State, status.Node, status.Running = state, g.node, g.running
				c.round()
			}
			c.after(time.Minute, func() {
				g.node, g.running = "node3", false
				setState(ha.Error)
			})
			c.says(1, "node drain node2", "ct:200 has moved from node2 to node1", "ct:200 is in state 'error' on node3")
			require.NotContains(t, c.says(1, "node return node2", "ct:200 is in state 'error' on node3"), "left alone")
			c.do(func() { setState(ha.Started) })
			c.says(0, "node return node2")
			c.requireClean(map[ha.SID]string{"ct:200": "node2"})
		})
	})
	t.Run("a service that the master does not return gets a command", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("vm:100", "node2").stays = true
			g := c.addService("vm:101", "node2")
			c.says(0, "node drain node2")
			c.do(func() { g.pinned = true })
			c.says(0, "node return node2", "vm:100 runs on node2 again", "vm:101 stays on node3, because the master does not move it back")
		})
	})
	t.Run("maintenance alone names the guests that still run", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.says(0, "crm-command node-maintenance enable node2 --wait",
				"still running there, outside HA: ct:202, vm:112; 'ha-manager node drain node2' moves them too")
			c.says(0, "node drain node2")
			require.Empty(t, c.runningOn("node2"))
		})
	})
	t.Run("return waits for quorum", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.says(0, "node drain node2")
			c.do(func() { c.powerOff("node1"); c.powerOff("node3") })
			c.on("node2", 255, "node return node2 --timeout 30", "no quorum")
			c.after(20*time.Second, func() { c.boot("node1") })
			c.on("node2", 0, "node return node2", "waiting for quorum", "node2 has returned")
		})
	})
	t.Run("return ends any maintenance", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("vm:100", "node1")
			c.says(0, "crm-command node-maintenance enable node2")
			time.Sleep(2 * time.Second)
			c.says(0, "node return node2")
			c.requireClean(map[ha.SID]string{"vm:100": "node1"})
		})
	})
	t.Run("a node that does not come back can be forgotten", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.addCeph()
			c.says(0, "node drain node2 --stop 202")
			c.do(func() { c.powerOff("node2") })
			c.says(1, "node return node2 --timeout 60", "node2 is offline", "keep the flag noout", "--forget")
			c.says(0, "node return node2 --forget", "node-maintenance disable node2", "pvesh create /nodes/node2/lxc/202/status/start",
				"pvesh create /nodes/node3/qemu/112/migrate --target node2 --online 1")
			require.Empty(t, c.ceph.flagged)
			require.Nil(t, c.stored(store.DrainFile))
			require.Equal(t, record.Forgotten, c.stored(store.LastDrainFile).State)
		})
	})
	t.Run("a record that cannot be read stops every command", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.do(func() { c.files[store.DrainFile] = `{"version": 4}` })
			for _, words := range []string{"node drain node2", "node return node2", "cluster reboot", "cluster reboot --driver run"} {
				c.says(255, words, "/etc/pve/ha/go-drain: it has format 4, which needs a newer release")
			}
			c.says(0, "status", "drain unknown (cannot read")
			require.JSONEq(t, `{"version": 4}`, c.state().files[store.DrainFile])
		})
	})
}
