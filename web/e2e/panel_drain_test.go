//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// newDrainCluster has guests in HA, and vm:300 on node2 outside it. node2 runs the web interface too.
func newDrainCluster(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t, map[string]string{"vm:100": "node1", "vm:101": "node2", "ct:200": "node2", "vm:102": "node3"})
	c.startWebOn("node2")
	c.useGuestPvesh()
	c.startOutsideHA("300", "node2")
	return c
}

// startOutsideHA creates and starts a VM that HA does not manage.
func (c *cluster) startOutsideHA(vmid, node string) {
	c.t.Helper()
	c.createGuest("vm:"+vmid, node)
	c.eventually("the guest on its node", func() (bool, error) {
		_, err := c.Node(node).Files().Read("nodes/" + node + "/qemu-server/" + vmid + ".conf")
		return err == nil, err
	})
	c.run(webNode, "pvesh", "create", "/nodes/"+node+"/qemu/"+vmid+"/status/start")
	c.publishUsage()
}

func (c *cluster) reboots() []string {
	c.t.Helper()
	nodes, err := c.Ledger.Reboots()
	require.NoError(c.t, err)
	return nodes
}

func TestPanelsEmptyANode(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t)
	t.Run("maintenance", c.testMaintenancePanel)
	t.Run("a blocked maintenance ends with its request", c.testEndOfABlockedMaintenance)
	t.Run("drain and return", c.testDrainFromTheNodeTab)
	t.Run("a watchdog drill", c.testWatchdogDrill)
	t.Run("without the privileges", c.testDrainNeedsPrivileges)
	t.Run("shutdown and start", c.testClusterShutdown)
}

// testMaintenancePanel covers a guest outside HA, which no maintenance moves.
func (c *cluster) testMaintenancePanel(t *testing.T) {
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-maintenance")
	b.click(rows("nodes", "node3", "Online", "1 on the node"))
	b.clickMore("Preview a maintenance")
	b.await(notice("good", "node3 can be switched off once its guests have left"))
	b.click(cancelButton)

	b.click(rows("nodes", "node2", "Online", "2 on the node"))
	b.clickMore("Start maintenance")
	b.await(notice("warning", "node2 must not be switched off").containing("outside HA: vm:300"))
	require.False(t, b.visible(notice("good", "")))
	b.await(rows("moves", "ct:200", "node1", "Restarted"))
	b.screenshot("maintenance-preview")
	require.Equal(t, "node2", c.place("ct:200"), "the preview moves nothing")

	b.submit()
	b.closeTask("still running there, outside HA: vm:300 (vm300); \"Drain\" in HA > Maintenance")
	b.await(notedRows("nodes", "node2", "In maintenance", "2 moved, 0 left", " No", "vm:300"))
	b.await(rows("guests", "vm:300", "Still runs there"))
	b.await(rows("guests", "ct:200", "returns to node2"))
	b.screenshot("maintenance")

	b.click(button("Return")) // the node has stayed selected through the updates
	b.submit()
	c.awaitPlace("ct:200", "node2")
	c.awaitPlace("vm:101", "node2")
	b.awaitText("No guest is affected by maintenance.")
}

func (c *cluster) testEndOfABlockedMaintenance(t *testing.T) {
	c.pin("vm:102", "node3")
	defer c.run(webNode, "ha-manager", "rules", "remove", "pin")
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-maintenance")
	b.click(rows("nodes", "node3"))
	b.clickMore("Start maintenance")
	b.await(notedRows("moves", "vm:102", "strict rule 'pin'"))
	b.click(button("Start maintenance anyway"))
	b.await(taskWindow.containing("1 service is left"))
	upid := b.shownTask()
	b.closeTask("node node3 is in maintenance")

	b.await(notedRows("nodes", "node3", "In maintenance", "0 moved, 1 left", "HA does not move vm:102"))
	b.await(notedRows("guests", "vm:102", "Cannot move", "strict rule 'pin'"))
	b.screenshot("maintenance-blocked")
	b.doubleClick(rows("guests", "vm:102"))
	b.await(rows("nodes", "node2", "Not allowed", "'pin'"))
	b.screenshot("maintenance-guest")
	b.click(css(".x-window .x-tool-close"))

	b.clickMore("End maintenance")
	b.submit()
	exitStatus, _ := c.client(t, admin).awaitTask(upid)
	require.Contains(t, exitStatus, "the maintenance of node3 has been ended")
	b.await(rows("nodes", "node3", "Online"))
}

