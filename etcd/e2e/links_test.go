//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// dualStack is nginx with two addresses in the service network.
var dualStack = group{address: "10.98.0.100", sids: []ha.SID{"ip:10.98.0.100/24", "ip:fd98::100/64", "unit:nginx.service"}}

// onServiceNetwork returns a cluster that serves dualStack.
func onServiceNetwork(t runner) *served {
	c := bare(t)
	c.everywhere(mirror)
	c.everywhere("apt install nginx; systemctl disable --now nginx")
	s := c.found("").watch(dualStack)
	require.NoError(t, c.AddServiceNetwork(s.client))
	c.run(names[0], "ha-manager together add web --resources ip:10.98.0.100/24,ip:fd98::100/64,unit:nginx.service")
	return s
}

// cables connects or disconnects the service network at the switch.
func (s *served) cables(up bool, nodes ...string) {
	for _, node := range nodes {
		require.NoError(s.t, s.Node(node).ServiceLink(up))
	}
}

// interfaces does the same on the nodes. The kernel drops the IPv6 addresses, and a node restores only its own.
func (s *served) interfaces(up bool, nodes ...string) {
	for _, node := range nodes {
		if !up {
			require.NoError(s.t, s.Node(node).IP("link set eth1 down"))
			continue
		}
		require.NoError(s.t, s.Node(node).IP("link set eth1 up"))
		require.NoError(s.t, s.Node(node).IP(fmt.Sprintf("addr add fd98::%d/64 dev eth1 nodad", slices.Index(names, node)+1)))
	}
}

func (c *cluster) conditions(node string) ha.Conditions {
	status, err := ha.ParseLRMStatus("", []byte(c.anywhere("pve-ha-etcd cat "+store.LRMStatusFile(node))))
	require.NoError(c.t, err)
	return status.Conditions
}

// allReport waits until every node publishes a fault, or "" for none, for the links of both addresses.
func (s *served) allReport(fault string) {
	for _, node := range names {
		for _, sid := range dualStack.sids[:2] {
			s.eventually(fmt.Sprintf("%s reports %q for %s", node, fault, sid), func() bool {
				link, known := s.conditions(node).Links[string(sid)]
				return known && link.Fault == fault
			})
		}
	}
}

// servesBoth waits until the client is served over IPv4 and IPv6, and returns the node.
func (s *served) servesBoth() string {
	node := s.settled()
	s.eventually("the IPv6 address answers", func() bool { return s.fetch("[fd98::100]") })
	return node
}

func (s *served) nginxRun(node string) string {
	return s.run(node, "systemctl show -P InvocationID nginx")
}

func (s *served) onClient(command string) string {
	out, err := s.client.IP(command)
	require.NoError(s.t, err, out)
	return out
}

func TestServiceLinkFails(t *testing.T) {
	t.Parallel()
	s := onServiceNetwork(t)
	first := s.servesBoth()
	t.Logf("one interface down: no answer for %v", s.outage(func() {
		s.interfaces(false, first)
		s.awayFrom(first)
	}))
	second := s.servesBoth()
	require.NotRegexp(t, `[.:]100/`, s.run(first, "ip addr show eth1"), "a copy has stayed behind")
	s.interfaces(true, first)
	s.allReport("")

	// On a busy machine, the nodes may report a common fault more than the default of one second apart.
	const delay = 4 * time.Second
	s.run(second, "ha-manager policy add health link --resources ip:10.98.0.100/24,ip:fd98::100/64 --move-after "+fmt.Sprint(delay.Seconds()))
	run := s.nginxRun(second)
	for fault, connect := range map[string]func(bool, ...string){"eth1 has no carrier": s.cables, "eth1 is down": s.interfaces} {
		connect(false, names...)
		s.allReport(fault)
		time.Sleep(2 * delay)
		connect(true, names...)
		restored := time.Now()
		require.Equal(t, second, s.servesBoth())
		t.Logf("%s on all nodes: served within %v of the repair", fault, time.Since(restored))
		s.allReport("")
		require.Equal(t, run, s.nginxRun(second), "nginx was restarted")
	}

	// No single outage is as long as the delay.
	flap := func() {
		for _, up := range []bool{false, true} {
			s.cables(up, second)
			time.Sleep(300 * time.Millisecond)
		}
	}
	s.eventually("the group leaves the flapping link", func() bool {
		flap()
		return !slices.Contains(s.holdersOf(dualStack.address), second)
	})
	third := s.awayFrom(second)
	run = s.nginxRun(third)
	for range 10 {
		flap()
	}
	require.Equal(t, third, s.servesBoth())
	require.Equal(t, run, s.nginxRun(third), "the group has moved again")
	require.False(t, s.loggedAnywhere("unable to start service"))
}

func TestUnitLeavesANodeThatLacksWhatItNeeds(t *testing.T) {
	t.Parallel()
	s := bare(t).found("").watch()
	require.NoError(t, s.AddServiceNetwork())
	s.run("node1", "ha-manager add unit:"+web)
	require.Equal(t, "node1", s.protected(web))
	s.cables(false, "node1", "node2")
	s.run("node1", "ha-manager policy add health link --resources unit:"+web+" --interfaces eth0,eth1 --move-after 1")
	s.eventually(web+" is on the node that has a link", func() bool { return s.place(web) == "node3" })
	s.protected(web)

	s.cables(true, "node1", "node2")
	s.run("node2", "mount --mkdir -t tmpfs data /srv/data")
	s.run("node1", "ha-manager policy set link --mounts /srv/data")
	s.eventually(web+" is on the node that has the mount", func() bool { return s.place(web) == "node2" })
	s.protected(web)
	require.Equal(t, "/srv/data is not mounted", s.conditions("node1").Storages["unit:"+web].Fault)
	require.Equal(t, 3, s.starts(web))
}

// BenchmarkLinkLoss measures for how long a client gets no answer when the serving node loses its carrier, and how
// soon it gets one after the switch has been off for ten seconds.
func BenchmarkLinkLoss(b *testing.B) {
	s := onServiceNetwork(b)
	var losses, repairs []time.Duration
	for range 5 {
		node := s.servesBoth()
		losses = append(losses, s.outage(func() {
			s.cables(false, node)
			s.awayFrom(node)
		})...)
		s.cables(true, node)
		b.Logf("%s: %v", node, losses[len(losses)-1])
		time.Sleep(16 * time.Second) // after two such pauses, the node is a target again
	}
	for range 3 {
		s.cables(false, names...)
		time.Sleep(10 * time.Second)
		began := time.Now()
		s.cables(true, names...)
		s.eventually("the address answers", func() bool { return s.fetch(dualStack.address) })
		repairs = append(repairs, time.Since(began))
		s.settled()
	}
	report(b, "link-loss", losses)
	report(b, "repair", repairs)
}
