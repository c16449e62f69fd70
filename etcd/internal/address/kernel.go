package address

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ndp"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"

	"pveha/internal/supervise"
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
	if p.Addr().Is4() {
		if err := promoteSecondaries(l); err != nil {
			return fmt.Errorf("cannot set promote_secondaries: %w", err)
		}
	}
	if err := netlink.AddrDel(request(l, p)); !errors.Is(err, syscall.EADDRNOTAVAIL) {
		return err
	}
	return nil
}

// promoteSecondaries keeps the kernel from deleting all IPv4 addresses of a network together with the first one. The
// setting stays on, because another worker may be removing an address too. It is made through netlink, as /proc/sys
// is read-only in many containers.
func promoteSecondaries(l Link) error {
	const ( // from linux/if_link.h and linux/ip.h
		iflaAFSpec                = 26
		iflaInetConf              = 1
		devconfPromoteSecondaries = 20
	)
	device := nl.NewIfInfomsg(syscall.AF_UNSPEC)
	device.Index = int32(l.Index)
	families := nl.NewRtAttr(iflaAFSpec, nil)
	settings := families.AddRtAttr(syscall.AF_INET, nil).AddRtAttr(iflaInetConf, nil)
	settings.AddRtAttr(devconfPromoteSecondaries, nl.Uint32Attr(1))
	change := nl.NewNetlinkRequest(syscall.RTM_SETLINK, syscall.NLM_F_ACK)
	change.AddData(device)
	change.AddData(families)
	_, err := change.Execute(syscall.NETLINK_ROUTE, 0)
	return err
}

// isRouter reports whether the kernel sets the Router flag in its own advertisements. One without the flag would make
// the neighbours drop the address as their default router (RFC 4861, section 7.2.5).
func isRouter(l Link) bool {
	setting, err := os.ReadFile("/proc/sys/net/ipv6/conf/" + l.Name + "/forwarding")
	return err == nil && strings.TrimSpace(string(setting)) != "0"
}

// hasNeighbours reports whether an interface is Ethernet and has a carrier.
func (l Link) hasNeighbours() bool {
	return len(l.HardwareAddr) == len(everybody) && l.Flags&net.FlagRunning != 0
}

var everybody = net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}

// Announce implements [Network], by RFC 5227, section 2.3, and RFC 4861, section 7.2.6.
func (Kernel) Announce(l Link, ip netip.Addr) error {
	if !l.hasNeighbours() {
		return nil
	}
	if ip.Is6() {
		conn, _, err := ndp.Listen(&l.Interface, ndp.Addr(ip.String()))
		if err != nil {
			return err
		}
		return errors.Join(conn.WriteTo(&ndp.NeighborAdvertisement{
			Router: isRouter(l), Override: true, TargetAddress: ip,
			Options: []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Target, Addr: l.HardwareAddr}},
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
		supervise.Go(supervise.Guests, func() {
			for range updates { // drain the channel so that the library's goroutine can exit
			}
		})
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
