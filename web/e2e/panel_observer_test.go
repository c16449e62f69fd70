//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestPanelsWithTheObserver(t *testing.T) {
	t.Parallel()
	c := newObservedCluster(t, map[string]string{"vm:100": "node1", "vm:101": "node2"})
	c.pin("vm:100", "node1")
	b := c.browser(t, admin)
	b.selectDatacenter()

	require.Empty(t, eval[string](b, configPanelJS+`.selectById('hago-policies')`))
	b.open("ha-fencing")
	b.awaitText("Use watchdog based fencing.")
	b.open("hago-health")
	b.click(rows("findings", "Warning", "not-survived"))
	require.True(t, b.isDisabled(button("Accept risk")), "the observer is read-only")
	b.openTab("If a node fails")
	b.await(rows("losses", "vm:101 (vm101) to node3"))
	b.open("hago-observer")
	b.awaitText("No recovery and no differing decision has been observed.")

	c.Node("node2").PowerCut()
	c.awaitStatus("node2 is to be fenced", func(s *ha.ManagerStatus) bool { return s.NodeStatus["node2"] == ha.NodeFence })
	c.awaitPlace("vm:101", "node3")
	c.eventually("the observer reports the recovery", func() (bool, error) {
		report, _ := c.Node(webNode).Run(observerProgram, "report") // its exit status is a verdict
		return strings.Contains(report, "vm:101: recovered"), nil
	})
	b.click(button("Reload"))
	require.Regexp(t, `Started \d+ s after node2 left\s+After about \d+`, b.text(rows("comparison", "vm:101")))
	require.Regexp(t, `[1-9]\d* the same.* 0 unexplained`, b.text(css(".hago-properties")))
	b.screenshot("observer")

	b.selectGuest("vm:101")
	b.open("hago-guest")
	b.awaitText("started on node3")
	b.await(rows("events", "recovered from node2 to node3", "Recovery (probably)"))

	b.injectMarkup()
	b.selectDatacenter()
	b.open("hago-observer")
	b.requireInert(rows("comparison"))

	t.Run("a policy is not in use under the Perl stack", func(t *testing.T) {
		c.installProgram(webNode, haManager) // as after "pve-ha-switch perl"
		c.run(webNode, haManager, "policy", "add", "retry", "again", "--all")
		b := c.browser(t, admin)
		b.selectDatacenter()
		b.open("hago-policies")
		b.await(rows("policies", "again", "Not applied"))
		b.selectResource("node/" + webNode)
		b.open("hago-node")
		b.await(property("HA stack").containing("Perl"))
	})
}
