//go:build e2e

package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// TestPanelsProveTheWiring begins with the BMC addresses of node2 and node3 swapped.
func TestPanelsProveTheWiring(t *testing.T) {
	t.Parallel()
	c := newBMCCluster(t)
	c.useGuestPvesh()
	cl := c.client(t, root)
	added := cl.post(fenceConfig+"/devices", "device=ipmi", "agent=fence_ipmilan", c.wiredTo("node1", "node3", "node2"))
	require.Equal(t, http.StatusOK, added.Status, added.Message)
	require.Equal(t, http.StatusOK, cl.put(fenceConfig+"/options", "mode=hardware").Status)
	b := c.browser(t, root)

	// Each step builds on the one before it.
	c.drainForADrill(b)
	c.findTheSwap(b)
	c.offerToUseAnOutlet(b)
	t.Run("an administrator who is not root", c.testDrillOfAnAdministrator)
	require.Equal(t, http.StatusOK, cl.delete(fenceConfig+"/devices/pdu").Status)
	require.Equal(t, http.StatusOK, cl.put(fenceConfig+"/devices/ipmi", c.wiredTo(nodeNames...)).Status)
	c.clearAndProve(b)
	require.Contains(t, cl.issuedEvents(), "suspension")
	c.showAFailureOfAnotherNode(b)
	for node, bmc := range c.bmcs {
		require.Zero(t, bmc.Offs.Load(), "%s was switched off", node)
	}
}

// wiredTo returns the settings of a device that gives the nodes, in their order, the BMCs of the given ones.
func (c *bmcCluster) wiredTo(owners ...string) string {
	lines := []string{"lanplus=1", "cipher=3", "hexadecimal_kg=" + bed.BMCKey, "username=" + bed.BMCUser, "password=" + c.password()}
	for i, node := range nodeNames {
		lines = append(lines, "node="+node, "ip="+c.bmcs[owners[i]].Address)
	}
	return "settings=" + strings.Join(lines, "\n")
}

func (b *browser) openDrill(row element) {
	b.t.Helper()
	b.click(row)
	b.click(button("Drill"))
	b.await(css(".hago-steps li"))
}

// requireBlockedDrill checks that the name of the node is not enough to begin the drill.
func (b *browser) requireBlockedDrill(node, reason string) {
	b.t.Helper()
	b.await(notice("critical", reason))
	b.fill(field("confirm"), node)
	b.waitFor(`Ext.ComponentQuery.query('hagoDialog form')[0].getForm().wasValid`)
	require.True(b.t, b.isDisabled(submitButton))
}

func (c *bmcCluster) drainForADrill(b *browser) {
	b.openFencingTab("Status")
	b.openDrill(rows("nodes", webNode))
	b.requireBlockedDrill(webNode, "Use the web interface of another node")
	b.click(cancelButton)

	b.openDrill(rows("nodes", "node3"))
	b.requireBlockedDrill("node3", "node3 has to be drained first")
	b.screenshot("fence-drill-blocked")
	b.click(action("Drain node3"))
	b.submit()
	b.closeTask("TASK OK")
}

func (c *bmcCluster) findTheSwap(b *browser) {
	b.openDrill(rows("nodes", "node3"))
	b.requireEnterIsHarmless("confirm", "node3")
	b.screenshot("fence-drill")
	b.submit()
	b.requireLogWithoutCommands(c.client(c.t, root))
	b.await(taskWindow.containing("TASK ERROR"))
	b.screenshot("fence-drill-failed")
	b.closeTask("is suspended")
	b.await(rows("nodes", "node3", "Online", "Suspended"))
	b.screenshot("fence-status-suspended")

	b.open("hago-health")
	b.await(rows("findings", "fence-suspended", `"Clear ipmi"`))
	b.screenshot("health-suspended")
	b.open("summary")
	b.await(notice("critical", "The fence device ipmi is suspended."))
	b.screenshot("summary-suspended")
}

// offerToUseAnOutlet adds an outlet whose agent fails, so that the drill ends before it switches anything.
func (c *bmcCluster) offerToUseAnOutlet(b *browser) {
	require.NoError(c.t, c.Node(webNode).Layer().Write("/usr/local/sbin/fence_test", c.source("crm/fenceagent/testdata/fence_test"), 0o755))
	added := c.client(c.t, root).post(fenceConfig+"/devices", "device=pdu", "agent=fence_test", "settings=ip=switch\nnode=node3\nplug=crash")
	require.Equal(c.t, http.StatusOK, added.Status, added.Message)
	b.openFencingTab("Status")
	b.openDrill(rows("nodes", "node3", "pdu"))
	require.Equal(c.t, "Begin drill", b.text(submitButton))
	b.choose("device", "pdu")
	b.await(css(".hago-warnings.hago-critical").containing("wired to another machine"))
	require.Equal(c.t, "Switch node3 off", b.text(submitButton))
	b.fill(field("confirm"), "node3")
	b.screenshot("fence-drill-switch-off")
	b.submit()
	b.await(taskWindow.containing("without a shutdown"))
	b.closeTask("nothing was switched")
}

func (c *bmcCluster) testDrillOfAnAdministrator(t *testing.T) {
	b := c.browser(t, admin)
	b.openFencingTab("Devices")
	b.await(notice("critical", "ipmi is suspended"))
	require.False(t, b.visible(action("Clear")))
	b.click(rows("devices", "node2", "Suspended"))
	require.True(t, b.isDisabled(button("Clear")))
	b.screenshot("fence-devices-suspended")
	b.requireFit()
	b.openDrill(rows("devices", "plug=crash"))
	b.requireBlockedDrill("node3", "only root@pam")
}

func (c *bmcCluster) clearAndProve(b *browser) {
	b.openFencingTab("Devices")
	b.await(action("Clear ipmi"))
	b.click(rows("devices", "node3", "Suspended"))
	b.click(button("Clear"))
	b.screenshot("fence-clear")
	b.submit()
	b.awaitGone(notice("critical", "suspended"))

	b.openDrill(rows("devices", "node3", "Not proven"))
	b.fill(field("confirm"), "node3")
	b.submit()
	b.requireLogWithoutCommands(c.client(c.t, root))
	b.closeTask("TASK OK")
	b.awaitGone(rows("devices", "node3", "Not proven"))
	require.Regexp(c.t, `\d{4}-\d\d-\d\d`, b.text(rows("devices", "node3")))
	b.await(rows("devices", "node2", "Not proven"))
}

func (c *bmcCluster) showAFailureOfAnotherNode(b *browser) {
	c.run("node2", "rm", "/usr/sbin/fence_ipmilan")
	c.run("node3", "systemctl", "stop", "node-sshd")
	b.click(button("Test"))
	b.await(notice("critical", "node1, node3:").containing("Asked from node2."))
	b.await(notice("warning", "Not checked from node3."))
	b.screenshot("fence-test-elsewhere")
	b.click(cancelButton)
	b.await(notedRows("devices", "node3", "Failing", "does not work from node2"))
	b.screenshot("fence-devices-failing")
}