func (c *cluster) testDrainFromTheNodeTab(t *testing.T) {
	c.pin("vm:101", "node2")
	defer c.run(webNode, "ha-manager", "rules", "remove", "pin")
	b := c.browser(t, admin)
	b.selectResource("node/node2")
	b.open("hago-node")
	b.await(property("HA stack").containing("pve-ha-go"))
	b.await(property("Watchdog").containing("Active").containing("with a timeout of"))
	b.await(property("May go down").containing("node2 must not be switched off"))
	b.awaitText("checked at")
	b.screenshot("node")

	b.click(button("More"))
	b.click(button("Preview a reboot"))
	b.await(notedRows("moves", "vm:101", "Interrupted", "Stopped until node2 is back"))
	b.click(cancelButton)

	b.click(button("Drain"))
	b.await(notedRows("plan", "vm:101", "Blocked", "strict rule 'pin'"))
	b.await(rows("plan", "vm:300", "No", "Live migration"))
	require.True(t, b.isDisabled(submitButton), "a blocked plan")
	b.screenshot("drain-blocked")
	b.click(action("Shut down instead"))
	b.await(rows("plan", "vm:101", "Shut down until the node returns"))
	b.await(notice("good", "Nothing blocks this plan"))
	b.screenshot("drain-plan")
	b.submit()
	b.await(taskWindow.containing("vm:101 (vm101) is shut down").containing("vm:300 (vm300) has moved"))
	b.screenshot("drain-log")
	b.closeTask("TASK OK")
	require.Empty(t, c.place("vm:101"))
	require.Contains(t, []string{"node1", "node3"}, c.place("vm:300"))
	c.publishUsage()
	b.await(property("Status").containing("Drained"))
	b.await(property("May go down").containing("node2 can be switched off."))
	b.screenshot("node-drained")

	b.click(button("Return"))
	b.submit()
	b.closeTask("TASK OK")
	for _, guest := range []string{"vm:101", "ct:200", "vm:300"} {
		require.Equal(t, "node2", c.place(guest), guest)
	}
	b.await(property("Status").containing("Online"))
}

func (c *cluster) testWatchdogDrill(t *testing.T) {
	c.run(webNode, "ha-manager", "node", "drain", "node2")
	b := c.browser(t, admin)
	b.selectResource("node/node2")
	b.open("hago-node")
	b.await(property("Last drill").containing("None yet"))
	b.await(property("Watchdog").containing("Standby"))
	b.click(button("More"))
	b.click(button("Watchdog drill"))
	require.True(t, b.isDisabled(submitButton), "no name is typed")
	b.fill(field("confirm"), "node2")
	b.screenshot("drill")
	b.submit()
	b.closeTask("The watchdog expires now")
	c.eventually("the reset", func() (bool, error) { return !c.Node("node2").WatchdogFired().IsZero(), nil })
	b.await(property("Status").containing("Drained, offline"))
	require.NoError(t, c.Boot("node2"))
	b.await(property("Last drill").containing("Ended after"))
	b.screenshot("drill-result")
	c.run(webNode, "ha-manager", "node", "return", "node2")
}

func (c *cluster) testDrainNeedsPrivileges(t *testing.T) {
	b := c.browser(t, consoleUser)
	b.selectDatacenter()
	b.open("hago-maintenance")
	b.click(rows("nodes", "node2", "Online"))
	b.click(button("More"))
	require.False(t, b.isDisabled(button("Start maintenance")))
	require.True(t, b.isDisabled(button("Drain")))
	b.pointAt(button("Cluster")) // an open menu follows the mouse
	require.True(t, b.isDisabled(button("Reboot node by node")))
	require.True(t, b.isDisabled(button("Prepare a shutdown")))
}

