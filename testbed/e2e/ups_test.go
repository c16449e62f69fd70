//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// The values of ups.status.
const (
	onMains    = "OL"
	onBattery  = "OB"
	batteryLow = "OB LB"
)

// outsideUnit stands for pve-guests.service of pve-manager, which stops the guests outside HA before the LRM stops.
const outsideUnit = `[Unit]
After=pve-ha-lrm.service pve-ha-crm.service
[Service]
RemainAfterExit=yes
ExecStart=touch ` + outsideRuns + `
ExecStop=sh -c 'sleep %d; rm ` + outsideRuns + `'
TimeoutStopSec=infinity
[Install]
WantedBy=multi-user.target
`

const outsideRuns = "/var/lib/guest-outside-ha"

// nutLines returns the indented blocks below a heading of the manual, with the names of our nodes.
func nutLines(t *testing.T, heading string) (blocks []string) {
	t.Helper()
	manual, err := os.ReadFile("../../docs/tasks/ups.md")
	require.NoError(t, err)
	_, section, found := strings.Cut(string(manual), "# "+heading+"\n")
	require.True(t, found, heading)
	section, _, _ = strings.Cut(section, "\n#")
	section = strings.ReplaceAll(section, "node1 node2 node3", strings.Join(names, " "))
	for _, block := range regexp.MustCompile(`(?m)(^    .*\n)+`).FindAllString(section, -1) {
		blocks = append(blocks, strings.ReplaceAll("\n"+block, "\n    ", "\n")[1:])
	}
	return blocks
}

// installNUT gives a node Debian's NUT with a script of the manual, and a guest outside HA that takes so many
// seconds to stop. The node is fed by the UPS of the primary, which may be itself.
func (c *cluster) installNUT(t *testing.T, node, primary, script string, seconds int) {
	t.Helper()
	n := c.Node(node)
	ctx, cancel := context.WithTimeout(t.Context(), lab.Patience())
	defer cancel()
	_, err := n.RunContext(ctx, "sh", "-c", "dpkg --force-unsafe-io -i /opt/nut/*.deb")
	require.NoError(t, err)
	mode, role := "netclient", "secondary"
	if node == primary {
		mode, role = "netserver", "primary"
		c.setUPS(node, onMains)
		require.NoError(t, os.WriteFile(n.Disk("etc/nut/ups.conf"), []byte("[ups]\ndriver = dummy-ups\nport = ups.seq\n"), 0o640))
	}
	debian, err := os.ReadFile(n.Disk("etc/nut/upsmon.conf"))
	require.NoError(t, err)
	for name, text := range map[string]string{
		"etc/nut/nut.conf":    "MODE=" + mode + "\n",
		"etc/nut/upsd.conf":   "LISTEN " + n.Address() + "\n",
		"etc/nut/upsd.users":  "[primary]\npassword = test\nupsmon primary\n[secondary]\npassword = test\nupsmon secondary\n",
		"etc/nut/upsmon.conf": fmt.Sprintf("%s\nMONITOR ups@%s 1 %s test %[3]s\n%s", debian, primary, role, nutLines(t, "Shut down by a UPS")[0]),

		"usr/local/sbin/ups-shutdown":           script,
		"etc/systemd/system/pve-guests.service": fmt.Sprintf(outsideUnit, seconds),
	} {
		require.NoError(t, os.WriteFile(n.Disk(name), []byte(text), 0o755))
	}
	c.run(node, "systemctl", "enable", "--now", "pve-guests")
	if node == primary {
		c.run(node, "sh", "-c", "systemctl reset-failed; systemctl restart nut-driver-enumerator nut-server")
	}
	c.run(node, "sh", "-c", "systemctl reset-failed; systemctl restart nut-monitor")
	c.awaitMains(node, primary)
}

// awaitMains waits until a node monitors its UPS, and that has power.
func (c *cluster) awaitMains(node, primary string) {
	c.t.Helper()
	c.eventually(node+" monitors its UPS", func() (bool, error) {
		out, err := c.Node(node).Run("sh", "-c", "sleep 1; upsc -c ups@$0 && upsc ups@$0 ups.status", primary)
		return strings.Contains(out, c.Node(node).Address()+"\n") && strings.HasSuffix(out, "\n"+onMains+"\n"), err
	})
}

