//go:build e2e

package storage

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// bondNetwork puts vmbr1 on a bond of two cards, vmbr2 on a VLAN of that bond, and the SDN network vnet20 on a VLAN
// of vmbr1. vmbr1v30 is the bridge that Proxmox VE makes for a guest with tag=30.
var bondNetwork = []string{
	"modprobe bonding max_bonds=0",
	"ip link add bond0 type bond mode active-backup miimon 100",
	"ip link set eth3 master bond0",
	"ip link set eth4 master bond0",
	"for bridge in vmbr1 vmbr2 vnet20 vmbr1v30; do ip link add $bridge up type bridge; done",
	"ip link set bond0 master vmbr1 up",
	"ip link add link bond0 name bond0.10 up master vmbr2 type vlan id 10",
	"ip link add link vmbr1 name vmbr1.20 up master vnet20 type vlan id 20",
	"ip link add link bond0 name bond0.30 up master vmbr1v30 type vlan id 30",
}

// setBondMode is a shell script. A bond changes its mode only while it is down and has no slaves.
const setBondMode = `ip link set bond0 down
for card in eth3 eth4; do ip link set $card nomaster; done
ip link set bond0 type bond "$@"
for card in eth3 eth4; do ip link set $card down; ip link set $card master bond0; done
for link in bond0 bond0.10 bond0.30; do ip link set $link up; done`

// bondCase is a state of the bond, and the bridges that have no link in it.
type bondCase struct {
	name          string
	mode          string // new options of the bond
	first, second bool   // the cables of its slaves; the first is active after a change of the mode
	down          string // a VLAN device that is switched off
	broken        []string
}

var onBond = []string{"vmbr1", "vmbr2", "vnet20"}

// The cases follow each other.
var bondCases = []bondCase{
	{name: "both slaves", first: true, second: true},
	{name: "one slave", second: true},
	{name: "no slave", broken: onBond},
	{name: "one slave is back", first: true},
	{name: "a VLAN is down", first: true, second: true, down: "bond0.10", broken: []string{"vmbr2"}},
	{name: "the VLAN of a zone is down", first: true, second: true, down: "vmbr1.20", broken: []string{"vnet20"}},
	{name: "the VLAN of a tag is down", first: true, second: true, down: "bond0.30", broken: []string{"vmbr1v30"}},
	{name: "LACP without a partner", mode: "mode 802.3ad miimon 100", first: true, second: true},
	{name: "LACP without a slave", broken: onBond},
	{name: "no monitor", mode: "mode active-backup miimon 0", first: true, second: true},
	{name: "no monitor, and the spare slave is down", first: true},
	{name: "no monitor, and the active slave is down", second: true, broken: onBond},
	{name: "no monitor, and no slave", broken: onBond},
	{name: "no monitor, and both are back", first: true, second: true},
	{name: "ARP monitor without an answer", mode: "mode active-backup arp_interval 500 arp_ip_target 10.96.0.1", first: true, second: true, broken: onBond},
	{name: "as at first", mode: "mode active-backup miimon 100", first: true, second: true},
}

func TestBondsAndVLANs(t *testing.T) {
	c := newCluster(t, setup{
		kernel: true, cards: 2, network: bondNetwork,
		storages: []storage{nfs}, guests: []*guest{{id: 100, storage: nfs}},
	})
	for _, b := range bondCases {
		c.arrange(b)
		want := map[string]bool{"vmbr0": false, "vmbr1": false, "vmbr2": false, "vnet20": false}
		for _, bridge := range b.broken {
			want[bridge] = true
		}
		c.awaitConditions(victim, fmt.Sprintf("with %q the faults are %v", b.name, want), func(now conditions) bool {
			return maps.Equal(want, linkFaults(now))
		})
		time.Sleep(15 * time.Second) // a state that was right before the change must stay so
		now := c.conditions(victim)
		assert.Equal(t, want, linkFaults(now), b.name)
		t.Logf("%s: %v", b.name, now.Links)
		if b.down != "" {
			c.run(victim, "ip", "link", "set", b.down, "up")
		}
	}
	c.requireUntouched(c.guests...)
}

func (c *cluster) arrange(b bondCase) {
	c.t.Helper()
	require.NoError(c.t, c.Node(victim).SetCarrier(c.cards[0], b.first))
	require.NoError(c.t, c.Node(victim).SetCarrier(c.cards[1], b.second))
	if b.mode != "" {
		c.run(victim, append([]string{"sh", "-ec", setBondMode, "sh"}, strings.Fields(b.mode)...)...)
	}
	if b.down != "" {
		c.run(victim, "ip", "link", "set", b.down, "down")
	}
}

// linkFaults returns for each link that is known whether it has a fault.
func linkFaults(now conditions) map[string]bool {
	faults := map[string]bool{}
	for name, link := range now.Links {
		faults[name] = link.Fault != ""
	}
	return faults
}
