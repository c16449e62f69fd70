package linkwatch

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// link is a network device of the node.
type link struct {
	Index    int
	Name     string
	Kind     string // of a virtual device: "bridge", "bond", "vlan", ...
	Up       bool   // switched on and with a carrier
	master   int    // index of the bridge or bond that it is a part of
	lower    int    // index of the device below, of a VLAN, or of the peer of a veth device
	ether    bool
	disabled bool // administratively down
	foreign  bool // lower is an index in another network namespace
	// fixedSlave is the index of the active slave of a bond that does not fail over, because nothing monitors its links.
	fixedSlave int
}

// physical reports whether the device is a network card.
func (l link) physical() bool { return l.ether && l.Kind == "" }

// carries reports whether traffic to the other nodes may go through l if l is part of a
// bridge or bond. Traffic never goes through a guest's device on a bridge.
func (l link) carries() bool {
	return l.physical() || l.Kind == "bond" || l.Kind == "team" || l.Kind == "vlan"
}

// linkTable is the state of all network devices, as the kernel reports it.
type linkTable struct {
	links map[int]link
	addrs map[netip.Addr]int // index of the device that has the address
}

func newLinkTable() *linkTable {
	return &linkTable{links: map[int]link{}, addrs: map[netip.Addr]int{}}
}

// apply updates the table with a message of the kernel. Messages about anything but
// devices and addresses are ignored.
func (t *linkTable) apply(m netlink.Message) error {
	switch uint16(m.Header.Type) {
	case unix.RTM_NEWLINK:
		l, err := parseLink(m.Data)
		if err != nil || aboutBridgePort(m) {
			return err
		}
		t.links[l.Index] = l
	case unix.RTM_DELLINK:
		l, err := parseLink(m.Data)
		if err != nil || aboutBridgePort(m) {
			return err
		}
		delete(t.links, l.Index)
	case unix.RTM_NEWADDR:
		addr, index, err := parseAddr(m.Data)
		if err != nil || !addr.IsValid() {
			return err
		}
		t.addrs[addr] = index
	case unix.RTM_DELADDR:
		addr, index, err := parseAddr(m.Data)
		if err != nil {
			return err
		}
		if t.addrs[addr] == index {
			delete(t.addrs, addr)
		}
	}
	return nil
}

// aboutBridgePort reports whether a link message comes from a bridge. Such a message lacks the kind of the device, and
// RTM_DELLINK means only that the device has left the bridge.
func aboutBridgePort(m netlink.Message) bool { return m.Data[0] == unix.AF_BRIDGE }

func (t *linkTable) byName(name string) (link, bool) {
	for _, l := range t.links {
		if l.Name == name {
			return l, true
		}
	}
	return link{}, false
}

// cluster returns the devices on which the cluster's traffic depends, sorted by name:
// those with one of the addresses, and the devices below them. If no device has one of
// the addresses it returns every network card, and exact is false.
func (t *linkTable) cluster(addresses []netip.Addr) (links []link, exact bool) {
	watched := map[int]bool{}
	for _, a := range addresses {
		if index, ok := t.addrs[a]; ok {
			t.addWithLower(watched, index)
		}
	}
	exact = len(watched) > 0
	if !exact {
		for index, l := range t.links {
			if l.physical() {
				watched[index] = true
			}
		}
	}
	for index := range watched {
		links = append(links, t.links[index])
	}
	slices.SortFunc(links, func(a, b link) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Index, b.Index))
	})
	return links, exact
}

func (t *linkTable) addWithLower(watched map[int]bool, index int) {
	l, ok := t.links[index]
	if !ok || watched[index] {
		return
	}
	watched[index] = true
	if l.Kind == "vlan" {
		t.addWithLower(watched, l.lower)
	}
	for _, i := range slices.Sorted(maps.Keys(t.links)) {
		if part := t.links[i]; part.master == index && part.carries() {
			t.addWithLower(watched, i)
		}
	}
}

