//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"
)

func TestPanelsMakeChanges(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1", "vm:101": "node2", "ct:200": "node2", "vm:102": "node3"})
	c.pin("vm:101", "node2")
	t.Run("risks", c.testRiskPanel)
	t.Run("policies", c.testPolicyPanel)
	t.Run("the policies of the manual", c.testPoliciesOfTheManual)
	t.Run("every panel", func(t *testing.T) { c.browser(t, admin).visitPanels("healthy") })
	t.Run("auditor", c.testPanelsOfAnAuditor)
	t.Run("groups", c.testGroups)
}

func (c *cluster) testRiskPanel(t *testing.T) {
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-health")
	warning := rows("findings", "Warning", "not-survived", "allow one more")
	b.await(notice("warning", "Partly protected."))
	b.await(property("Cannot be recovered").containing("vm:101 (vm101)"))
	b.screenshot("health")
	b.click(warning)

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

	c.run(webNode, "ha-manager", "risk", "accept", "node-offline", "node3", "--reason", "it has no finding")
	b.click(button("Reload"))
	b.openTab("Accepted risks")
	b.click(rows("risks", "node-offline", "node3", "it has no finding"))
	b.click(button("Withdraw"))
	b.submit()
	b.awaitText("No risk is accepted.")

	b.openTab("If a node fails")
	require.Regexp(t, `node3\s+Yes\s+\d+ s\s+vm:102 \(vm102\) to node1`, b.text(rows("losses", "vm:102")))
	require.Contains(t, b.text(rows("losses")+".slice(0, 1)"), "No", "a loss that is not survived comes first")
	b.click(button("Several nodes"))
	b.choose("fail", "node2")
	b.choose("fail", "node3")
	b.click(submitButton)
	b.await(notice("critical", "If node2 and node3 failed now, there would be no quorum"))
	b.click(cancelButton)

	b.doubleClick(rows("losses", "No node allowed", "vm:101 (vm101)"))
	b.await(notedRows("moves", "vm:101", "strict rule 'pin'"))
	b.await(rows("moves", "ct:200", "Started"))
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
	b.await(invalid("timeout"))
	b.await(disabled(submitButton))
	b.screenshot("policy-edit")
	b.fill(field("timeout"), "45")
	b.pointAt(submitButton)
	b.press(kb.Enter)
	b.awaitGone(dialog)
	b.requireInert(rows("policies", "shop", "In use", "ct:200 (ct200), vm:101 (vm101)", "Start after: vm:100", "45"))
	b.await(css(".x-grid-item").containing("shop").containing("for lack of a UUID")) // the warning of the command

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
	b.await(rows("policies", "shop", "Disabled", "ct:200 (ct200), vm:101", "45"))
	require.NotContains(t, stored(), "comment")

	b.doubleClick(rows("policies", "again"))
	b.choose("scope", "Selected guests")
	b.choose("resources", "vm:102")
	b.submit()
	b.await(rows("policies", "again", "vm:102"))

	// The route refuses what the form does not check.
	b.doubleClick(rows("policies", "again"))
	b.do(`Ext.ComponentQuery.query('field[name=tries]')[0].setMaxValue(9999)`)
	b.fill(field("tries"), "5000")
	b.click(submitButton)
	b.await(invalid("tries"))
	b.await(notice("critical", "Attempts: "))
	b.click(cancelButton)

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

// testPoliciesOfTheManual adds the policies of docs/tasks/policies.md that testPolicyPanel has left out.
func (c *cluster) testPoliciesOfTheManual(t *testing.T) {
	c.run(webNode, "sh", "-c", "echo pool:web::100,102:: >>/etc/pve/user.cfg; echo 'registered-tags: prod' >>/etc/pve/datacenter.cfg")
	b := c.browser(t, admin)
	b.waitFor(`PVEHAGo.resources('pool').length`)
	b.selectDatacenter()
	b.open("hago-policies")
	begin := func(kind, name, scope string) {
		b.click(button("Add"))
		b.click(button(kind))
		b.fill(field("policy"), name)
		b.choose("scope", scope)
	}

	begin("Start order", "everything", "All HA guests")
	b.submit()
	b.doubleClick(rows("policies", "everything", "In use"))
	b.click(field("enable"))
	b.submit()
	b.await(rows("policies", "everything", "Disabled"))

	begin("Health check", "tagged", "registered tag")
	b.choose("tag", "prod")
	b.fill(field("max-crashes"), "3")
	b.fill(field("move-after"), "30")
	b.await(css(".hago-caution").containing("can kill a guest"))
	b.screenshot("policy-health")
	b.submit()
	b.await(rows("policies", "tagged", "Tag prod", "Move after crashes: 3", "storage after (s): 30"))

	begin("Spread", "apart", "in a pool")
	b.choose("pool", "web")
	b.submit()
	b.await(rows("policies", "apart", "Spread", "Pool web", "2 guests"))
	b.screenshot("policies-all")
	b.click(rows("policies", "apart"))
	b.click(button("Remove"))
	b.submit()
	b.awaitGone(rows("policies", "apart"))
}

func (c *cluster) testGroups(t *testing.T) {
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-policies")
	b.openTab("Together")
	b.click(button("Add"))
	b.fill(field("rule"), "site")
	b.choose("resources", "vm:102")
	b.await(disabled(submitButton))
	b.choose("resources", "vm:100")
	b.screenshot("together-add")
	b.submit()
	require.Regexp(t, `1\. vm:102 \(vm102\)\s+2\. vm:100`, b.text(rows("groups", "site")))
	b.screenshot("together")

	other := c.browser(t, auditor)
	other.injectMarkup()
	other.selectDatacenter()
	other.open("hago-policies")
	other.click(tab("Together"))
	other.requireInert(rows("groups"))

	b.doubleClick(rows("groups", "site"))
	b.choose("state", "stopped")
	b.submit()
	c.eventually("the group has stopped", func() (bool, error) { return c.place("vm:100")+c.place("vm:102") == "", nil })

	b.openTab("Policies")
	b.click(rows("policies", "site-2", "Part of the group site"))
	b.click(button("Remove"))
	b.await(css(".hago-caution").containing("lose that order"))
	b.click(cancelButton)

	b.openTab("Together")
	b.click(button("Remove"))
	b.submit()
	b.awaitText("There are no groups.")
	require.NotContains(t, c.run(webNode, "ha-manager", "policy", "list"), "site-2")
}

func (c *cluster) testPanelsOfAnAuditor(t *testing.T) {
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
	b.click(button("More"))
	require.True(t, b.isDisabled(button("Start maintenance")))
	b.click(button("Preview a maintenance"))
	b.await(rows("moves", "vm:102"))
	require.False(t, b.visible(submitButton))
}
