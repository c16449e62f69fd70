//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPanelsMakeChanges(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1", "vm:101": "node2", "ct:200": "node2", "vm:102": "node3"})
	c.pin("vm:101", "node2")
	t.Run("risks", c.testRiskPanel)
	t.Run("policies", c.testPolicyPanel)
	t.Run("policies for a pool", c.testPoliciesForAPool)
	t.Run("maintenance", c.testMaintenancePanel)
	t.Run("auditor", c.testPanelsOfAnAuditor)
}

func (c *cluster) testRiskPanel(t *testing.T) {
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-health")
	require.Regexp(t, `node3\s+Yes\s+\d+ s\s+vm:102 to node1`, b.text(rows("losses", "vm:102")))
	warning := rows("findings", "Warning", "not-survived", "allow one more")
	b.click(warning)
	b.screenshot("health")

	b.click(button("Accept risk"))
	require.True(t, b.isDisabled(submitButton), "a reason is required")
	b.fill(field("reason"), "--dongle "+injected)
	b.screenshot("accept-risk")
	b.submit()
	accepted := rows("findings", "Accepted: --dongle")
	b.requireInert(accepted)
	require.Contains(t, c.run(webNode, "ha-manager", "risk", "list", "--json"), "--dongle")

	b.click(accepted)
	b.click(button("Withdraw"))
	b.requireInert(dialog)
	b.submit()
	b.await(warning)

	b.doubleClick(rows("losses", "No", "vm:101: cannot be recovered"))
	b.await(rows("moves", "vm:101", "strict rule 'pin'"))
	b.await(rows("moves", "ct:200", "started"))
	b.screenshot("loss")
}

func (c *cluster) testPolicyPanel(t *testing.T) {
	stored := func() string { return c.run(webNode, "ha-manager", "policy", "list", "--output-format", "json") }
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-policies")
	b.awaitText("There are no policies.")

	b.click(button("Add"))
	b.click(button("Start order"))
	b.fill(field("policy"), "shop")
	b.click(field("resources"))
	for _, name := range []string{"vm101", "ct200"} {
		b.press(name)
		b.awaitGone(css(".x-boundlist-item").containing("vm:102"))
		b.click(css(".x-boundlist-item").containing(name))
	}
	b.click(css(".x-window-header-title"))
	b.choose("after", "vm:100")
	b.fill(field("comment"), "--all "+injected)
	b.fill(field("timeout"), "99999")
	b.click(submitButton)
	b.await(notice("critical", "timeout"))
	b.screenshot("policy-edit")
	b.fill(field("timeout"), "45")
	b.submit()
	b.requireInert(rows("policies", "shop", "In use", "ct:200, vm:101", "Start after: vm:100", "45"))
	b.await(rows("policies", "shop", "for lack of a UUID")) // the warning of the command

	for name, kind := range map[string]string{"alive": "Health check", "again": "Retry"} {
		b.click(button("Add"))
		b.click(button(kind))
		b.fill(field("policy"), name)
		b.choose("scope", "All HA guests")
		b.submit()
		b.await(rows("policies", name, kind, "All HA guests"))
	}
	for _, first := range []string{"again", "shop"} {
		b.click(component("hagoGrid gridcolumn[text=Name]"))
		b.waitFor(fmt.Sprintf("%s[0].innerText.includes(%q)", rows("policies"), first))
	}
	b.screenshot("policies")

	b.doubleClick(rows("policies", "shop"))
	require.Equal(t, "--all "+injected, b.text(field("comment")))
	b.fill(field("comment"), "")
	b.click(field("enable"))
	b.submit()
	b.await(rows("policies", "shop", "Disabled", "ct:200, vm:101", "45"))
	require.NotContains(t, stored(), "comment")

	b.doubleClick(rows("policies", "again"))
	b.choose("scope", "Selected guests")
	b.choose("resources", "vm:102")
	b.submit()
	b.await(rows("policies", "again", "vm:102"))

	// An edit must not overwrite what somebody else has changed since the list was loaded.
	b.doubleClick(rows("policies", "again"))
	b.fill(field("tries"), "5")
	c.run(webNode, "ha-manager", "policy", "set", "again", "--tries", "7")
	b.click(submitButton)
	b.await(notice("critical", "modified configuration"))
	b.click(cancelButton)
	require.Contains(t, stored(), `"tries":7`)

	b.click(rows("policies", "shop"))
	b.click(button("Remove"))
	b.submit()
	b.awaitGone(rows("policies", "shop"))
	require.NotContains(t, stored(), "shop")
}

