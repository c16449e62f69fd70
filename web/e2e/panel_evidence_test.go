//go:build e2e

package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

var (
	protectedNotice = notice("good", "Protected.")
	greenTicks      = component("hagoHealth") + `.flatMap(panel => [...panel.querySelectorAll('.fa-check-circle')])`
)

// TestPanelsShowMissingEvidence takes a cluster from "Protected" to other answers, and back with what the panels offer.
// node3 has no guest, so its LRM has no active watchdog.
func TestPanelsShowMissingEvidence(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1", "vm:101": "node1", "vm:102": "node2", "ct:200": "node2"})
	c.run(webNode, "ha-manager", "risk", "accept", "one-link", "--reason", "It is a test.")
	t.Run("healthy", c.testHealthyAnswer)
	t.Run("home cluster", c.testHomeCluster)
	t.Run("no multiplexer", c.testNodeWithoutMultiplexer)
	t.Run("unplanned boot", c.testAcknowledgedBoot)
	t.Run("Perl node", c.testUnexaminedNode)
}

// reloadUntil is for a change that the status does not show, which the panel would notice only after a minute.
func (c *cluster) reloadUntil(b *browser, e element) {
	b.t.Helper()
	require.NoError(b.t, c.Eventually(func() (bool, error) {
		if b.visible(e) {
			return true, nil
		}
		eval[bool](b, `Ext.ComponentQuery.query('hagoPage')[0].reload().then(() => true)`)
		return false, nil
	}), e)
}

func (c *cluster) openHealth(t *testing.T, answer element) *browser {
	t.Helper()
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-health")
	c.reloadUntil(b, answer)
	return b
}

func (b *browser) accept(label, screenshot string) {
	b.t.Helper()
	b.click(css(".hago-notice .hago-action").containing(label))
	b.fill(field("reason"), "I have checked that.")
	b.screenshot(screenshot)
	b.submit()
}

// withLine adds a line to the configuration of a guest until the test ends.
func (c *cluster) withLine(t *testing.T, guest, line string) (remove func()) {
	t.Helper()
	files, path := c.Node(webNode).Files(), bed.GuestConfig(c.place(guest), guest)
	config, err := files.Read(path)
	require.NoError(t, err)
	require.NoError(t, files.Write(path, []byte(string(config)+line+"\n")))
	remove = func() { require.NoError(t, files.Write(path, config)) }
	t.Cleanup(remove)
	return remove
}

func (c *cluster) testHealthyAnswer(t *testing.T) {
	b := c.openHealth(t, protectedNotice)
	b.await(tab("If a node fails") + `.filter(tab => tab.querySelector('.fa-check-circle'))`)
	b.screenshot("evidence-healthy")
}

func (c *cluster) testHomeCluster(t *testing.T) {
	c.withLine(t, "ct:200", "dev0: /dev/net/tun")
	c.withLine(t, "vm:100", "usb0: host=1a86:7523")
	c.withLine(t, "vm:101", "args: -device ivshmem-plain")
	ejectImage := c.withLine(t, "vm:102", "ide2: local:iso/debian.iso,media=cdrom")
	b := c.openHealth(t, property("Not examined").containing("vm:100").containing("vm:101"))
	b.screenshot("evidence-home")
	ejectImage()

	c.reloadUntil(b, notice("warning", "Protection unknown.").containing("vm:101 (vm101) could not be checked"))
	require.NotContains(t, b.text(property("Not examined")), "ct:200", "every node has a tun device")
	b.openTab("If a node fails")
	b.await(rows("losses", "node1", "Unknown"))
	require.False(t, b.visible(greenTicks))
	b.screenshot("evidence-home-losses")

	b.accept("Accept risk", "evidence-accept-guest")
	b.await(property("Not examined").containing("Accepted: vm:100"))
	b.await(notice("warning", "Protection unknown."))
	require.NotContains(t, c.run(webNode, "ha-manager", "risk", "list"), "vm:101")

	b.selectGuest("vm:101")
	b.open("hago-guest")
	b.await(property("Not examined").containing("vm:101"))
	require.NotContains(t, b.text(property("Not examined")), "vm:100")
	b.screenshot("evidence-guest")
	b.accept("Accept risk", "evidence-accept-in-guest-tab")
	b.await(property("Not examined").containing("Accepted: vm:101"))

	b.selectDatacenter()
	b.open("hago-health")
	b.await(protectedNotice)
	b.screenshot("evidence-home-accepted")

	b.openTab("Accepted risks")
	b.click(rows("risks", "start-unknown", "vm:100 (vm100), doubt"))
	b.click(button("Withdraw"))
	b.submit()
	b.await(notice("warning", "Protection unknown.").containing("vm:100"))
}

func (c *cluster) testNodeWithoutMultiplexer(t *testing.T) {
	c.startWebOn("node3")
	c.run("node3", "sh", "-ec", `systemctl stop pve-ha-lrm pve-ha-crm; systemctl mask --runtime --now watchdog-mux
		systemctl start pve-ha-lrm pve-ha-crm`)
	b := c.openHealth(t, rows("findings", "daemon-down", "watchdog-mux", "node3"))
	b.await(component("hagoProtection").containing("Partly protected.").containing("Next step:").containing("node3"))
	require.False(t, b.visible(greenTicks))
	b.screenshot("evidence-no-multiplexer")
	b.selectResource("node/node3")
	b.open("hago-node")
	b.await(property("Cluster").containing("Partly protected"))
	b.screenshot("evidence-no-multiplexer-node")

	c.run("node3", "sh", "-ec", "systemctl unmask --runtime watchdog-mux; systemctl start watchdog-mux")
	c.reloadUntil(b, property("Cluster").containing("Protected"))
}

func (c *cluster) testAcknowledgedBoot(t *testing.T) {
	boot := rows("findings", "Warning", "unplanned-boot", "node3")
	c.Node("node3").PowerCut()
	require.NoError(t, c.Boot("node3"))
	b := c.openHealth(t, boot)
	b.click(css(".x-grid-row .hago-action").containing("Acknowledge"))
	b.fill(field("reason"), "The power had failed.")
	b.screenshot("evidence-acknowledge")
	b.submit()
	require.Contains(t, c.run(webNode, "ha-manager", "risk", "list"), "node3/", "only this boot is accepted")
	b.await(rows("findings", "unplanned-boot", "Accepted: The power had failed."))
}

func (c *cluster) testUnexaminedNode(t *testing.T) {
	c.switchToPerl("node3")
	b := c.openHealth(t, notice("warning", "Protection unknown.").containing("Perl stack on node3"))
	require.False(t, b.visible(greenTicks))
	b.screenshot("evidence-perl")
	b.accept("Accept risk", "evidence-accept-node")
	b.await(protectedNotice)
	b.await(property("Not examined").containing("Accepted").containing("node3"))
}
