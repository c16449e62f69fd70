//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAddressesLeaveOthersAlone(t *testing.T) {
	t.Parallel()
	s := bare(t).found("").watch()
	require.NoError(t, s.AddServiceNetwork(s.client))
	s.refusesUsedAddresses()
	s.removesOnlyOneAddress()
	s.reportsConflicts()
	s.staysARouter()
}

func (s *served) awaitAddress(node, prefix string) {
	s.eventually(prefix+" is on "+node, func() bool {
		for sid, entry := range s.status().ServiceStatus {
			if strings.HasPrefix(sid.Name(), prefix) && entry.Node == node && entry.Running {
				return strings.Contains(s.run(node, "ip addr"), " "+prefix+" ")
			}
		}
		return false
	})
}

func (s *served) refusesUsedAddresses() {
	for address, want := range map[string]string{
		"10.98.0.200/24":    "is in use by the machine with the MAC address",
		"fd98::200/64":      "is in use by the machine with the MAC address",
		"10.98.0.3/24":      "on node3, 10.98.0.3 is the node's own address",
		"10.98.0.3/24%eth1": "on node3, 10.98.0.3 is the node's own address",
		"fd98::2/64%eth1":   "on node2, fd98::2 is the node's own address",
		"10.98.0.150/2":     "write 10.98.0.150/24",
	} {
		require.Contains(s.t, s.refused("node1", "ha-manager add ip:"+address), want)
	}
}

// removesOnlyOneAddress moves the primary address of a network, whose secondaries are a service and the node's own.
func (s *served) removesOnlyOneAddress() {
	require.NoError(s.t, s.Node("node1").Sysctl("ipv4/conf/all/promote_secondaries", "0"))
	require.NoError(s.t, s.Node("node1").Sysctl("ipv4/conf/eth1/promote_secondaries", "0"))
	for _, prefix := range []string{"10.97.0.101/24", "10.97.0.102/24"} {
		s.run("node1", "ha-manager add ip:"+prefix+"%eth1")
		s.awaitAddress("node1", prefix)
	}
	s.run("node1", "ip addr add 10.97.0.1/24 dev eth1; ha-manager relocate ip:10.97.0.101/24%eth1 node2")
	s.awaitAddress("node2", "10.97.0.101/24")
	require.Equal(s.t, []string{"node1"}, s.holdersOf("10.97.0.1"))
	require.Equal(s.t, 1, strings.Count(s.run("node1", "journalctl"), "starting service ip:10.97.0.102"))

	// The master renews a command only in a full round, and restoring the address must not wait for that.
	const deletions = 5
	commands := map[string]bool{}
	for range deletions {
		s.run("node1", "ip addr del 10.97.0.102/24 dev eth1")
		s.eventually("it is back", func() bool { return slices.Contains(s.holdersOf("10.97.0.102"), "node1") })
		commands[s.status().ServiceStatus["ip:10.97.0.102/24%eth1"].UID] = true
	}
	require.Less(s.t, len(commands), deletions)
}

func (s *served) reportsConflicts() {
	prefixes := []string{"10.98.0.150/24", "fd98::150/64"}
	for _, prefix := range prefixes {
		s.run("node1", "ha-manager add ip:"+prefix)
		s.awaitAddress("node1", prefix)
		s.run("node2", "ha-manager remove ip:"+prefix+"; ha-manager add ip:"+prefix) // our own copy is no conflict
	}
	for _, node := range names[:2] {
		require.NotRegexp(s.t, "outside the cluster|floating addresses", s.run(node, "ha-manager doctor || true"))
	}
	for _, prefix := range prefixes {
		s.onClient("addr add " + prefix + " dev eth1 nodad")
		for _, node := range names[:2] {
			require.Contains(s.t, s.refused(node, "ha-manager doctor"), "outside the cluster answers for ip:"+prefix)
		}
		s.onClient("addr del " + prefix + " dev eth1")
	}
}

// staysARouter relies on the announcements alone to update the client's neighbour entry.
func (s *served) staysARouter() {
	require.NoError(s.t, s.Node("node3").Sysctl("ipv6/conf/eth1/forwarding", "1"))
	s.onClient("neigh replace fd98::150 dev eth1 lladdr 00:00:5e:00:53:01 nud stale")
	s.run("node1", "ha-manager relocate ip:fd98::150/64 node3")
	s.eventually("the client knows a router", func() bool { return strings.Contains(s.onClient("neigh show fd98::150"), "router") })
}