func (c *cluster) testPoliciesForAPool(t *testing.T) {
	c.run(webNode, "sh", "-c", "echo pool:web::100,102:: >>/etc/pve/user.cfg")
	c.run(webNode, "ha-manager", "policy", "add", "spread", "apart", "--pool", "web")
	c.run(webNode, "ha-manager", "policy", "add", "retry", "pooled", "--pool", "web")
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-policies")
	b.await(rows("policies", "apart", "spread", "Pool web", "2 guests"))

	b.doubleClick(rows("policies", "pooled"))
	b.fill(field("tries"), "4")
	b.submit()
	b.await(rows("policies", "pooled", "Pool web", "Attempts: 4"))

	b.click(rows("policies", "apart"))
	b.click(button("Remove"))
	b.submit()
	b.awaitGone(rows("policies", "apart"))
}

func (c *cluster) testMaintenancePanel(t *testing.T) {
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-maintenance")
	b.click(rows("nodes", "node2", "Online", "2 active"))
	b.click(button("Start maintenance"))
	b.await(rows("moves", "vm:101", "strict rule 'pin'"))
	b.await(rows("moves", "ct:200", "node1"))
	b.screenshot("maintenance-preview")
	require.Equal(t, "node2", c.place("ct:200"), "the preview moves nothing")

	b.click(button("Start maintenance anyway"))
	b.await(css(".x-window").containing("node node2 is in maintenance"))
	b.screenshot("maintenance-task")
	b.click(css(".x-window .x-tool-close"))
	b.await(rows("nodes", "node2", "1 moved, 1 left"))
	b.await(rows("guests", "ct:200", "node1", "returns to node2"))
	b.await(rows("guests", "vm:101", "Not moved yet"))
	b.screenshot("maintenance")
	b.doubleClick(rows("guests", "vm:101"))
	b.await(rows("nodes", "node3", "Not allowed", "'pin'"))
	b.screenshot("maintenance-guest")
	b.click(css(".x-window .x-tool-close"))

	c.run(webNode, "ha-manager", "rules", "remove", "pin")
	b.await(rows("nodes", "node2", "In maintenance", "2 moved, 0 left"))

	b.click(button("End maintenance")) // the node has stayed selected through the updates
	b.submit()
	c.awaitPlace("ct:200", "node2")
	b.awaitText("No guest is affected by maintenance.")
}

func (c *cluster) testPanelsOfAnAuditor(t *testing.T) {
	c.pin("vm:100", "node1")
	c.run(webNode, "ha-manager", "policy", "add", "retry", "audited", "--resources", "100")
	b := c.browser(t, auditor)
	b.selectDatacenter()

	b.open("hago-health")
	b.click(rows("findings", "Warning", "not-survived"))
	require.True(t, b.isDisabled(button("Accept risk")))

	b.open("hago-policies")
	b.doubleClick(rows("policies"))
	require.False(t, b.visible(dialog))
	for _, text := range []string{"Add", "Edit", "Remove"} {
		require.True(t, b.isDisabled(button(text)), text)
	}

	b.open("hago-maintenance")
	b.click(rows("nodes", "node3"))
	require.True(t, b.isDisabled(button("Start maintenance")))
	b.click(button("Preview"))
	b.await(rows("moves", "vm:102"))
	require.False(t, b.visible(submitButton))
}