func (c *cluster) setUPS(primary, status string) {
	c.t.Helper()
	require.NoError(c.t, os.WriteFile(c.Node(primary).Disk("etc/nut/ups.seq"), []byte("ups.status: "+status+"\nTIMER 1\n"), 0o644))
}

// switchOff does what the dummy cannot: it cuts the power of the nodes that a UPS feeds. Debian's nutshutdown orders
// that at the end of the primary's shutdown if upsmon has left its flag, and this UPS has no delay.
func (c *cluster) switchOff(primary string, fed ...string) {
	c.t.Helper()
	require.NoError(c.t, c.Node(primary).WaitOff(lab.Patience()))
	for _, node := range fed {
		c.Node(node).PowerCut()
	}
	require.FileExists(c.t, c.Node(primary).Disk("etc/killpower"))
	notes, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	for _, node := range fed {
		running := map[string]bool{}
		for _, note := range slices.DeleteFunc(slices.Clone(notes), func(n bed.Note) bool { return n.Node != node }) {
			switch note.What {
			case "started":
				running[note.Guest] = true
			case "stopped":
				delete(running, note.Guest)
			}
		}
		require.Empty(c.t, running, "guests ran on %s when its power went", node)
		require.NoFileExists(c.t, c.Node(node).Disk(outsideRuns), "a guest outside HA ran when the power went")
		require.Zero(c.t, c.Node(node).WatchdogFired(), node)
	}
	c.setUPS(primary, onMains)
}

// newOrdered boots a cluster with a guest on each node, which have a start order.
func newOrdered(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t, map[string]string{frontEnd: "n1", shop: "n2", database: "n3"})
	c.setStartup(database, "order=1")
	c.setStartup(shop, "order=2")
	return c
}

// returnsWithThePower checks that the guests were stopped in their order, and start with the power.
func (c *cluster) returnsWithThePower() {
	c.t.Helper()
	stopped, _ := c.lastNotes("stopped")
	require.Equal(c.t, []string{frontEnd, shop, database}, stopped)
	require.NoError(c.t, c.PowerOn())
	c.settle()
}

func TestSharedUPS(t *testing.T) {
	t.Parallel()
	c := newOrdered(t)
	scripts := nutLines(t, "One UPS for all nodes")
	require.Len(t, scripts, 2)
	c.installNUT(t, "n1", "n1", scripts[1], 0)
	c.installNUT(t, "n2", "n1", scripts[0], 0)
	c.installNUT(t, "n3", "n1", scripts[0], 45) // longer than any fixed wait of the primary

	c.setUPS("n1", batteryLow)
	c.switchOff("n1", names...)
	c.returnsWithThePower()
}

func TestUPSPerNode(t *testing.T) {
	t.Parallel()
	c := newOrdered(t)
	c.connectSSH()
	for _, node := range names {
		c.installNUT(t, node, node, nutLines(t, "One UPS for each node")[0], 0)
	}

	// One battery is low: its guest continues elsewhere, and the others are left alone.
	c.setUPS("n3", batteryLow)
	c.switchOff("n3", "n3")
	c.settle()
	stopped, _ := c.lastNotes("stopped")
	require.Equal(t, []string{database}, stopped)
	require.NoError(t, c.Boot("n3"))
	c.awaitMains("n3", "n3")
	c.settle()

	// Only one node has mains, and only one battery is low: all go down, so that all boot.
	c.setUPS("n2", onBattery)
	c.eventually("n2 is on battery", func() (bool, error) {
		out, err := c.Node("n1").Run("upsc", "ups@n2", "ups.status")
		return strings.HasSuffix(out, onBattery+"\n"), err
	})
	c.setUPS("n1", batteryLow)
	for _, node := range names {
		c.switchOff(node, node)
	}
	c.returnsWithThePower()
}
