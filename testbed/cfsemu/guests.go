package cfsemu

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A GuestType is the type of a guest, as in .vmlist.
type GuestType string

// The types of guests.
const (
	GuestQEMU   GuestType = "qemu"
	GuestLXC    GuestType = "lxc"
	GuestOpenVZ GuestType = "openvz"
)

func (t GuestType) typeDir() string {
	if t == GuestQEMU {
		return "qemu-server"
	}
	return string(t)
}

// place is the location of a guest's configuration.
type place struct {
	node string
	kind GuestType
}

type guest struct {
	place
	version uint32
}

// guestAt returns the guest whose configuration is at a path nodes/NODE/TYPE/ID.conf.
// NODE can be any name.
func guestAt(name string) (id uint32, at place, ok bool) {
	dir, base := splitPath(name)
	if id, ok = guestID(base); !ok {
		return 0, place{}, false
	}
	rest, ok := strings.CutPrefix(dir, "nodes/")
	if !ok {
		return 0, place{}, false
	}
	node, typeDir, ok := strings.Cut(rest, "/")
	if !ok || !validNodeName(node) {
		return 0, place{}, false
	}
	for _, kind := range []GuestType{GuestQEMU, GuestOpenVZ, GuestLXC} {
		if typeDir == kind.typeDir() {
			return id, place{node, kind}, true
		}
	}
	return 0, place{}, false
}

// guestID parses the file name of a configuration, such as 100.conf.
func guestID(base string) (uint32, bool) {
	digits, ok := strings.CutSuffix(base, ".conf")
	if !ok || digits == "" || digits[0] < '1' || digits[0] > '9' {
		return 0, false
	}
	id, err := strconv.ParseUint(digits, 10, 32)
	return uint32(id), err == nil
}

// guestList is the list of guests on one node, with its counters.
type guestList struct {
	version uint32 // of the list
	counter uint32 // for the versions of the guests
	ids     map[uint32]guest
}

func (l *guestList) put(id uint32, at place) {
	l.counter++
	l.ids[id] = guest{at, l.counter}
}

func (l *guestList) register(id uint32, at place) {
	l.version++
	l.put(id, at)
}

func (l *guestList) remove(id uint32) {
	l.version++
	delete(l.ids, id)
}

// elsewhere reports whether a guest with this ID exists at another place.
func (l *guestList) elsewhere(id uint32, at place) bool {
	g, ok := l.ids[id]
	return ok && g.place != at
}

// rebuild creates the list again from the files in t.
func (l *guestList) rebuild(t *tree) {
	l.version++
	l.ids = map[uint32]guest{}
	nodes := t.lookup("nodes")
	if nodes == nil {
		return
	}
	for _, node := range slices.Sorted(maps.Keys(nodes.entries)) {
		for _, kind := range []GuestType{GuestQEMU, GuestOpenVZ, GuestLXC} {
			typeDir := nodes.entries[node].entries[kind.typeDir()]
			if typeDir == nil || !validNodeName(node) {
				continue
			}
			for _, name := range slices.Sorted(maps.Keys(typeDir.entries)) {
				id, ok := guestID(name)
				if _, taken := l.ids[id]; ok && !taken && !typeDir.entries[name].isDir {
					l.put(id, place{node, kind})
				}
			}
		}
	}
}

func (l *guestList) sorted() []uint32 { return slices.Sorted(maps.Keys(l.ids)) }

// confPath returns the path of a guest's configuration.
func (g guest) confPath(id uint32) string {
	return "nodes/" + g.node + "/" + g.kind.typeDir() + "/" + strconv.FormatUint(uint64(id), 10) + ".conf"
}