func (c *cluster) testClusterShutdown(t *testing.T) {
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-maintenance")
	b.await(rows("nodes", "node2"))
	b.click(button("Cluster"))
	b.click(button("Prepare a shutdown"))
	b.await(rows("stops", "vm:101", "at most 60 s"))
	b.await(notice("note", "vm:300"))
	b.await(css(".hago-caution").containing("killed"))
	b.requireEnterIsHarmless("timeout", "300")
	b.screenshot("shutdown")
	b.submit()
	b.requireLogWithoutCommands(c.client(t, admin))
	b.closeTask("The nodes can be switched off in any order")
	require.Empty(t, c.place("vm:101"))
	isShutDown := notice("warning", "Shut down by "+string(admin)+" at ").containing("The nodes can be switched off.")
	b.await(isShutDown)
	b.screenshot("shut-down")

	c.Node("node3").PowerCut()
	b.await(rows("nodes", "node3", "Offline"))
	b.selectResource("node/node2")
	b.open("hago-node")
	b.await(isShutDown)
	b.await(property("May go down").containing("node2 can be switched off").containing("vm:300"))
	b.screenshot("shut-down-node")
	b.selectDatacenter()
	b.open("summary")
	b.await(isShutDown)
	b.screenshot("shut-down-summary")
	require.False(t, b.visible(notice("critical", "")))
	b.visitPanels("shut-down")
	b.selectDatacenter()
	for _, panel := range []string{"hago-health", "ha-fencing", "summary"} {
		b.open(panel)
		b.await(isShutDown)
		b.awaitGone(component("hagoPage").containing("Loading..."))
		require.False(t, b.visible(notice("critical", "")), panel)
	}
	require.NoError(t, c.Boot("node3"))

	b.click(action("Start cluster"))
	b.submit()
	b.closeTask("TASK OK")
	c.awaitPlace("vm:101", "node2")
	b.awaitGone(css(".hago-notice"))
}

func TestPanelsRebootTheCluster(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t)
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-maintenance")
	b.await(rows("nodes", "node2"))

	beginAndHalt := func(withoutWebNode bool) {
		require.NoError(t, c.Ledger.SetBehaviour("vm:300", "fail migrate"))
		b.click(button("Cluster"))
		b.click(button("Reboot node by node"))
		b.await(rows("plan", "node1", "vm:100"))
		b.await(dialog.containing("node1 comes last"))
		b.screenshot("reboot-plan")
		if withoutWebNode {
			b.click(css(".x-tagfield-item").containing(webNode) + `.map(item => item.querySelector('.x-tagfield-item-close'))`)
			b.awaitGone(rows("plan", "vm:100"))
			b.awaitGone(dialog.containing("comes last"))
		}
		b.await(notice("good", "Nothing blocks this plan"))
		b.fill(field("settle"), "5")
		b.submit()
		b.requireLogWithoutCommands(c.client(t, admin))
		b.closeTask("TASK ERROR: the reboot of the cluster is halted")
		b.await(notice("critical", "halted").containing("vm:300"))
		b.await(rows("nodes", "node3", "Waits for its reboot"))
		require.NoError(t, c.Ledger.SetBehaviour("vm:300", ""))
	}

	beginAndHalt(true)
	b.screenshot("reboot-halted")
	b.click(action("Cancel"))
	b.submit()
	b.closeTask("TASK OK")
	b.awaitGone(css(".hago-notice"))
	require.Empty(t, c.reboots())
	c.awaitPlace("vm:101", "node2")

	beginAndHalt(false)
	b.open("summary")
	b.await(notice("critical", "halted"))
	b.click(action("Open Maintenance"))
	b.click(action("Resume"))
	b.submit()
	upid := b.shownTask()
	b.closeTask("")
	b.await(rows("nodes", "node2", "Has been rebooted"))
	b.await(rows("steps", "node3"))
	b.screenshot("reboot-progress")
	c.eventually("the reboot of the web node", func() (bool, error) { return len(c.reboots()) == len(nodeNames), nil })
	b.await(rows("steps", "node1 has returned"))
	b.awaitGone(css(".hago-notice"))
	require.Equal(t, []string{"node2", "node3", webNode}, c.reboots())
	log := string(c.client(t, admin).get("/nodes/" + webNode + "/tasks/" + upid + "/log").Data)
	// The task's last question for the state of the run competes with the shutdown of its node.
	wasAnswered := strings.Contains(log, "the run has not ended, and continues")
	if !wasAnswered {
		require.Contains(t, log, "The run has not ended yet")
		require.Contains(t, log, "it is not known whether the run has ended")
	}
	require.NotContains(t, log, "ha-manager")
	require.Contains(t, log, "TASK WARNINGS: 1")
	require.Equal(t, "node2", c.place("vm:300"))

	t.Run("a node that does not come back is forgotten", func(*testing.T) {
		c.run(webNode, "ha-manager", "node", "drain", "node2")
		c.Node("node2").PowerCut()
		b.selectDatacenter()
		b.open("hago-maintenance")
		b.click(action("Forget"))
		b.submit()
		b.closeTask("If node2 comes back")
		b.awaitGone(action("Forget"))
		c.awaitStatus("the maintenance stays", func(s *ha.ManagerStatus) bool { return s.NodeRequest["node2"].Maintenance })
	})
}
