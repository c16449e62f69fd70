//go:build e2e

package e2e

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// property finds a row of the overview in the HA tab of a guest.
func property(name string) element { return css(".hago-properties tr").containing(name) }

func action(label string) element { return css(".hago-action").containing(label) }

func (b *browser) openGuestTab(guest string) {
	b.t.Helper()
	b.selectGuest(guest)
	b.open("hago-guest")
}

// forgetGuestNames does what Proxmox's resource store does some minutes after the loss of a node.
func (b *browser) forgetGuestNames() {
	b.t.Helper()
	b.do(`const store = PVE.data.ResourceStore, getById = store.getById.bind(store);
		store.getById = (id) => {
			const record = getById(id);
			if (record?.data.vmid) delete record.data.name;
			return record;
		};`)
}

// passMastership makes a node the master, and waits until its guests are protected again.
func (c *cluster) passMastership(to string) {
	c.t.Helper()
	others := slices.DeleteFunc(slices.Clone(nodeNames), func(node string) bool { return node == to })
	for _, node := range slices.Backward(others) { // the web node is the master
		c.run(node, "systemctl", "stop", "pve-ha-crm")
	}
	c.awaitStatus(to+" is the master", func(s *ha.ManagerStatus) bool { return s.MasterNode == to && s.Promise != 0 })
	for _, node := range others {
		c.run(node, "systemctl", "start", "pve-ha-crm")
	}
}

func TestPanelsExplainMovesAndALostMaster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1", "vm:101": "node2", "ct:200": "node2", "vm:102": "node3"})
	t.Run("the cause of a migration, and what undoes it", c.testGuestTabDuringMaintenance)
	t.Run("the master is lost", c.testLossOfTheMaster)
	t.Run("two of three nodes", c.testPanelsWithoutASpareVote)
}

func (c *cluster) testGuestTabDuringMaintenance(t *testing.T) {
	c.run(webNode, "ha-manager", "crm-command", "node-maintenance", "enable", "node3", "--wait")
	c.awaitPlace("vm:102", "node1", "node2")
	c.publishUsage()
	b := c.browser(t, admin)
	b.openGuestTab("vm:102")
	b.await(property("Why it is here").containing("vm:102 (vm102) was migrated from node3").containing("as node3 is in maintenance"))
	b.await(property("What would move it").containing("The end of the maintenance of 'node3'"))
	b.await(property("If its node fails").containing("then recovered on"))
	b.await(rows("events"))
	b.screenshot("guest-after-migration")

	c.run(webNode, "ha-manager", "crm-command", "node-maintenance", "disable", "node3")
	c.awaitPlace("vm:102", "node3")
	b.await(property("Why it is here").containing("to node3, which is back from maintenance"))
	require.NotContains(t, b.text(property("What would move it")), "The end of the maintenance")
}

func (c *cluster) testLossOfTheMaster(t *testing.T) {
	c.passMastership("node2")
	b := c.browser(t, admin)
	b.forgetGuestNames()
	b.selectDatacenter()
	b.open("ha")
	c.Node("node2").PowerCut()

	lost := notice("warning", "node2, the master, is lost.")
	require.Regexp(t, `ct:200 \(ct200\), vm:101 \(vm101\) will be recovered at about \d\d:\d\d:\d\d\. Nothing to do\.`, b.text(lost))
	b.await(lost.containing("Another node becomes the master when"))
	b.await(css(".hago-notice progress"))
	require.NotContains(t, b.text(css(".hago-notice-list")), "systemctl")
	require.False(t, b.visible(css(".hago-action")))
	b.screenshot("master-lost")

	b.open("summary")
	b.await(component("hagoBanner[urgentOnly]").containing("node2, the master, is lost."))
	b.screenshot("master-lost-summary")

	b.open("ha-fencing")
	b.await(lost)
	b.await(css(".hago-notice progress"))
	b.click(rows("nodes", "node2", "Offline", "At about"))
	b.screenshot("master-lost-fencing")
	b.click(button("Confirm node is off"))
	b.await(dialog.containing("will run twice").containing("vm:101 (vm101)"))
	b.click(cancelButton)

	b.open("hago-health")
	b.await(property("Down now").containing("vm:101 (vm101)"))
	b.await(notice("warning", "will be recovered at about"))
	b.screenshot("master-lost-health")

	b.openGuestTab("vm:101")
	b.await(notice("warning", "node2").containing("vm:101 (vm101) will be recovered"))
	b.screenshot("master-lost-guest")

	b.selectDatacenter()
	b.open("ha")
	announced := eval[int64](b, `PVEHAGo.request('GET', 'status').then(({lost}) => lost[0].outcomes[0].at)`)
	c.awaitPlace("vm:101", "node1", "node3")
	t.Logf("vm:101 runs again %d s after the announced time", time.Now().Unix()-announced)
	c.awaitPlace("ct:200", "node1", "node3")
	b.awaitOnlyTheFailover()
}

