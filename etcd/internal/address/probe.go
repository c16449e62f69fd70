package address

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ndp"
	"github.com/mdlayher/packet"
)

// RFC 5227 sends three probes too, but takes up to seven seconds to allow for a link that has only just come up. Here
// the link is in use, and a command is waiting.
const (
	probeCount = 3
	probeWait  = 200 * time.Millisecond
)

// prober asks the neighbours on one interface for one address.
type prober interface {
	send() error
	// receive reads a packet. It returns the sender if that claims the address, and otherwise nil.
	receive() (net.HardwareAddr, error)
	SetDeadline(time.Time) error
	Close() error
}

// Probe returns the sorted hardware addresses of the other machines that answer for an address. It returns none if
// this node has no link to that network.
func Probe(links Links, a Address) (claimants []string, err error) {
	l, _ := links.Place(a)
	if !l.hasNeighbours() {
		return nil, nil
	}
	p, err := newProber(l, a.Addr())
	if err != nil {
		return nil, err
	}
	defer p.Close()
	for range probeCount {
		if err := errors.Join(p.SetDeadline(time.Now().Add(probeWait)), p.send()); err != nil {
			return nil, err
		}
		for {
			sender, err := p.receive()
			if errors.Is(err, os.ErrDeadlineExceeded) {
				break
			}
			if err != nil {
				return nil, err
			}
			local := func(l Link) bool { return slices.Equal(l.HardwareAddr, sender) }
			if sender != nil && !slices.ContainsFunc(links, local) {
				claimants = append(claimants, sender.String())
			}
		}
	}
	slices.Sort(claimants)
	return slices.Compact(claimants), nil
}

func newProber(l Link, ip netip.Addr) (prober, error) {
	if ip.Is6() {
		conn, _, err := ndp.Listen(&l.Interface, ndp.Unspecified)
		return ndpProber{conn, l.HardwareAddr, ip}, err
	}
	conn, err := packet.Listen(&l.Interface, packet.Datagram, syscall.ETH_P_ARP, nil) // arp.Dial needs an address on the interface
	return arpProber{conn, l.HardwareAddr, ip}, err
}

// arpProber sends the probes of RFC 5227, section 2.1.1, which change no neighbour's cache.
type arpProber struct {
	*packet.Conn
	hardware net.HardwareAddr
	ip       netip.Addr
}

func (p arpProber) send() error {
	probe, err := arp.NewPacket(arp.OperationRequest, p.hardware, netip.IPv4Unspecified(), make(net.HardwareAddr, len(everybody)), p.ip)
	if err != nil {
		return err
	}
	raw, err := probe.MarshalBinary()
	if err != nil {
		return err
	}
	_, err = p.WriteTo(raw, &packet.Addr{HardwareAddr: everybody})
	return err
}

func (p arpProber) receive() (net.HardwareAddr, error) {
	raw := make([]byte, 128)
	n, _, err := p.ReadFrom(raw)
	if err != nil {
		return nil, err
	}
	var answer arp.Packet
	if answer.UnmarshalBinary(raw[:n]) == nil && answer.SenderIP == p.ip {
		return answer.SenderHardwareAddr, nil
	}
	return nil, nil
}

// ndpProber sends neighbour solicitations from the node's link-local address. Unlike the kernel's duplicate address
// detection, several nodes can do that at the same time, and also while the address is in use.
type ndpProber struct {
	*ndp.Conn
	hardware net.HardwareAddr
	ip       netip.Addr
}

func (p ndpProber) send() error {
	group, err := ndp.SolicitedNodeMulticast(p.ip)
	if err != nil {
		return err
	}
	source := &ndp.LinkLayerAddress{Direction: ndp.Source, Addr: p.hardware}
	return p.WriteTo(&ndp.NeighborSolicitation{TargetAddress: p.ip, Options: []ndp.Option{source}}, nil, group)
}

func (p ndpProber) receive() (net.HardwareAddr, error) {
	message, _, _, err := p.ReadFrom()
	if answer, ok := message.(*ndp.NeighborAdvertisement); ok && answer.TargetAddress == p.ip {
		for _, option := range answer.Options {
			if target, ok := option.(*ndp.LinkLayerAddress); ok {
				return target.Addr, nil
			}
		}
	}
	return nil, err
}
