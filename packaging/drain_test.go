//go:build deb

package packaging

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The packages of the driver's own node are upgraded while that is in maintenance, as in "cluster reboot --upgrade". The
// driver is alive for all that time, because it waits for apt.
func TestUpgradeLeavesTheDriverAlone(t *testing.T) {
	t.Parallel()
	c := newNestedCluster(t)
	for _, n := range nestedNodes {
		c.run(n, "dpkg", "-i", nativeFile(firstNative))
		c.settle()
	}
	const n = "node1"
	processOf := func(unit string) string { return c.run(n, "systemctl", "show", "-p", "MainPID", "--value", unit) }
	c.run(n, "ha-manager", "node", "drain", n, "--detach")
	c.shell(n, `until grep -q '"phase": "drain"' /etc/pve/ha/go-drain; do sleep 0.1; done`)
	driver, lrm := processOf("pve-ha-drain"), processOf("pve-ha-lrm")
	require.NotEqual(t, "0\n", driver)

	const (
		before = "until ha-manager cluster reboot --status | grep -q 'dpkg or apt'; do sleep 1; done; ha-manager status"
		after  = "systemctl show -p MainPID pve-ha-drain"
	)
	out := c.run(n, "apt-get", "install", "--yes", "-o", "DPkg::Pre-Invoke::="+before, "-o", "DPkg::Post-Invoke::="+after,
		nativeFile(secondNative), perlFile(secondPerl))
	require.Contains(t, out, "lrm node1 (maintenance mode")
	require.NotContains(t, out, "stays as it is")
	require.Contains(t, out, "MainPID="+driver)
	require.NotEqual(t, lrm, processOf("pve-ha-lrm"))

	c.run(n, "ha-manager", "node", "drain", n)
	c.run(n, "ha-manager", "node", "return", n)
	require.Zero(t, c.Node(n).WatchdogFired())
	c.judge()
}
