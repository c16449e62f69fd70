//go:build e2e

package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

func TestPanelsExplainTheirState(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	t.Run("without guests", c.testEmptyPanels)
	c.addGuests(map[string]string{"vm:100": "node1"})
	t.Run("loading and failing", c.testFailingCalls)
	t.Run("a broken panel", c.testBrokenPanels)
	t.Run("a click during an update", c.testClickDuringAnUpdate)
	t.Run("a long history", c.testLongHistory)
	t.Run("rare alarms", c.testBannerAlarms)
	t.Run("fence devices", c.testFenceDevicesAreShown)
	t.Run("without quorum", c.testPanelsWithoutQuorum)
}

func (c *cluster) testEmptyPanels(t *testing.T) {
	c.createGuest("vm:300", webNode)
	b := c.browser(t, admin)
	b.selectDatacenter()
	for _, panel := range datacenterPanels {
		b.open(panel.itemID)
		b.awaitGone(component("hagoPage").containing("Loading..."))
		require.False(t, b.visible(notice("warning", "Cannot load")), panel.itemID)
		b.screenshot("empty-" + panel.itemID)
	}
	b.open("hago-maintenance")
	b.await(rows("nodes", "node2", "HA not active"))

	b.selectGuest("vm:300")
	require.Empty(t, eval[string](b, configPanelJS+`.selectById('hago-guest')`), "a guest outside HA has no HA tab")
}

func (c *cluster) testFailingCalls(t *testing.T) {
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("ha-fencing")
	b.await(rows("nodes", "node2"))

	restore := c.replaceProgram(haManager, "#!/bin/sh\nwhile [ -e /run/hold ]; do sleep 0.1; done\necho 'broken "+injected+"' >&2\nexit 255\n")
	b.requireInert(notice("warning", "Cannot load the fencing status").containing("The data shown is from"))
	require.True(t, b.visible(rows("nodes", "node2")))
	b.screenshot("error")

	b.open("ha")
	b.requireInert(notice("warning", "Cannot check for waiting guests"))

	c.run(webNode, "touch", "/run/hold")
	b.open("hago-health")
	b.openTab("If a node fails")
	b.await(component("#losses").containing("Loading..."))
	b.screenshot("loading")
	c.run(webNode, "rm", "/run/hold")
	b.await(component("#losses").containing("Not available."))
	b.await(notice("warning", "Protection unknown."))

	restore()
	b.await(rows("losses", "vm:100"))
	b.awaitGone(notice("warning", "Cannot load"))
	b.awaitGone(notice("warning", "could not be checked"))
}

func (c *cluster) testBrokenPanels(t *testing.T) {
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.do(`const fail = () => { throw new Error('on purpose') };
		PVEHAGo.Health.prototype.build = fail;
		PVEHAGo.Banner.prototype.initComponent = fail;
		PVEHAGo.format.fencingMethod = fail;`)

	b.open("hago-health")
	b.awaitText("This panel of pve-ha-go-web has failed: Error: on purpose")
	b.open("ha-fencing")
	b.await(notice("warning", "on purpose"))
	b.open("ha")
	b.await(component("pveHAStatus"))
	b.open("hago-maintenance")
	b.click(rows("nodes", "node1"))

	require.Zero(t, eval[int](b, `Ext.Component.layoutSuspendCount`), "the page has stopped its layout")
	require.Len(t, b.takeErrors(), 2, "the console names the broken panel and the broken banner")
}

// testLongHistory checks paging with a lowered limit, and zooming with invented events that span a day.
func (c *cluster) testLongHistory(t *testing.T) {
	b := c.browser(t, admin)
	b.do(`const request = Proxmox.Utils.API2Request;
		Proxmox.Utils.API2Request = (options) => request({...options, url: options.url.replace(/limit=\d+/, 'limit=2')});`)
	c.run(webNode, "ha-manager", "migrate", "vm:100", "node2", "--wait")
	b.selectDatacenter()
	b.open("hago-history")
	b.await(rows("events", "vm:100"))
	newest := b.text(component("#events"))

	// The first step may return the same events, if they all happened within one second.
	older := css(".hago-action").containing("Older")
	b.click(older)
	b.await(css(".hago-action").containing("Newest"))
	b.click(older)
	b.awaitGone(component("#events").containing(newest))
	b.click(css(".hago-action").containing("Newest"))
	b.awaitGone(css(".hago-action").containing("Newest"))

	b.do(`const line = (time, text) => ({time, text, what: 'started', node: 'node1'});
		const lines = [line('2026-01-01T03:00:00Z', 'long ago'), line('2026-01-02T03:00:00Z', 'first'), line('2026-01-02T03:01:00Z', 'second')];
		Ext.ComponentQuery.query('hagoHistory')[0].source.onData({lines, unasked: []});`)
	b.click(css(".hago-marker").containing("2"))
	b.awaitGone(rows("events", "long ago"))
	b.await(css(`.hago-marker[title*=second]:not([title*=first])`))
	b.click(button("Zoom out"))
	b.await(rows("events", "long ago"))
}

