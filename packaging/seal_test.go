//go:build deb

package packaging

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// corosyncUnit is ordered like corosync on Proxmox VE, where the HA units name it, and stores a new ring ID when it starts and when it stops.
const corosyncUnit = `[Unit]
Requires=network-online.target
After=network-online.target pve-cluster.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'head -c 8 /dev/urandom >/var/lib/corosync/ringid_1'
ExecStop=/bin/sh -c 'sleep 1; head -c 8 /dev/urandom >/var/lib/corosync/ringid_1'
`

// The seal is intact only if it was made after corosync had stopped, and is opened before corosync starts.
func TestSealSurroundsCorosync(t *testing.T) {
	t.Parallel()
	const n = "n1"
	c := newCluster(t, []string{n, "n2", "n3"}, map[string]string{"vm:100": "n2"})
	require.NoError(t, c.Node(n).Layer().Unit("corosync", corosyncUnit))
	c.run(n, "systemctl", "start", "corosync")
	c.run("n3", "dpkg", "-i", nativeFile(firstNative)) // Perl nodes are not recorded
	c.run(n, "dpkg", "-i", nativeFile(firstNative))
	c.settle()
	invocation := c.sealProperty(n, "InvocationID")
	c.run(n, "dpkg", "-i", nativeFile(secondNative))
	c.settle()
	require.Equal(t, invocation, c.sealProperty(n, "InvocationID"), "the upgrade has restarted the unit")

	c.run(n, "cp", "/usr/lib/standin", "/usr/libexec/pveha/watchdog-mux") // a container has no watchdog device
	c.awaitContacts(n)
	c.powerCycle(n)
	require.Contains(t, c.run(n, "journalctl", "-b", "-t", "pve-ha-seal"), "the seal is intact")
	require.NotContains(t, c.run(n, "journalctl", "-b"), "ordering cycle")

	c.run(n, "pve-ha-switch", "perl")
	c.powerCycle(n)
	require.Equal(t, "inactive\n", c.sealProperty(n, "ActiveState"))
	c.run(n, "pve-ha-switch", "go")
	require.Contains(t, c.run(n, "journalctl", "-b", "-t", "pve-ha-seal"), "no intact seal", "corosync has run without the unit")
	c.settle()

	c.run(n, "dpkg", "-P", "pve-ha-go")
	require.Equal(t, "inactive\n", c.sealProperty(n, "ActiveState"))
	c.judge()
}

// Neither a command that fails nor one that hangs keeps corosync or the daemons from starting.
func TestBrokenSealStopsNoBoot(t *testing.T) {
	t.Parallel()
	const n = "n1"
	c := newCluster(t, []string{n, "n2", "n3"}, map[string]string{"vm:100": "n2"})
	disk := c.Node(n).Layer()
	require.NoError(t, disk.Unit("corosync", corosyncUnit))
	c.run(n, "dpkg", "-i", nativeFile(firstNative))
	c.run(n, "cp", "/usr/lib/standin", "/usr/libexec/pveha/watchdog-mux")
	for _, test := range []struct{ dropIn, result string }{
		{"InaccessiblePaths=/usr/libexec/pveha", "success\n"},
		{"ExecStart=/bin/sleep infinity", "timeout\n"},
	} {
		require.NoError(t, disk.Write("etc/systemd/system/pve-ha-seal.service.d/broken.conf", "[Service]\n"+test.dropIn+"\n", 0o644))
		c.powerCycle(n)
		require.Equal(t, test.result, c.sealProperty(n, "Result"))
		require.Equal(t, "active\nactive\nactive\n", c.run(n, "systemctl", "is-active", "corosync", "pve-ha-crm", "pve-ha-lrm"))
	}
	c.judge()
}

// An upgrade starts the unit without a reboot, and a downgrade leaves nothing that fails.
func TestSealBesideAReleaseWithoutIt(t *testing.T) {
	deb := buildRelease(t, os.Getenv(unsealedReleaseVariable))
	t.Parallel()
	c, n := oneNode(t)
	require.NoError(t, os.WriteFile(c.Node(n).Disk("/root/last.deb"), deb, 0o600))
	c.run(n, "dpkg", "-i", "/root/last.deb")
	c.settle()
	require.Equal(t, "not-found\n", c.sealProperty(n, "LoadState"), "this test needs a release without the unit, such as 0.20.0")
	c.run(n, "dpkg", "-i", nativeFile(secondNative))
	c.settle()
	require.Equal(t, "active\n", c.sealProperty(n, "ActiveState"))

	c.run(n, "dpkg", "-i", "/root/last.deb")
	c.settle()
	c.run(n, "systemctl", "stop", "pve-ha-seal") // as the next shutdown does
	require.Equal(t, "inactive\n", c.sealProperty(n, "ActiveState"))
	require.NotContains(t, c.run(n, "journalctl", "-b", "-t", "pve-ha-seal"), "ERROR")
	c.judge()
}

// awaitContacts restarts the LRM until it leaves a record. Its status shows no contacts with online nodes.
func (c *cluster) awaitContacts(node string) {
	c.t.Helper()
	c.eventually("a record of contacts", func() (bool, error) {
		c.activeMaster()
		c.run(node, "systemctl", "stop", "pve-ha-lrm")
		_, err := os.Stat(c.Node(node).Disk("/var/lib/pve-ha/contacts.json"))
		c.run(node, "systemctl", "start", "pve-ha-lrm")
		return true, err
	})
	c.activeMaster()
}

func (c *cluster) sealProperty(node, name string) string {
	c.t.Helper()
	return c.run(node, "systemctl", "show", "--value", "-p", name, "pve-ha-seal")
}

// powerCycle shuts a node down, boots it, and waits until it has rejoined.
func (c *cluster) powerCycle(node string) {
	c.t.Helper()
	c.run(node, "systemd-run", "--on-active=2", "--timer-property=AccuracySec=10ms", "systemctl", "poweroff")
	require.NoError(c.t, c.Node(node).WaitOff(lab.Patience()))
	require.NoError(c.t, c.Boot(node))
	c.eventually("quorum on "+node, func() (bool, error) { return c.Node(node).Files().Quorate(), nil })
	c.settle()
	c.activeMaster()
}
