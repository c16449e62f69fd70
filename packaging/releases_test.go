//go:build deb

package packaging

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Our daemons also run on a node with Proxmox VE 8, which is then upgraded to release 9
// while they are installed. Nothing is left after the package is removed.
func TestProxmoxVE8(t *testing.T) {
	t.Parallel()
	const n = "n1"
	c := newClusterWith(t, perlOf8, "8.4.14", []string{n, "n2"}, map[string]string{"vm:100": n, "ct:200": "n2"})
	before := c.everything(n)
	// This simulates that API modules were upgraded in the same call. The trigger must
	// be configured too.
	c.run(n, "dpkg-trigger", "--by-package=dpkg", "pve-api-updates")
	out := c.run(n, "dpkg", "-i", nativeFile(firstNative))
	require.Contains(t, out, "ok    package      pve-ha-manager "+perlOf8+"\n")
	c.settle()
	require.Contains(t, c.run(n, "pve-ha-switch", "status"), "files                go\n")
	c.run(n, "dpkg", "-P", "pve-ha-go")
	c.settle()
	require.Equal(t, before, c.everything(n))

	c.run(n, "dpkg", "-i", nativeFile(firstNative))
	c.settle()
	// This release has groups and no rules.
	c.run(n, "ha-manager", "groupadd", "home", "--nodes", n)
	c.run(n, "ha-manager", "set", "vm:100", "--group", "home")
	require.Contains(t, c.run(n, "ha-manager", "explain", "vm:100"), "it has the highest priority of the nodes that rules and node states allow\n")

	require.NotContains(t, c.run(n, "dpkg", "-i", perlFile(firstPerl)), "is newer than")
	c.settle()
	require.Contains(t, c.run(n, "pve-ha-switch", "status"), "files                go\n")
	c.run(n, "pve-ha-switch", "perl")
	c.settle()
	require.Contains(t, c.run(n, "sh", "/usr/sbin/ha-manager"), firstPerl)
	c.judge()
}

// If the Perl package has new modules, the node keeps the Perl stack until the
// administrator forces the switch. If pve-ha-go is already running, an upgrade to such a
// release causes a warning.
func TestPerlPackageOfTomorrow(t *testing.T) {
	t.Parallel()
	const newerPerl = "pve-ha-manager " + perlOfTomorrow + " is newer than " + firstPerl + ", which this package was compared with"
	c, n := oneNode(t)
	c.run(n, "dpkg", "-i", perlFile(perlOfTomorrow))
	c.settle()
	out := c.run(n, "dpkg", "-i", nativeFile(firstNative))
	require.Contains(t, out, "no    package      "+newerPerl+", and this package may lack the features of its new files: "+ruleOfTomorrow)
	require.Contains(t, out, "pve-ha-go: the HA stack of this node stays as it is.")
	_, err := c.Node(n).Run("pve-ha-switch", "check")
	require.Error(t, err)
	_, err = c.Node(n).Run("pve-ha-switch", "go")
	require.Error(t, err)
	require.Contains(t, c.run(n, "pve-ha-switch", "status"), "files                perl\n")

	c.run(n, "pve-ha-switch", "check", "--force")
	c.run(n, "pve-ha-switch", "go", "--force")
	c.settle()
	require.Contains(t, c.run(n, "pve-ha-switch", "status"), "package              "+newerPerl+", and has new files: "+ruleOfTomorrow+"\n")
	require.NotContains(t, c.run(n, "dpkg", "-i", perlFile(firstPerl)), "is newer than")
	c.settle()
	require.Contains(t, c.run(n, "dpkg", "-i", perlFile(perlOfTomorrow)), "pve-ha-go: "+newerPerl)
	c.settle()
	c.run(n, "dpkg", "-i", nativeFile(secondNative))
	c.settle()
	require.Contains(t, c.run(n, "pve-ha-switch", "status"), "files                go\n", "an upgrade keeps the choice")
	c.run(n, "dpkg", "-P", "pve-ha-go")
	c.settle()
	c.judge()
}
