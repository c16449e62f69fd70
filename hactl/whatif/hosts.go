package whatif

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"pveha/cfgparse"
	"pveha/crm/feasible"
	"pveha/internal/guestconf"
	"pveha/internal/ha"
)

// PropertySource is a [Source] that can return some settings of all guests in one call.
type PropertySource interface {
	GuestProperties(keys []string) (map[uint32]map[string]string, error)
}

// server is a machine on which the cluster depends. The zero value is one outside the cluster.
type server struct {
	node   string
	guests []ha.SID // if several running guests have its address or name, it may be any of them
}

func (s server) isInside() bool { return s.node != "" || s.guests != nil }

func (s server) String() string {
	if s.node != "" {
		return s.node
	}
	return ha.Some(s.guests, 3)
}

// directory finds the node or the guest that has an address or a name. It does not use DNS, and reads on demand.
type directory struct {
	model  *Model
	joined func() map[string]string
	guests func() []identity
}

// identity has what the cluster's files say about the name and the addresses of a guest.
type identity struct {
	sid       ha.SID
	name      string
	addresses []netip.Addr
}

func newDirectory(s *Model, src Source) directory {
	d := directory{model: s, joined: func() map[string]string { return nil }}
	if a, ok := src.(Addresser); ok {
		d.joined = sync.OnceValue(a.Addresses)
	}
	d.guests = sync.OnceValue(func() []identity { return s.identities(src) })
	return d
}

// find returns the server that has one of the names or addresses.
func (d directory) find(hosts ...string) (found server) {
	hosts = slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return host == "" })
	if len(hosts) == 0 {
		return found
	}
	for _, host := range hosts {
		if node := d.model.nodeOf(host, d.joined()); node != "" {
			return server{node: node}
		}
	}
	for _, host := range hosts {
		address := parseAddress(host)
		for _, guest := range d.guests() {
			matches := slices.Contains(guest.addresses, address) || !address.IsValid() && sameName(host, guest.name)
			if matches && !slices.Contains(found.guests, guest.sid) && d.model.mayRun(guest.sid) {
				found.guests = append(found.guests, guest.sid)
			}
		}
	}
	return found
}

// sameName compares two host names, of which one may lack its domain.
func sameName(a, b string) bool {
	shortA, _, _ := strings.Cut(a, ".")
	shortB, _, _ := strings.Cut(b, ".")
	return strings.EqualFold(a, b) || strings.EqualFold(shortA, b) || strings.EqualFold(a, shortB)
}

// parseAddress accepts a prefix length. It returns the zero value for anything but an address.
func parseAddress(text string) netip.Addr {
	text, _, _ = strings.Cut(text, "/")
	address, _ := netip.ParseAddr(text)
	return address.Unmap()
}

// maxNetworks is the number of network devices that a guest can have.
const maxNetworks = 32

// identities returns those of all guests, sorted. What cannot be read is left out.
func (s *Model) identities(src Source) (all []identity) {
	source, ok := src.(PropertySource)
	if !ok {
		return nil
	}
	keys := []string{"name", "hostname", "tags"}
	for i := range maxNetworks {
		keys = append(keys, fmt.Sprint("net", i), fmt.Sprint("ipconfig", i))
	}
	properties, _ := source.GuestProperties(keys)
	assigned := assignedAddresses(src)
	for _, sid := range slices.Sorted(maps.Keys(s.load.Guests)) {
		if id, err := strconv.ParseUint(sid.Name(), 10, 32); err == nil {
			all = append(all, identityOf(sid, properties[uint32(id)], assigned[sid.Name()]))
		}
	}
	return all
}

func identityOf(sid ha.SID, settings map[string]string, candidates []string) identity {
	guest := identity{sid: sid}
	for key, value := range settings {
		switch key {
		case "name", "hostname":
			guest.name = value
		case "tags":
			candidates = append(candidates, cfgparse.SplitList(value)...)
		default:
			options := guestconf.Options(value)
			candidates = append(candidates, options["ip"], options["ip6"])
		}
	}
	for _, text := range candidates {
		if address := parseAddress(text); address.IsValid() {
			guest.addresses = append(guest.addresses, address)
		}
	}
	return guest
}

// ipamFile has the addresses that the SDN has assigned (pve-network, SDN/Ipams/PVEPlugin.pm).
const ipamFile = "sdn/pve-ipam-state.json"

type ipamZone struct {
	Subnets map[string]struct {
		IPs map[string]struct{ VMID json.Number }
	}
}

// assignedAddresses returns the addresses of ipamFile by the ID of the guest.
func assignedAddresses(src Source) map[string][]string {
	files, ok := src.(feasible.Source)
	if !ok {
		return nil
	}
	var state struct{ Zones map[string]ipamZone }
	if raw, err := files.Read(ipamFile); err != nil || json.Unmarshal(raw, &state) != nil {
		return nil
	}
	assigned := map[string][]string{}
	for _, zone := range state.Zones {
		for _, subnet := range zone.Subnets {
			for address, owner := range subnet.IPs {
				assigned[owner.VMID.String()] = append(assigned[owner.VMID.String()], address)
			}
		}
	}
	return assigned
}
