package linkwatch

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
)

type faults = map[string]string

func faultsOf(m *Monitor) faults {
	all := faults{}
	for key, condition := range m.Conditions().Links {
		all[key] = condition.Fault
	}
	return all
}

// proxmoxNode returns the devices of a node with a bond, guests, and the two forms of a VLAN zone that pve-network's
// VlanPlugin.pm generates. The named devices have no carrier.
func proxmoxNode(dead ...string) map[int]link {
	devices := map[int]link{
		1:  {Name: "eno1", master: 3},
		2:  {Name: "eno2", master: 3},
		3:  {Name: "bond0", Kind: "bond", master: 4},
		4:  {Name: "vmbr0", Kind: "bridge"},
		5:  {Name: "tap100i0", Kind: "tun", master: 4},
		6:  {Name: "veth200i0", Kind: "veth", master: 4, lower: 2, foreign: true},
		7:  {Name: "fwpr101p0", Kind: "veth", master: 4, lower: 8},
		8:  {Name: "fwln101i0", Kind: "veth", master: 9, lower: 7},
		9:  {Name: "fwbr101i0", Kind: "bridge"},
		10: {Name: "vmbr0.5", Kind: "vlan", master: 11, lower: 4},
		11: {Name: "aware", Kind: "bridge"},
		12: {Name: "bond0.6", Kind: "vlan", master: 13, lower: 3},
		13: {Name: "vmbr0v6", Kind: "bridge"},
		14: {Name: "pr_paired", Kind: "veth", master: 13, lower: 15},
		15: {Name: "ln_paired", Kind: "veth", master: 16, lower: 14},
		16: {Name: "paired", Kind: "bridge"},
		17: {Name: "nat", Kind: "bridge"},
		18: {Name: "overlay", Kind: "bridge"},
		19: {Name: "vxlan_overlay", Kind: "vxlan", master: 18},
		20: {Name: "vmbr1", Kind: "openvswitch", disabled: true},
	}
	for index, l := range devices {
		l.Index = index
		l.ether = true
		l.Up = !l.disabled && !slices.Contains(dead, l.Name)
		devices[index] = l
	}
	return devices
}

func TestMonitor(t *testing.T) {
	t.Run("links of bridges", func(t *testing.T) {
		all := func(fault string) faults { return faults{"vmbr0": fault, "aware": fault, "paired": fault} }
		for name, test := range map[string]struct {
			dead []string
			want faults
		}{
			"healthy":                            {nil, all("")},
			"one slave":                          {[]string{"eno1"}, all("")},
			"both slaves of an unmonitored bond": {[]string{"eno1", "eno2"}, all("eno1 has no carrier")},
			"too few slaves":                     {[]string{"eno1", "bond0"}, all("bond0 has no carrier")},
			"one VLAN":                           {[]string{"bond0.6"}, faults{"vmbr0": "", "aware": "", "paired": "bond0.6 has no carrier", "vmbr0v6": "bond0.6 has no carrier"}},
			"what has no known uplink":           {[]string{"nat", "overlay", "vxlan_overlay", "tap100i0"}, all("")},
		} {
			m := NewMonitor(MonitorConfig{Bridges: true})
			m.setDevices(proxmoxNode(test.dead...))
			now := time.Now()
			m.update(now)
			require.Zero(t, m.update(now.Add(changeTime)), "no further timer is needed")
			require.Equal(t, test.want, faultsOf(m), name)
		}
	})

	t.Run("service needs all its interfaces", func(t *testing.T) {
		m := NewMonitor(MonitorConfig{})
		m.SetNeeds(map[string]Need{
			"works":   {Interfaces: []string{"vmbr0.5", "eno2"}},
			"unknown": {Interfaces: []string{"overlay", "eno2"}},
			"dead":    {Interfaces: []string{"overlay", "eno1", "nat"}, Fault: "no address"},
			"missing": {Interfaces: []string{"eth9"}},
			"other":   {Interfaces: []string{"eno2"}, Fault: "no address"},
		})
		m.setDevices(proxmoxNode("eno1"))
		m.update(time.Now())
		require.Equal(t, faults{"works": "", "dead": "eno1 has no carrier", "missing": "eth9 does not exist", "other": "no address"}, faultsOf(m))
		m.setDevices(nil)
		m.update(time.Now())
		require.Empty(t, faultsOf(m), "nothing is known without netlink")
	})
}

func TestGuestsAndFlappingLinksCauseFewReports(t *testing.T) {
	m := NewMonitor(MonitorConfig{Bridges: true})
	now, reports := time.Unix(1000, 0), 0
	step := func(devices map[int]link) time.Time {
		now = now.Add(time.Second)
		m.setDevices(devices)
		next := m.update(now)
		select {
		case <-m.Changed():
			reports++
		default:
		}
		return next
	}
	withoutGuests := proxmoxNode()
	maps.DeleteFunc(withoutGuests, func(index int, _ link) bool { return index >= 5 && index <= 9 })
	for range 100 {
		step(withoutGuests)
		step(proxmoxNode())
	}
	require.Equal(t, 1, reports)

	var next time.Time
	for range 100 {
		step(proxmoxNode("bond0"))
		next = step(proxmoxNode())
	}
	require.Equal(t, 8, reports, "three outages, and a fourth that lasts")
	require.EqualValues(t, 1207, m.Conditions().Links["vmbr0"].Since)
	require.Equal(t, now.Add(stableTime), next)
	require.Zero(t, m.update(next))
	require.False(t, m.Conditions().HasFault())
}

func TestBridgesAreFollowedInTheKernel(t *testing.T) {
	fd, run := namespace(t,
		"link add vmbr0 up type bridge", "link add zone up type bridge", "link add nat up type bridge",
		"link add ln_zone type veth peer name pr_zone", "link set ln_zone master zone up", "link set pr_zone master vmbr0 up",
		"link add veth100i0 type veth peer name inside", "link set veth100i0 master vmbr0 up", "link set inside up",
		"link add stacked up type bridge", "link add mv0 link vmbr0 type macvlan", "link set mv0 master stacked up")
	_, atSwitch := namespace(t)
	atSwitch(fmt.Sprintf("link add port up type veth peer name eth0 netns /proc/%d/fd/%d", os.Getpid(), fd))
	run("link set eth0 master vmbr0 up")

	var lines fake.Journal
	m := NewMonitor(MonitorConfig{Bridges: true, NetNS: fd, Log: lines.Log})
	var loop sync.WaitGroup
	loop.Go(func() { m.Run(t.Context()) })
	t.Cleanup(loop.Wait)
	expect := func(want faults) {
		t.Helper()
		await.True(t, fmt.Sprint(want), func() bool { return maps.Equal(want, faultsOf(m)) })
	}
	all := func(fault string) faults { return faults{"vmbr0": fault, "zone": fault, "stacked": fault} }

	expect(all(""))
	atSwitch("link set port down")
	expect(all("eth0 has no carrier"))
	run("link del zone")
	run("link del ln_zone")
	run("link del stacked")
	run("link del eth0")
	expect(faults{"vmbr0": "vmbr0 has lost its uplink port"})
	run("link del vmbr0")
	expect(faults{"vmbr0": "vmbr0 does not exist", "100/net0": "veth100i0 is on no bridge"})
	run("link del veth100i0")
	run("link set nat down")
	expect(faults{"nat": "nat is down"})
}
