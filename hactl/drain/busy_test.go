package drain_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

func TestRunWaitsForOtherWork(t *testing.T) {
	const command = "cluster reboot --nodes node2 --timeout 60"
	inAndOutsideHA(t, "a backup on the node, beyond the timeout", func(c *cluster, add adder) {
		add("vm:100", "node2")
		add("vm:101", "node2")
		c.do(func() { c.backUp("node2", time.Minute, "vm:100", "vm:101") })
		time.Sleep(time.Second)
		c.says(0, command, "Waits for - a backup is running on node2 (task UPID:node2:0)", "vm:100: is locked (backup)")
	})
	inAndOutsideHA(t, "a backup that has yet to come to a guest that is away", func(c *cluster, add adder) {
		add("vm:100", "node2")
		c.inPhase("node2", record.Returning, func() {
			away := c.guests["vm:100"].node
			c.guests["vm:300"] = &guest{node: away}
			c.backUp(away, 100*time.Second, "vm:300", "vm:100")
		})
		c.says(0, command, "a backup is running on node1")
		c.requireClean(map[ha.SID]string{"vm:100": "node2"})
	})
	inAndOutsideHA(t, "a backup that begins just before the migration", func(c *cluster, add adder) {
		add("vm:100", "node2")
		c.inPhase("node2", record.Draining, func() { c.backUp("node2", 100*time.Second, "vm:100") })
		require.NotContains(c.t, c.says(0, command), "has failed")
	})
	t.Run("a task without a lock, such as the move of a disk", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.add("vm:300", "node2").running = false
			c.inPhase("node2", record.Verifying, func() { c.beginTask("node2", drain.OtherTask, "300") })
			c.says(0, command+" --detach")
			time.Sleep(3 * time.Minute)
			c.says(0, "cluster reboot --status", "a task of 300 is running on node2")
			require.Empty(t, c.happened("reboot"))
			c.says(0, "cluster reboot --halt")
			c.says(0, "cluster reboot --resume --accept tasks:node2")
		})
	})
	t.Run("dpkg", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			n := c.nodes["node2"]
			c.do(func() { n.unconfigured = []string{"pve-manager"} })
			c.refuses(command, "the upgrade of pve-manager on node2 is not complete", "--accept dpkg:node2")
			c.do(func() { n.unconfigured = nil })
			c.inPhase("node2", record.Verifying, func() { n.upgrading = true })
			c.says(1, command, "dpkg or apt is running on node2")
			require.Empty(t, c.happened("reboot"))
			c.after(30*time.Second, func() { n.upgrading = false })
			c.says(0, "cluster reboot --resume")
		})
	})
	t.Run("a migration shows its progress and its task", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.add("vm:100", "node2")
			c.says(0, "node drain node2", "vm:100 is moving from node2 to node1: transferred 1.0 GiB of 4.0 GiB (task UPID:node2:0)")
		})
	})
}
