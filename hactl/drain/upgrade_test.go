package drain_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
	"pveha/internal/store"
)

// withUpdate runs a test on the usual three nodes, for which there is an update of QEMU.
func withUpdate(t *testing.T, name string, test func(c *cluster)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.do(func() { c.offer("qemu", "2") })
			test(c)
		})
	})
}

func TestUpgrade(t *testing.T) {
	const command = "cluster reboot --upgrade --settle 30"
	withUpdate(t, "a good update reaches all nodes", func(c *cluster) {
		before := c.places()
		c.says(0, command+" --dry-run --json", `"name": "qemu", "from": "1", "to": "2"`)
		c.says(0, command)
		require.Equal(c.t, record.Done, c.settle().State)
		require.Equal(c.t, []string{"node2", "node3", "node1"}, c.happened("upgrade"))
		require.Equal(c.t, []string{"node2", "node3", "node1"}, c.happened("reboot"))
		c.requireClean(before)
		require.Empty(c.t, c.notices)

		c.says(0, command, "node1 is left alone", "is done")
		require.Len(c.t, c.happened("reboot"), 3)
	})
	withUpdate(t, "a node without updates is rebooted only if it needs that", func(c *cluster) {
		c.do(func() {
			c.nodes["node2"].installed["qemu"] = "2"
			c.nodes["node3"].installed["qemu"], c.nodes["node3"].needsReboot = "2", true
		})
		c.says(0, command)
		require.Equal(c.t, record.Done, c.settle().State)
		require.Equal(c.t, []string{"node1"}, c.happened("upgrade"))
		require.Equal(c.t, []string{"node3", "node1"}, c.happened("reboot"))
	})
	withUpdate(t, "one that breaks QEMU stays on one node", func(c *cluster) {
		c.badPackage = func(n *node) string { n.refusesGuests = true; return "" }
		c.says(1, command, "online migrate failure", "before its upgrade, node2 had qemu=1", "--cancel")
		require.Equal(c.t, []string{"node2"}, c.happened("upgrade"))
		require.Len(c.t, c.places(), 9)
		require.Len(c.t, c.notices, 1)
	})
	withUpdate(t, "a failed apt leaves its node drained", func(c *cluster) {
		before := c.places()
		c.badPackage = func(*node) string { return "dpkg: error processing package qemu (--configure)" }
		c.says(1, command, "apt has failed on node2", "error processing package qemu", "node2 had qemu=1")
		require.NotContains(c.t, c.says(1, "cluster reboot --resume", "run 'dpkg --configure -a' there"), "no progress")
		require.Empty(c.t, c.happened("reboot"))
		c.do(func() { require.Empty(c.t, c.runningOn("node2")) })

		c.do(func() { c.badPackage, c.nodes["node2"].unconfigured = nil, nil })
		c.says(0, "cluster reboot --resume")
		require.Equal(c.t, record.Done, c.settle().State)
		require.Equal(c.t, []string{"node2", "node3", "node1"}, c.happened("reboot"))
		c.requireClean(before)
	})
	withUpdate(t, "a boot in the middle of the upgrade does not count as its reboot", func(c *cluster) {
		c.badPackage = func(*node) string { c.powerOff("node2"); c.boot("node2"); return "apt was interrupted" }
		c.says(1, command+" --nodes node2")
		c.do(func() { c.nodes["node2"].unconfigured = nil })
		c.says(0, "cluster reboot --resume")
		require.Equal(c.t, []string{"node2"}, c.happened("reboot"))
	})
	withUpdate(t, "a half upgraded node gets no guest back", func(c *cluster) {
		c.badPackage = func(*node) string { return "E: Sub-process /usr/bin/dpkg returned an error code (1)" }
		c.says(1, command)
		require.NotContains(c.t, c.says(1, "cluster reboot --cancel", "--accept dpkg:node2", "node2 had qemu=1"), "no progress")
		c.do(func() { require.Empty(c.t, c.runningOn("node2")) })
	})
	withUpdate(t, "a version that appears during the run halts it", func(c *cluster) {
		c.inPhase("node2", record.Returning, func() { c.offer("qemu", "3") })
		c.says(1, command, "node3 would get versions that node2 has not tried: qemu 3 instead of 2", "--accept newer:node3")
		require.Equal(c.t, []string{"node2"}, c.happened("upgrade"))
		require.NotContains(c.t, c.history, "node3 is being drained")
	})
	withUpdate(t, "the plan names a package that the first node lacks", func(c *cluster) {
		c.do(func() { c.offer("driver", "2"); delete(c.nodes["node2"].installed, "driver") })
		c.refuses(command, "node3 would get packages that node2 lacks", "--accept untried:node1,untried:node3")
	})
	withUpdate(t, "the removal of Proxmox VE is refused", func(c *cluster) {
		c.do(func() { c.offer("proxmox-ve", "") })
		c.refuses(command, "the upgrade of node2 is refused: it would remove proxmox-ve")
	})
	withUpdate(t, "apt outlives its driver, and a restart of corosync", func(c *cluster) {
		c.inPhase("node2", record.Upgrading, func() {
			c.after(time.Second, c.nodes["node1"].driver.die)
			c.after(15*time.Second, func() { c.nodes["node2"].online = false })
			c.after(40*time.Second, func() { c.nodes["node2"].online = true })
		})
		c.says(1, command, "has ended unexpectedly")
		require.Equal(c.t, 3, c.stored(store.DrainFile).Version, "release 0.21 would only reboot")
		c.says(0, "cluster reboot --resume")
		require.Equal(c.t, record.Done, c.settle().State)
		require.Equal(c.t, []string{"node2", "node3", "node1"}, c.happened("upgrade"))
	})
	withUpdate(t, "a cancel waits for apt", func(c *cluster) {
		before := c.places()
		c.inPhase("node2", record.Upgrading, func() {
			run, _ := record.Parse("", []byte(c.files[store.DrainFile]))
			c.files[store.DrainCancelFile] = run.ID
		})
		c.says(1, command, "node2 has been upgraded", "is canceled")
		require.Empty(c.t, c.happened("reboot"))
		c.requireClean(before)
	})
}
