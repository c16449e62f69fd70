//go:build e2e

package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGuestIsMigratedWhenItsBridgeLosesItsUplink(t *testing.T) {
	t.Parallel()
	c := bootCluster(t)
	require.NoError(t, c.AddServiceNetwork())
	for _, n := range c.Nodes() {
		require.NoError(t, n.AddBridge("vmbr1"))
		for _, command := range []string{
			"link set eth1 master vmbr1",
			"link add fwpr100p0 up master vmbr1 type veth peer name fwln100i0", // keeps the carrier of the bridge up
			"link set fwln100i0 up",
		} {
			require.NoError(t, n.IP(command))
		}
	}
	require.NoError(t, c.Node("n2").ServiceLink(false))
	c.start(map[string]string{"vm:100": "n1", "vm:101": "n1"})
	for _, guest := range c.guests {
		require.NoError(t, c.Node("n1").Files().Write(configOf("n1", guest), []byte("net0: virtio=BC:24:11:00:00:01,bridge=vmbr1\n")))
	}
	c.run("n1", "ha-manager", "policy", "add", "health", "uplink", "--resources", "vm:100", "--move-after", "2")

	require.NoError(t, c.Node("n1").ServiceLink(false))
	c.eventually("vm:100 is on the node that has a link", func() (bool, error) { return c.place("vm:100") == "n3", nil })
	c.settle()
	require.Equal(t, "n1", c.place("vm:101"), "it has no policy")
	log, err := c.Node(c.master()).Log()
	require.NoError(t, err)
	require.Contains(t, log, "bridge 'vmbr1' has no link (eth1 has no carrier)")
	require.Contains(t, log, "migrate service 'vm:100' to node 'n3'")
}
