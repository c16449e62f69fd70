// Package address manages floating IP addresses as HA services, such as "ip:192.0.2.10/24" or, with
// an interface, "ip:2001:db8::10/64%eth1".
//
// An [Agent] adds, removes and moves addresses. A [Watcher] reports to the LRM which are present,
// removes an address from a node that does not own it, and repeats the ARP and NDP announcements.
// An address counts as running if any interface has it, whatever the prefix length. The kernel
// alone holds that state, so a crash cannot make a node forget an address.
package address

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strings"

	"pveha/etcd/internal/owner"
	"pveha/internal/ha"
)

// Address is the parsed name of an address service.
type Address struct {
	netip.Prefix
	Interface string // "" selects the interface that has another address in the same network
}

func (a Address) String() string {
	return strings.TrimSuffix(a.Prefix.String()+"%"+a.Interface, "%")
}

func (a Address) sid() ha.SID { return ha.SID(ha.AddressType + ":" + a.String()) }

var interfaceName = regexp.MustCompile(`^[a-zA-Z0-9_.-]{1,15}$`)

// Parse parses the name of an address service. It accepts only the canonical spelling.
func Parse(name string) (Address, error) {
	text, link, named := strings.Cut(name, "%")
	prefix, err := netip.ParsePrefix(text)
	a, ip := Address{prefix, link}, prefix.Addr()
	switch {
	case err != nil:
		return a, fmt.Errorf("%q is not an address with the length of its prefix, such as 192.0.2.10/24 or 2001:db8::10/64", text)
	case named && !interfaceName.MatchString(link):
		return a, fmt.Errorf("%q is not the name of an interface", link)
	case !ip.IsGlobalUnicast() || ip.Is4In6() || prefix.Bits() == 0:
		return a, fmt.Errorf("%s cannot move between machines: take an address of your network", text)
	case prefix.Bits() < ip.BitLen()-1 && (prefix.Masked() == prefix || ip.Is4() && !prefix.Contains(ip.Next())):
		return a, fmt.Errorf("%s stands for its whole network: take an address within it", text)
	case a.String() != name:
		return a, fmt.Errorf("write %s as %s", name, a)
	}
	return a, nil
}

// Config holds the settings for managing addresses on the local node.
type Config struct {
	owner.Node
	Log     func(ha.Entry)
	Network Network
	// InterfacesFile records the interface of each address; see [DefaultInterfacesFile].
	InterfacesFile string
}

// Network gives access to the network configuration of a machine. [Kernel] is the real
// implementation.
type Network interface {
	Links() (Links, error)
	Add(l Link, p netip.Prefix) error
	Remove(l Link, p netip.Prefix) error
	// Announce tells the neighbours where an address is.
	Announce(l Link, ip netip.Addr) error
	// Watch calls changed as soon as it has subscribed, and then whenever addresses may have
	// changed. It returns when done is closed, or when a change may have been missed.
	Watch(done <-chan struct{}, changed func()) error
}

// Link is an interface with its addresses.
type Link struct {
	net.Interface
	Addresses []netip.Prefix
}

// Links are all interfaces of a machine.
type Links []Link

// held is an address on an interface.
type held struct {
	Link
	prefix netip.Prefix
}

func (links Links) holding(ip netip.Addr) (all []held) {
	for _, l := range links {
		for _, p := range l.Addresses {
			if p.Addr() == ip {
				all = append(all, held{l, p})
			}
		}
	}
	return all
}

// Has reports whether any interface has the address.
func (links Links) Has(a Address) bool { return links.holding(a.Addr()) != nil }

// Place returns the interface on which an address belongs. If none is usable, refusal gives the
// reason for [ha.Refusals].
func (links Links) Place(a Address) (place Link, refusal string) {
	longest := -1
	for _, l := range links {
		if l.Name == a.Interface {
			place = l
		}
		for _, p := range l.Addresses {
			if a.Interface == "" && p.Addr() != a.Addr() && p.Contains(a.Addr()) && p.Bits() > longest {
				place, longest = l, p.Bits()
			}
		}
	}
	switch {
	case place.Index == 0 && a.Interface == "":
		return place, fmt.Sprintf("%s is in the network of no interface: give one an address there, or name it, as in %s%%eth0", a, a.sid())
	case place.Index == 0:
		return place, fmt.Sprintf("%s needs the interface %s, which does not exist", a, a.Interface)
	case place.Flags&net.FlagUp == 0:
		return place, fmt.Sprintf("%s needs the interface %s, which is down: run 'ip link set %[2]s up'", a, place.Name)
	}
	return place, ""
}

// remove removes the address from every interface that has it.
func (c Config) remove(a Address) error {
	links, err := c.Network.Links()
	if err != nil {
		return err
	}
	for _, h := range links.holding(a.Addr()) {
		if err := c.Network.Remove(h.Link, h.prefix); err != nil {
			return fmt.Errorf("cannot remove %s from %s: %w", h.prefix, h.Name, err)
		}
	}
	return nil
}
