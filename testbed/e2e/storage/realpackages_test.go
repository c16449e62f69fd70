//go:build e2e && real

package storage

import (
	"os"
	"slices"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	// repositoryName is the shared directory that is the only source of apt on the nodes.
	repositoryName = "repository"

	qemuPackage = "pve-qemu-kvm"

	// corosyncFile is a configuration file of its package, and every node of a cluster has changed it.
	corosyncFile = "/etc/corosync/corosync.conf"
)

// packages are those that testdata/publish can build.
var packages = []string{"corosync", "pve-cluster", "pve-ha-manager", "pve-ha-go", qemuPackage}

// installPackages installs the first versions of those packages that Debian lacks.
func (c *cluster) installPackages() {
	c.t.Helper()
	missing := packages[1:]
	for _, name := range missing {
		c.publish(name, "5.2-1")
	}
	for _, node := range names {
		c.run(node, "sh", "-c", "touch /boot/vmlinuz-$(uname -r)") // a node that lacks its running kernel needs a reboot
		c.aptGet(node, "update")
		c.aptGet(node, append([]string{"install"}, missing...)...)
		require.Contains(c.t, c.run(node, "pve-ha-switch", "status"), "files                go\n")
	}
}

// publish replaces a package in the repository.
func (c *cluster) publish(name, version string, fault ...string) {
	c.t.Helper()
	args := append([]string{c.Shared(repositoryName), name, version}, fault...)
	require.NoError(c.t, shell(`testdata/publish "$@"`, args...))
}

func (c *cluster) aptGet(node string, args ...string) string {
	c.t.Helper()
	return c.run(node, append([]string{"apt-get", "--yes"}, args...)...)
}

// installed returns the version of a package on a node, also if it is not configured.
func (c *cluster) installed(node, name string) string {
	c.t.Helper()
	return c.run(node, "dpkg-query", "--show", "--showformat=${Version}", name)
}

// nodesWith returns the nodes that have a version of a package.
func (c *cluster) nodesWith(name, version string) []string {
	c.t.Helper()
	return slices.DeleteFunc(slices.Clone(names), func(node string) bool { return c.installed(node, name) != version })
}

// latestUpgrade returns when dpkg last unpacked QEMU on a node.
func (c *cluster) latestUpgrade(node string) time.Time {
	c.t.Helper()
	list, err := os.Stat(c.Node(node).Disk("var/lib/dpkg/info/" + qemuPackage + ".list"))
	require.NoError(c.t, err)
	return list.ModTime()
}
