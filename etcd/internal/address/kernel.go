package address

import (
	"errors"
	"math"
	"net"
	"net/netip"
	"syscall"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ndp"
	"github.com/vishvananda/netlink"
)

// Kernel is the [Network] of this machine. Changes require root.
type Kernel struct{}

var _ Network = Kernel{}

// dumpTries limits the attempts to list the addresses. A concurrent change interrupts a netlink
// dump.
const dumpTries = 10

// Links implements [Network].
func (Kernel) Links() (Links, error) {
	addresses, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	for try := 1; try < dumpTries && errors.Is(err, netlink.ErrDumpInterrupted); try++ {
		addresses, err = netlink.AddrList(nil, netlink.FAMILY_ALL)
	}
	if err != nil {
		return nil, err
	}
	byIndex := map[int][]netip.Prefix{}
	for _, a := range addresses {
		ip, _ := netip.AddrFromSlice(a.IP) // the kernel returns only valid addresses
		bits, _ := a.Mask.Size()
		byIndex[a.LinkIndex] = append(byIndex[a.LinkIndex], netip.PrefixFrom(ip.Unmap(), bits))
	}
	interfaces, err := net.Interfaces()
	links := make(Links, len(interfaces))
	for i, one := range interfaces {
		links[i] = Link{one, byIndex[one.Index]}
	}
	return links, err
}

func request(l Link, p netip.Prefix) (netlink.Link, *netlink.Addr) {
	return &netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: l.Index, Name: l.Name}},
		&netlink.Addr{IPNet: &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}}
}

// Add implements [Network]. An IPv6 address skips duplicate address detection, so it is usable at
// once. It is also marked deprecated, so that the node does not choose it as the source of outgoing
// connections, which would break when the address moves.
func (Kernel) Add(l Link, p netip.Prefix) error {
	link, address := request(l, p)
	if p.Addr().Is6() {
		address.Flags, address.ValidLft, address.PreferedLft = syscall.IFA_F_NODAD, math.MaxUint32, 0
	}
	return netlink.AddrAdd(link, address)
}

// Remove implements [Network].
func (Kernel) Remove(l Link, p netip.Prefix) error {
	if err := netlink.AddrDel(request(l, p)); !errors.Is(err, syscall.EADDRNOTAVAIL) {
		return err
	}
	return nil
}

var everybody = net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}

// Announce implements [Network], by RFC 5227, section 2.3, and RFC 4861, section 7.2.6.
func (Kernel) Announce(l Link, ip netip.Addr) error {
	if len(l.HardwareAddr) != len(everybody) {
		return nil // not an Ethernet interface
	}
	if ip.Is6() {
		conn, _, err := ndp.Listen(&l.Interface, ndp.Addr(ip.String()))
		if err != nil {
			return err
		}
		return errors.Join(conn.WriteTo(&ndp.NeighborAdvertisement{
			Override: true, TargetAddress: ip, Options: []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Target, Addr: l.HardwareAddr}},
		}, nil, netip.IPv6LinkLocalAllNodes()), conn.Close())
	}
	packet, err := arp.NewPacket(arp.OperationRequest, l.HardwareAddr, ip, make(net.HardwareAddr, len(everybody)), ip)
	if err != nil {
		return err
	}
	client, err := arp.Dial(&l.Interface)
	if err != nil {
		return err
	}
	return errors.Join(client.WriteTo(packet, everybody), client.Close())
}

// Watch implements [Network].
func (Kernel) Watch(done <-chan struct{}, changed func()) error {
	updates, over := make(chan netlink.AddrUpdate), make(chan struct{})
	if err := netlink.AddrSubscribe(updates, over); err != nil {
		return err
	}
	defer func() {
		close(over)
		go func() {
			for range updates { // drain the channel so that the library's goroutine can exit
			}
		}()
	}()
	for open := true; open; {
		changed()
		select {
		case _, open = <-updates:
		case <-done:
			return nil
		}
	}
	return errors.New("the kernel has dropped news of addresses")
}
