package address

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/netip"
	"os"

	"pveha/internal/ownfile"
	"pveha/node/linkwatch"
)

// DefaultInterfacesFile is where the [Watcher] records the interface of each floating address. An interface that goes
// down may lose all its addresses, and then nothing else says where a floating address belongs. The record also
// distinguishes a former service that is still present from the node's own addresses.
const DefaultInterfacesFile = "/run/pve-ha-addresses.json"

// Interfaces has the name of the last known interface of each floating address.
type Interfaces map[netip.Addr]string

// ReadInterfaces returns nil if the file is missing or corrupt.
func ReadInterfaces(file string) (recorded Interfaces) {
	raw, err := os.ReadFile(file)
	if err != nil || json.Unmarshal(raw, &recorded) != nil {
		return nil
	}
	return recorded
}

func (recorded Interfaces) write(file string) error {
	raw, err := json.Marshal(recorded)
	if err != nil {
		return err
	}
	return ownfile.Replace(file, file+".tmp", raw, 0o600)
}

// updated returns the record for the current services. Other addresses keep their entry while they are present.
func (recorded Interfaces) updated(links Links, services []Address) Interfaces {
	next := Interfaces{}
	maps.Copy(next, recorded)
	maps.DeleteFunc(next, func(ip netip.Addr, _ string) bool { return links.holding(ip) == nil })
	for _, a := range services {
		if name := recorded.interfaceOf(links, a); name != "" {
			next[a.Addr()] = name
		}
	}
	return next
}

// interfaceOf returns the name of the interface that has an address or would get it, or "".
func (recorded Interfaces) interfaceOf(links Links, a Address) string {
	if here := links.holding(a.Addr()); here != nil {
		return here[0].Name
	}
	place, _ := links.Place(a)
	return cmp.Or(place.Name, a.Interface, recorded[a.Addr()])
}

// need returns what must work for an address to be reachable on this node.
func (recorded Interfaces) need(links Links, a Address) (need linkwatch.Need) {
	if name := recorded.interfaceOf(links, a); name != "" {
		need.Interfaces = []string{name}
	}
	if place, _ := links.Place(a); place.Index == 0 && a.Interface == "" {
		need.Fault = "the node has no address in that network"
	}
	return need
}
