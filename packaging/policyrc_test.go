//go:build deb

package packaging

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

const policyProgram = "/usr/sbin/policy-rc.d"

// forbidServiceActions installs the policy that debootstrap and Debian's container images use.
func (c *cluster) forbidServiceActions(node string) {
	c.t.Helper()
	require.NoError(c.t, os.WriteFile(c.Node(node).Disk(policyProgram), []byte("#!/bin/sh\nexit 101\n"), 0o755))
}

func TestObserverPackageObeysPolicyRC(t *testing.T) {
	t.Parallel()
	c := plainDebian(t)
	c.forbidServiceActions("n1")
	c.run("n1", "dpkg", "-i", observerFile())
	require.Equal(t, "0", c.observerPID("n1"))
	c.run("n1", "systemctl", "is-enabled", observerUnit)

	c.run("n1", "systemctl", "start", observerUnit)
	pid := c.observerPID("n1")
	c.run("n1", "dpkg", "-i", observerFile())
	require.Equal(t, pid, c.observerPID("n1"))

	c.run("n1", "rm", policyProgram)
	c.run("n1", "dpkg", "-i", observerFile())
	require.NotContains(t, []string{"0", pid}, c.observerPID("n1"))

	c.run("n1", "systemctl", "disable", "--now", observerUnit)
	c.run("n1", "dpkg", "-i", observerFile())
	require.Equal(t, "0", c.observerPID("n1"), "a disabled observer was started")
}

func TestStackPackageObeysPolicyRC(t *testing.T) {
	t.Parallel()
	c, node := oneNode(t)
	c.forbidServiceActions(node)
	daemons := func() string {
		return c.run(node, "systemctl", "show", "-p", "InvocationID", "pve-ha-crm", "pve-ha-lrm")
	}
	// The first round installs the package, and the second upgrades it.
	for _, version := range []string{firstNative, secondNative} {
		before := daemons()
		said := c.run(node, "dpkg", "-i", nativeFile(version))
		require.Contains(t, said, "policy-rc.d does not allow a restart")
		require.Equal(t, before, daemons())
		c.settle()

		c.run(node, "pve-ha-switch", "go")
		require.NotEqual(t, before, daemons())
		c.settle()
	}
	c.judge()
}