func (c *cluster) testPanelsWithoutASpareVote(t *testing.T) {
	const verdict = "Nothing would be recovered"
	b := c.browser(t, admin)
	b.openGuestTab("vm:102")
	b.await(property("If its node fails").containing("No automatic recovery").containing(verdict))
	b.await(property("What would move it").containing("The loss of 'node3': nowhere"))
	b.screenshot("guest-no-spare-vote")

	b.selectDatacenter()
	b.openHealthTab("If a node fails")
	b.await(rows("losses", "node3", "Loss of quorum"))
	b.open("ha-fencing")
	b.await(notedRows("nodes", "node3", "No recovery", "If the node went down", verdict))
	b.screenshot("fencing-no-spare-vote")
}

func TestPanelsWhileDisarmed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1", "vm:101": "node2"})
	b := c.browser(t, admin)
	b.selectDatacenter()
	t.Run("an urgent banner leaves out what can wait", func(t *testing.T) { testUrgentBanner(c.browser(t, admin)) })

	c.run(webNode, "ha-manager", "crm-command", "disarm-ha", string(ha.DisarmFreeze))
	c.awaitStatus("HA is disarmed", func(s *ha.ManagerStatus) bool { return s.Disarm != nil && s.Disarm.State == ha.Disarmed })
	b.open("ha-fencing")
	for _, node := range nodeNames {
		require.NotRegexp(t, `Lock expiry|\d+ s`, b.text(notedRows("nodes", node, "No recovery", "HA is disarmed")))
	}
	b.screenshot("fencing-disarmed")
	advice := eval[string](b, `PVEHAGo.request('GET', 'doctor').then(({findings}) =>
		PVEHAGo.remedy(findings.find(({check}) => check === 'disarmed')).text)`)
	require.Equal(t, `When the work is done, click "Arm HA" in Datacenter > HA.`, advice)

	b.open("ha")
	c.Node("node2").PowerCut()
	disarmed := notice("critical", "vm:101 (vm101) will not be recovered while HA is disarmed")
	require.Regexp(t, `Click "Arm HA"\. Bring .* and click "Confirm node2 is off"`, b.text(disarmed))
	require.NotContains(t, b.text(disarmed), "ha-manager")
	b.screenshot("lost-while-disarmed")

	reader := c.browser(t, auditor)
	reader.selectDatacenter()
	reader.open("ha")
	reader.await(disarmed.containing("ha-manager fence confirm node2"))
	require.False(t, reader.visible(css(".hago-action")))

	// The master asks for the confirmation only after its fence delay, but accepts it at once.
	c.run(webNode, "ha-manager", "crm-command", "arm-ha")
	b.await(notice("critical", "must wait for proof").containing(`click "Confirm node2 is off"`))
	require.True(t, b.visible(action("Confirm node2 is off")), "the button comes with the text")
	b.click(action("Confirm node2 is off"))
	b.await(dialog.containing("will run twice"))
	b.fill(field("confirm"), "node2")
	b.submit()
	c.awaitPlace("vm:101", "node1", "node3")
}

// testUrgentBanner gives a banner of its own a series of statuses.
func testUrgentBanner(b *browser) {
	b.selectDatacenter()
	b.do(`const banner = Ext.widget('hagoBanner', {urgentOnly: true, renderTo: Ext.getBody()});
		banner.source.cancel();
		window.shownFor = (status) => {
			banner.showStatus({node: 'node1', time: 1000, quorate: true, nodes: [], services: [], ...status});
			return banner.el.dom.textContent.trim();
		};
		window.delayed = (ends) => [{sid: 'vm:1', delay: {reason: 'lock', ends, text: 'it waits for a lock', remedy: 'Wait'}}];`)
	require.Empty(b.t, eval[string](b, `shownFor({quorate: false})`), "HA is unused")
	require.Empty(b.t, eval[string](b, `shownFor({services: delayed('event')})`))
	require.Contains(b.t, eval[string](b, `shownFor({services: delayed('administrator')})`), "vm:1 waits for a lock")
	require.Contains(b.t, eval[string](b, `shownFor({quorate: false, services: [{sid: 'vm:1'}]})`), "has no quorum")
	require.Contains(b.t, eval[string](b, `shownFor({lost: [{text: 'node2 is lost', outcomes: [{sids: ['vm:1'], text: 'will be recovered'}]}]})`), "node2 is lost")
	require.Contains(b.t, eval[string](b, `shownFor({drain: {state: 'running', node: 'node2', reasons: []}})`), "The drain of node2 is running")
	require.Empty(b.t, eval[string](b, `shownFor({drain: {state: 'drained', node: 'node2', reasons: []}})`))
	require.Regexp(b.t, `(?s)The drain of node2 is halted.*HA ignores vm:1 .*noout.*Open Maintenance`, eval[string](b, `shownFor({drain: {state: 'halted', node: 'node2', reasons: [], ignored: ['vm:1'], flagged_osds: [0]}})`))
}
