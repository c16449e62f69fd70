//go:build e2e

package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// TestPanelsInADegradedCluster follows a cluster through a disarm, the loss of a node, and the time after its recovery.
func TestPanelsInADegradedCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1", "vm:101": "node2", "vm:102": "node3"})
	b := c.browser(t, admin)
	b.selectDatacenter()

	t.Run("Health and Summary follow a disarm", func(*testing.T) { c.followDisarm(b) })

	t.Run("frozen guests are still on their node", func(*testing.T) {
		c.run(webNode, "ha-manager", "crm-command", "disarm-ha", string(ha.DisarmFreeze), "--wait")
		b.open("hago-maintenance")
		b.await(rows("nodes", "node3", "1 on the node"))
		c.run(webNode, "ha-manager", "crm-command", "arm-ha", "--wait")
	})

	t.Run("Summary shows the guests that wait", func(*testing.T) {
		b.open("summary")
		b.awaitGone(css(".hago-notice"))
		b.screenshot("summary-healthy")
		c.loseNode("node2")
		b.await(notice("critical", "vm:101"))
		b.await(action("Confirm node2 is off"))
		b.screenshot("summary-waiting")
	})

	t.Run("every panel", func(*testing.T) { b.visitPanels("degraded") })

	t.Run("a maintenance that would cost the quorum is not green", func(*testing.T) {
		c.run(webNode, "ha-manager", "fence", "confirm", "node2", "--yes")
		c.awaitPlace("vm:101", "node1", "node3")
		b.selectDatacenter()
		b.open("hago-maintenance")
		b.click(rows("nodes", "node3"))
		b.clickMore("Start maintenance")
		b.await(notice("warning", "node3 must not be switched off").containing("quorum"))
		require.False(t, b.visible(notice("good", "")))
		b.screenshot("maintenance-without-margin")
		b.submit()
		b.closeTask("TASK OK")
		b.await(notedRows("nodes", "node3", "0 left", " No", "quorum"))
		b.screenshot("maintenance-done-without-margin")
	})

	t.Run("Health and Summary after the failover", func(*testing.T) {
		b.open("summary")
		b.awaitOnlyTheFailover()
		b.screenshot("summary-after-failover")
		b.click(action("Open Health"))
		b.await(notice("critical", "Not protected."))
		b.await(property("Would not survive losing").containing("node1 or node3").containing("quorum"))
		b.screenshot("health-after-failover")
	})

	t.Run("the tab of the lost node says what is unknown", func(*testing.T) {
		b.selectResource("node/node2")
		b.open("hago-node")
		b.await(property("Watchdog").containing("Not checked"))
		b.await(property("May go down").containing("node2 is offline"))
		b.screenshot("node-lost")
	})
}
