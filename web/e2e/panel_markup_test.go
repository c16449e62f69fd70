//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// injected leaves an attribute or an element in the page wherever it is not encoded.
const injected = `" data-injected="1"><u data-injected>`

// injectMarkup appends markup to every string that the routes return, and to the names of the guests.
// Only the values that select what a panel shows are left alone. Requests are sent without the markup.
func (b *browser) injectMarkup() {
	b.t.Helper()
	b.do(fmt.Sprintf(`
		const markup = %q, kept = ['time', 'since', 'type', 'ends', 'verdict'];
		const inject = (key, value) => typeof value === 'string' && !kept.includes(key) ? value + markup : value;
		const request = Proxmox.Utils.API2Request;
		Proxmox.Utils.API2Request = (options) => request(!options.url.includes('pve-ha-go') ? options : {
			...options,
			url: options.url.replaceAll(encodeURIComponent(markup), ''),
			success: (response) => options.success({result: JSON.parse(response.responseText, inject)}),
		});
		const guest = PVEHAGo.format.guest;
		PVEHAGo.format.guest = (sid) => guest(sid) + markup;`, injected))
}

// requireInert waits until an element shows the markup as text, and checks that it has no effect anywhere.
func (b *browser) requireInert(e element) {
	b.t.Helper()
	b.await(e.containing("<u data-injected>"))
	require.Empty(b.t, eval[string](b, `document.querySelector('[data-injected]')?.parentElement.outerHTML ?? ''`))
}

// testMarkupInAnswers needs a cluster in which vm:101 waits for node2.
func (c *cluster) testMarkupInAnswers(t *testing.T) {
	c.run(webNode, "ha-manager", "policy", "add", "order", "shop", "--resources", "102", "--after", "100", "--comment", "text")
	c.run(webNode, "ha-manager", "risk", "accept", "node-offline", "node3", "--reason", "text")
	b := c.browser(t, admin)
	b.injectMarkup()
	b.selectDatacenter()
	b.open("ha")
	b.requireInert(css(".hago-notice"))
	for _, panel := range datacenterPanels {
		b.open(panel.itemID)
		for _, grid := range panel.grids {
			b.requireInert(rows(grid))
		}
	}

	b.doubleClick(rows("policies"))
	b.requireInert(dialog)
	b.openList("after")
	b.requireInert(css(".x-boundlist-item"))
	b.click(css(".x-window .x-tool-close"))
	b.click(button("Remove"))
	b.requireInert(dialog)
	b.click(cancelButton)

	b.openHealthTab("If a node fails")
	b.requireInert(component("hagoProtection"))
	b.requireInert(rows("losses"))
	b.doubleClick(rows("losses"))
	b.requireInert(css(".x-window .hago-notice"))
	b.click(cancelButton)
	b.openTab("Accepted risks")
	b.requireInert(rows("risks"))

	b.open("hago-maintenance")
	b.click(rows("nodes", "node3"))
	b.click(button("Drain"))
	b.requireInert(css(".x-window .hago-notice"))
	b.openList("stop")
	b.click(css(".x-boundlist-item"))
	b.requireInert(css(".x-tagfield-item"))
	b.click(css(".x-window .x-tool-close"))
	b.click(button("Cluster"))
	b.click(button("Prepare a shutdown"))
	b.requireInert(rows("stops"))
	b.click(cancelButton)

	b.open("ha-fencing")
	b.click(rows("nodes", "Offline"))
	b.click(button("Confirm node is off"))
	b.requireInert(css(".hago-warnings"))
	b.click(cancelButton)

	b.selectResource("node/" + webNode)
	b.open("hago-node")
	b.requireInert(property("Watchdog"))
	b.requireInert(property("May go down"))
	b.requireInert(rows("findings"))

	b.selectGuest("vm:101")
	b.open("hago-guest")
	b.requireInert(css(".hago-properties"))
	b.openTab("Nodes")
	b.requireInert(rows("nodes"))
}
