package linkwatch

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// reach says whether a device leads out of the node. Of several parallel paths, the highest value counts.
type reach int

const (
	noUplink reach = iota
	broken
	unknown // there is a path whose state cannot be seen, such as a tunnel or Open vSwitch
	working
)

// uplink is the state of the paths from a device to the network cards.
type uplink struct {
	reach reach
	fault string // only if broken
}

var (
	// guestDevice matches the devices that Proxmox VE creates for a guest, and removes with it.
	guestDevice = regexp.MustCompile(`^(tap|veth|fwbr|fwln|fwpr)[0-9]+[iop][0-9]+p?$`)
	// cardName matches the names that the veth devices of a node have if the node itself is a container.
	cardName = regexp.MustCompile(`^(eth|en|host)`)
	// tagBridge matches the bridges that Proxmox VE creates for the VLAN tags of guests, and captures the bridge that
	// their configuration names.
	tagBridge = regexp.MustCompile(`^(.+)v[0-9]+$`)
)

// guestPort reports whether a port of a bridge leads to a VM or a container. libvirt names its tap devices vnetN.
func (l link) guestPort() bool {
	return guestDevice.MatchString(l.Name) ||
		l.Kind == "tun" && strings.HasPrefix(l.Name, "vnet") ||
		l.Kind == "veth" && l.foreign && !cardName.MatchString(l.Name)
}

// carrier returns the state of the device itself.
func (l link) carrier() uplink {
	switch {
	case l.disabled:
		return uplink{broken, l.Name + " is down"}
	case !l.Up:
		return uplink{broken, l.Name + " has no carrier"}
	}
	return uplink{reach: working}
}

// topology is an indexed snapshot of the devices.
type topology struct {
	byIndex map[int]link
	byName  map[string]link
	ports   map[int][]link // by the index of their bridge or bond, without those of guests
	// detachedGuests means that a device of a guest is on no bridge.
	detachedGuests bool
	declared       declaredPorts
}

func newTopology(links map[int]link, declared declaredPorts) topology {
	t := topology{byIndex: links, byName: map[string]link{}, ports: map[int][]link{}, declared: declared}
	for _, index := range slices.Sorted(maps.Keys(links)) {
		l := links[index]
		t.byName[l.Name] = l
		switch {
		case l.master != 0 && !l.guestPort():
			t.ports[l.master] = append(t.ports[l.master], l)
		case l.master == 0 && l.Kind != "bridge" && guestDevice.MatchString(l.Name):
			t.detachedGuests = true
		}
	}
	return t
}

// bridges returns the Linux bridges, except those that come and go with guests.
func (t topology) bridges() (names []string) {
	for name, l := range t.byName {
		if l.Kind == "bridge" && !guestDevice.MatchString(name) && t.parentOf(l) == "" {
			names = append(names, name)
		}
	}
	return names
}

// parentOf returns the bridge that guests name if l is the bridge of a VLAN tag, and otherwise "".
func (t topology) parentOf(l link) string {
	match := tagBridge.FindStringSubmatch(l.Name)
	if l.Kind != "bridge" || len(match) < 2 || t.byName[match[1]].Kind != "bridge" {
		return ""
	}
	return match[1]
}

// missingPort returns a port that the network configuration gives to a bridge and that the bridge lacks, or "".
func (t topology) missingPort(bridge link) string {
	for _, name := range t.declared[bridge.Name] {
		if t.byName[name].master != bridge.Index {
			return name
		}
	}
	return ""
}

// follow returns the uplink of a device. path has the indexes of the devices through which it was reached.
func (t topology) follow(l link, path []int) uplink {
	if slices.Contains(path, l.Index) {
		return uplink{reach: noUplink}
	}
	below := t.below(l, append(path, l.Index))
	if below.reach == working {
		return l.carrier()
	}
	return below
}

// below returns the state of what a device sends its traffic to. A missing device has the zero value, and is unknown.
func (t topology) below(l link, path []int) uplink {
	switch l.Kind {
	case "bridge":
		best := t.bestPort(l, path)
		if port := t.missingPort(l); best.reach == noUplink && port != "" {
			return uplink{broken, l.Name + " lacks its port " + port}
		}
		return best
	case "bond", "team":
		if !l.Up { // it may have no slave, or fewer than it requires
			return l.carrier()
		}
		best := t.bestPort(l, path) // without link monitoring, a bond never loses its carrier
		if standby := t.byIndex[l.fixedSlave]; best.reach == working && standby.master == l.Index {
			return t.followFixedSlave(standby, l, path)
		}
		return best
	case "vlan", "macvlan", "ipvlan":
		if l.foreign {
			return l.carrier()
		}
		return t.follow(t.byIndex[l.lower], path)
	case "veth":
		if l.foreign {
			return l.carrier()
		}
		peer := t.byIndex[l.lower] // SDN zones connect two bridges in this way
		return t.follow(t.byIndex[peer.master], append(path, l.lower))
	}
	if l.physical() {
		return l.carrier()
	}
	return uplink{reach: unknown}
}

func (t topology) followFixedSlave(standby, bond link, path []int) uplink {
	found := t.follow(standby, path)
	if found.reach == broken {
		found.fault += ", and " + bond.Name + " does not fail over without miimon"
	}
	return found
}

func (t topology) bestPort(l link, path []int) (best uplink) {
	for _, port := range t.ports[l.Index] {
		if found := t.follow(port, path); found.reach > best.reach {
			best = found
		}
		if best.reach == working {
			break
		}
	}
	return best
}
