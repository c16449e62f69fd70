package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"pveha/etcd/internal/settings"
)

// addresses returns those at which other machines may reach this one: of IPv4, if it has any.
func addresses() (found []netip.Addr) {
	links, _ := net.Interfaces() // then the user has to name one
	for _, link := range links {
		list, _ := link.Addrs()
		for _, a := range list {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil && prefix.Addr().IsGlobalUnicast() && link.Flags&net.FlagRunning != 0 {
				found = append(found, prefix.Addr())
			}
		}
	}
	if slices.ContainsFunc(found, netip.Addr.Is4) {
		return slices.DeleteFunc(found, netip.Addr.Is6)
	}
	return found
}

// chooseAddress selects the address of this machine. It does not guess for a member, whose address can
// never change.
func chooseAddress(found []netip.Addr, embedded bool) (netip.Addr, error) {
	switch {
	case len(found) == 0:
		return netip.Addr{}, errors.New("this machine has no address in a network: name one with --address")
	case len(found) > 1 && embedded:
		return netip.Addr{}, fmt.Errorf("this machine has the addresses %v: choose one with --address", found)
	}
	return found[0], nil
}

// addressTowards returns the address from which this machine reaches another. It sends nothing.
func addressTowards(other netip.AddrPort) (netip.Addr, error) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(other))
	if err != nil {
		return netip.Addr{}, fmt.Errorf("cannot reach the node that has made the token: %w", err)
	}
	defer conn.Close()
	local, err := netip.ParseAddrPort(conn.LocalAddr().String())
	return local.Addr(), err
}

// checkPorts finds an address of another machine and a port that is in use, before the cluster hears of them.
func checkPorts(ctx context.Context, s *settings.Settings) error {
	for _, port := range []uint16{s.ClientPort, s.PeerPort, s.JoinPort} {
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", netip.AddrPortFrom(s.Address, port).String())
		if err != nil {
			return fmt.Errorf("the member of etcd cannot run here: %w", err)
		}
		_ = listener.Close() // it was not used
	}
	return nil
}
