//go:build e2e

package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPanelsExplainTheirState(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	t.Run("without guests", c.testEmptyPanels)
	c.addGuests(map[string]string{"vm:100": "node1"})
	t.Run("loading and failing", c.testFailingCalls)
	t.Run("a broken panel", c.testBrokenPanels)
	t.Run("a long history", c.testLongHistory)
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
	b.awaitText("HA is not active yet.")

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
	b.await(component("#losses").containing("Loading..."))
	b.screenshot("loading")
	c.run(webNode, "rm", "/run/hold")
	b.await(component("#losses").containing("Not available."))

	restore()
	b.await(rows("losses", "vm:100"))
	b.awaitGone(css(".hago-notice"))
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