// testBannerAlarms gives the banner a status that a test cluster cannot be brought into at will.
func (c *cluster) testBannerAlarms(t *testing.T) {
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("ha")
	b.do(`const banner = Ext.ComponentQuery.query('hagoBanner')[0];
		const task = (sid, since) => ({sid, delay: {reason: 'task', since, ends: 'event', text: 'it waits for a task', remedy: 'Wait'}});
		banner.source.cancel();
		banner.showStatus({
			node: 'node1', time: 1000, quorate: true,
			services: [task('vm:1', 900), task('vm:2', 995)],
			wait: {nodes: ['node1'], awaited: ['node2', 'node3'], timed: false},
			misplaced: [{sid: 'vm:3', nodes: ['node1', 'node2'], twice: true}],
			damaged_files: [{file: 'lrm_status', line: 7, cause: 'it is cut off'}],
			faults: [{critical: true, sids: ['vm:4'], node: 'node2', text: 'its bridge has no link'}],
			isolation: {since: 950},
		});`)
	b.await(notice("warning", "vm:1 waits for a task"))
	require.False(t, b.visible(notice("warning", "vm:2")), "an ordinary start")
	for _, text := range []string{"No guest starts on node1", "vm:3 runs twice", "damaged in line 7", "node1 was isolated", "vm:4 cannot work on node2"} {
		b.await(notice("critical", text))
	}
	b.screenshot("alarms")

	// A banner that is out of date must not let anybody confirm a node that is back.
	b.click(css(".hago-action").containing("Confirm node3 is off"))
	b.await(dialog.containing("node 'node3' is a member of the cluster"))
	b.fill(field("confirm"), "node3")
	b.waitFor(`Ext.ComponentQuery.query('hagoDialog form')[0].getForm().wasValid`)
	require.True(t, b.isDisabled(submitButton))
}

func (c *cluster) testFenceDevicesAreShown(t *testing.T) {
	bmc, err := c.AddBMCWithAddress("node2", "secret") // it has to pass the checks of the CRMs
	require.NoError(t, err)
	login := "lanplus cipher=3 password=secret username=" + bed.BMCUser + " hexadecimal_kg=" + bed.BMCKey
	files := c.Node(webNode).Files()
	require.NoError(t, files.Write("ha/fence.cfg", []byte("device bmc2 fence_ipmilan "+login+"\nconnect bmc2 node=node2 ip="+bmc.Address+"\n")))
	require.NoError(t, files.Write("datacenter.cfg", []byte("fencing: hardware\n")))
	defer func() { require.NoError(t, files.Write("datacenter.cfg", nil)) }()
	c.run(webNode, "ha-manager", "fence", "device", "trust", "bmc2", "--yes")

	b := c.browser(t, auditor)
	b.selectDatacenter()
	b.open("ha-fencing")
	b.awaitText("Fencing mode: hardware")
	b.await(rows("nodes", "node2", "Fence device", "bmc2", "if devices fail"))
	b.screenshot("fencing-devices")
}

func (c *cluster) testPanelsWithoutQuorum(t *testing.T) {
	b := c.browser(t, admin)
	b.selectDatacenter()
	c.loseQuorum()
	noQuorum := notice("critical", "node1 has no quorum")
	b.open("ha")
	b.await(noQuorum)
	for _, panel := range datacenterPanels {
		b.open(panel.itemID)
		b.await(noQuorum)
		b.awaitGone(component("hagoPage").containing("Loading..."))
		b.screenshot("no-quorum-" + panel.itemID)
	}

	b.open("hago-history")
	b.await(rows("events", "quorum"))
	b.open("ha-fencing")
	b.await(noQuorum)
	b.click(rows("nodes", "node2"))
	require.True(t, b.isDisabled(button("Confirm node is off")))
}