// Sizes of the fixed parts of messages, in bytes (struct ifinfomsg, struct
// ifaddrmsg).
const (
	linkHeader = 16
	addrHeader = 8
)

func parseLink(data []byte) (link, error) {
	if len(data) < linkHeader {
		return link{}, fmt.Errorf("message on a network device: %d bytes are too few", len(data))
	}
	order := netlinkOrder
	l := link{
		Index: int(order.Uint32(data[4:])),
		ether: order.Uint16(data[2:]) == unix.ARPHRD_ETHER,
	}
	// IFF_RUNNING follows the carrier, but is also set for devices that do not report
	// one.
	flags := order.Uint32(data[8:])
	l.Up = flags&unix.IFF_UP != 0 && flags&unix.IFF_RUNNING != 0
	l.disabled = flags&unix.IFF_UP == 0
	ad, err := netlink.NewAttributeDecoder(data[linkHeader:])
	if err != nil {
		return link{}, fmt.Errorf("message on a network device: %w", err)
	}
	for ad.Next() {
		switch ad.Type() {
		case unix.IFLA_IFNAME:
			l.Name = ad.String()
		case unix.IFLA_MASTER:
			l.master = int(ad.Uint32())
		case unix.IFLA_LINK:
			l.lower = int(ad.Uint32())
		case unix.IFLA_LINK_NETNSID:
			l.foreign = true
		case unix.IFLA_LINKINFO:
			ad.Nested(l.parseInfo)
		}
	}
	if err := ad.Err(); err != nil {
		return link{}, fmt.Errorf("message on a network device: %w", err)
	}
	return l, nil
}

// parseInfo reads the attributes of a virtual device. The kernel sends the kind before the data.
func (l *link) parseInfo(info *netlink.AttributeDecoder) error {
	for info.Next() {
		switch {
		case info.Type() == unix.IFLA_INFO_KIND:
			l.Kind = info.String()
		case info.Type() == unix.IFLA_INFO_DATA && l.Kind == "bond":
			info.Nested(l.parseBond)
		}
	}
	return nil
}

// activeBackup is BOND_MODE_ACTIVEBACKUP. In the other modes, a bond either requires link monitoring or skips a slave
// without a carrier.
const activeBackup = 1

// parseBond reads the attributes of bond_fill_info in drivers/net/bonding/bond_netlink.c.
func (l *link) parseBond(data *netlink.AttributeDecoder) error {
	var mode uint8
	var active, monitorInterval uint32
	for data.Next() {
		switch data.Type() {
		case unix.IFLA_BOND_MODE:
			mode = data.Uint8()
		case unix.IFLA_BOND_ACTIVE_SLAVE:
			active = data.Uint32()
		case unix.IFLA_BOND_MIIMON, unix.IFLA_BOND_ARP_INTERVAL:
			monitorInterval = max(monitorInterval, data.Uint32())
		}
	}
	if mode == activeBackup && monitorInterval == 0 {
		l.fixedSlave = int(active)
	}
	return nil
}

func parseAddr(data []byte) (addr netip.Addr, index int, err error) {
	if len(data) < addrHeader {
		return addr, 0, fmt.Errorf("message on an address: %d bytes are too few", len(data))
	}
	index = int(netlinkOrder.Uint32(data[4:]))
	ad, err := netlink.NewAttributeDecoder(data[addrHeader:])
	if err != nil {
		return addr, 0, fmt.Errorf("message on an address: %w", err)
	}
	for ad.Next() {
		// On a point-to-point link, ADDRESS is the address of the other end and LOCAL
		// is the local address. IPv6 has LOCAL only there.
		t := ad.Type()
		if t != unix.IFA_LOCAL && (t != unix.IFA_ADDRESS || addr.IsValid()) {
			continue
		}
		if a, ok := netip.AddrFromSlice(ad.Bytes()); ok {
			addr = a.Unmap()
		}
	}
	return addr, index, ad.Err()
}
