//go:build e2e

package e2e

import "pveha/internal/ha"

// openHealthTab waits for the answer and the status first, because both move the tabs down.
func (b *browser) openHealthTab(title string) {
	b.t.Helper()
	b.open("hago-health")
	b.waitFor(`Ext.ComponentQuery.query('hagoHealth')[0].status`)
	b.awaitGone(component("hagoProtection").containing("Loading..."))
	b.click(tab(title))
}

// awaitOnlyTheFailover waits until the banner has nothing left to say but that node2 was fenced.
func (b *browser) awaitOnlyTheFailover() {
	b.t.Helper()
	b.await(notice("warning", "node2 was fenced at").containing("If node1 or node3 fails now, the cluster loses its quorum"))
	b.waitFor(string(css(".hago-notice")) + ".length === 1")
}

// followDisarm checks that the answer of an open Health panel does not go out of date. It needs a healthy cluster.
func (c *cluster) followDisarm(b *browser) {
	protected := notice("good", "Protected.")
	b.open("hago-health")
	b.await(protected)
	b.await(property("Would survive losing").containing("node3").containing("recovery in"))
	b.screenshot("health-protected")

	c.run(webNode, "ha-manager", "crm-command", "disarm-ha", string(ha.DisarmFreeze), "--wait")
	b.await(component("hagoProtection").containing("Not protected.").containing("disarmed"))
	b.await(notice("note", "Next step:").containing(`click "Arm HA"`))
	b.screenshot("health-disarmed")
	b.open("summary")
	b.await(notice("warning", "HA is disarmed."))
	b.screenshot("summary-disarmed")

	b.open("hago-health")
	b.awaitText("Not protected.")
	c.run(webNode, "ha-manager", "crm-command", "arm-ha", "--wait")
	b.await(protected)
}
