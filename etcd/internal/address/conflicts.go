package address

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"

	"pveha/etcd/internal/owner"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/supervise"
)

// The shortest prefixes that are plausible for a network in which the node has no address.
const (
	shortestPrefix4 = 8
	shortestPrefix6 = 32
)

// Objection returns why an address should not become a service, judging by this node's interfaces, or "".
func (links Links) Objection(a Address, floating Interfaces) string {
	if here := links.holding(a.Addr()); here != nil && floating[a.Addr()] == "" {
		return fmt.Sprintf("%s is the node's own address on %s: take one that no machine has, or remove it there first", a.Addr(), here[0].Name)
	}
	place, _ := links.Place(a)
	var lengths []int
	for _, p := range place.Addresses {
		if p.Contains(a.Addr()) {
			lengths = append(lengths, p.Bits())
		}
	}
	switch {
	case lengths != nil && a.Bits() < slices.Min(lengths):
		return fmt.Sprintf("%s has a shorter prefix than the network of %s: write %s/%d", a.Prefix, place.Name, a.Addr(), slices.Min(lengths))
	case lengths == nil && (a.Bits() < shortestPrefix4 || a.Addr().Is6() && a.Bits() < shortestPrefix6):
		return fmt.Sprintf("%s would route all of %s to one interface: check the length of its prefix", a.Prefix, a.Masked())
	}
	return ""
}

// hardwareFile lists the hardware addresses of a node, so that its answers to a probe are not taken for a conflict.
func hardwareFile(node string) string { return "nodes/" + node + "/mac_addresses" }

// transientInterface matches the interfaces that come and go with containers and VMs.
var transientInterface = regexp.MustCompile(`^(veth|tap|vnet)`)

// publishHardware lists all interfaces, because Linux answers ARP for an address on any of them.
func (c Config) publishHardware(ctx context.Context, links Links) error {
	var list strings.Builder
	for _, l := range links {
		configured := slices.ContainsFunc(l.Addresses, func(p netip.Prefix) bool { return p.Addr().IsGlobalUnicast() })
		if len(l.HardwareAddr) > 0 && (configured || !transientInterface.MatchString(l.Name)) {
			list.WriteString(l.HardwareAddr.String() + "\n")
		}
	}
	if raw, err := c.Files.Read(ctx, hardwareFile(c.Name)); err == nil && string(raw) == list.String() {
		return nil
	}
	return c.Files.Write(ctx, hardwareFile(c.Name), []byte(list.String()))
}

// publishedHardware returns the hardware addresses of all nodes, and which nodes have published theirs.
func publishedHardware(ctx context.Context, local owner.Node) (hardware, nodes []string, err error) {
	members, err := local.Files.Members(ctx)
	if err != nil {
		return nil, nil, err
	}
	for node := range members.Nodes {
		raw, err := local.Files.Read(ctx, hardwareFile(node))
		if errors.Is(err, store.ErrAbsent) {
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		hardware = append(hardware, strings.Fields(string(raw))...)
		nodes = append(nodes, node)
	}
	return hardware, nodes, nil
}

// Conflicts probes all address services at the same time. It returns the hardware addresses of the machines outside
// the cluster that answer for them. An address whose owner runs an older release is left out.
func Conflicts(ctx context.Context, local owner.Node) (map[ha.SID][]string, error) {
	owners, err := local.Services(ctx, ha.AddressType)
	if err != nil {
		return nil, err
	}
	native, nodes, err := publishedHardware(ctx, local)
	if err != nil {
		return nil, err
	}
	links, err := Kernel{}.Links()
	if err != nil {
		return nil, err
	}
	var (
		probes  supervise.Group
		mu      sync.Mutex
		failure error
	)
	conflicts := map[ha.SID][]string{}
	for name, node := range owners {
		a, err := Parse(name)
		if err != nil || !slices.Contains(nodes, node) {
			continue
		}
		probes.Go(supervise.Guests, func() {
			claimants, err := Probe(links, a)
			claimants = slices.DeleteFunc(claimants, func(hardware string) bool { return slices.Contains(native, hardware) })
			mu.Lock()
			defer mu.Unlock()
			failure = cmp.Or(failure, err)
			if len(claimants) > 0 {
				conflicts[a.sid()] = claimants
			}
		})
	}
	probes.Wait()
	return conflicts, failure
}
