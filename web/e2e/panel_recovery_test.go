//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"
)

func TestPanelsRecoverAWaitingGuest(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1", "vm:101": "node2", "ct:200": "node2", "vm:102": "node3"})
	b := c.browser(t, admin)
	b.selectDatacenter()

	b.open("ha-fencing")
	b.click(rows("nodes", "node2", "Online", "Self-fencing timeout"))
	require.Regexp(t, `Self-fencing timeout\s+Its watchdog resets it\s+\d+ s`, b.text(rows("nodes", "node2")))
	require.True(t, b.isDisabled(button("Confirm node is off")), "an online node")

	// The banner has to appear on a page that is already open.
	b.open("ha")
	c.loseNode("node2")
	banner := notice("critical", "must wait for proof that node 'node2' is off")
	require.Regexp(t, `ct:200.*vm:101.* wait .*Bring node 'node2' back`, b.text(banner))
	b.screenshot("banner")

	t.Run("an auditor sees the wait but cannot confirm", func(t *testing.T) {
		b := c.browser(t, auditor)
		b.selectDatacenter()
		b.open("ha")
		b.await(banner)
		require.False(t, b.visible(css(".hago-action")))
		b.open("ha-fencing")
		b.click(rows("nodes", "node2", "Offline"))
		require.True(t, b.isDisabled(button("Confirm node is off")))
	})
	t.Run("markup in any answer stays text", c.testMarkupInAnswers)

	b.selectGuest("vm:101")
	b.open("hago-guest")
	b.await(banner)
	b.await(rows("events"))
	b.awaitText("waiting on node2")
	b.await(property("What would move it").containing(`"Confirm node2 is off", once`))
	b.screenshot("guest-waiting")

	b.selectDatacenter()
	b.open("ha-fencing")
	b.await(notedRows("nodes", "node2", "ct:200 (ct200), vm:101 (vm101)"))
	b.click(rows("nodes", "node2", "Offline", "Manual confirmation"))
	b.screenshot("fencing")
	b.click(button("Confirm node is off"))
	b.await(dialog.containing("will run twice"))
	b.click(cancelButton)

	b.open("ha")
	b.click(css(".hago-action").containing("Confirm node2 is off"))
	b.await(dialog.containing("will run twice").containing("vm:101"))
	require.True(t, b.isDisabled(submitButton), "no name is typed")
	b.fill(field("confirm"), "node3"+kb.Enter)
	b.await(css(".x-form-invalid-field"))
	require.True(t, b.isDisabled(submitButton), "the wrong name is typed")
	require.Empty(t, c.place("vm:101"))

	b.fill(field("confirm"), "node2")
	b.pointAt(submitButton)
	b.screenshot("confirm")
	b.submit()
	b.click(button("OK"))
	c.awaitPlace("vm:101", "node1", "node3")
	c.awaitPlace("ct:200", "node1", "node3")
	b.awaitOnlyTheFailover()

	target := c.place("vm:101")
	recovered := "vm:101 (vm101) recovered from node2 to " + target
	b.open("hago-history")
	b.await(notice("note", "No answer from node2"))
	b.await(rows("events", recovered, "Recovery"))
	b.await(rows("events", "confirms that node2 is off", string(admin)))
	b.await(css(`.hago-lane[data-node=node2] .hago-absence`))
	b.await(css(`.hago-lane[data-node=node2] .hago-marker[title*="node2 lost"]`))
	b.await(css(fmt.Sprintf(`.hago-lane[data-node=%s] .hago-move`, target)))
	require.False(t, b.visible(css(`.hago-lane[data-node=node3] .hago-absence`)))
	b.screenshot("history")

	b.fill(field("filter"), "recovered VM:101")
	b.waitFor(string(rows("events")) + ".length === 1")
	b.click(css(fmt.Sprintf(`.hago-lane[data-node=%s] .hago-marker[title*=%q]`, target, recovered)))
	b.await(css(".x-grid-item-selected").containing(recovered))
	b.fill(field("filter"), "no such event")
	b.awaitText("No event matches.")

	b.selectGuest("vm:101")
	b.open("hago-guest")
	b.awaitText("started on " + target)
	b.await(css(".hago-properties tr").containing("Why it is here").containing(recovered))
	b.await(rows("events", recovered))
	require.False(t, b.visible(rows("events", "ct:200")), "the history of another guest")
	b.screenshot("guest")
	b.openTab("Nodes")
	b.await(rows("nodes", "node2", "Not allowed"))
	b.screenshot("guest-nodes")
}
