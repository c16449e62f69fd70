package pmxcfsio

import (
	"iter"
	"strconv"
)

// Guests lists all guests of the cluster.
type Guests struct {
	Version int64 // changes with every change; differs between nodes
	ByID    map[uint32]Guest
	Units   map[string]Guest // by the name of the unit; pmxcfs has none
}

// Guest is the location of a guest's configuration file.
type Guest struct {
	Node    string
	Type    GuestType
	Version int64 // of its configuration; differs between nodes
}

// GuestType is a type of guest. Except for "qemu", it also names the directory of their
// configurations.
type GuestType string

// The types in the guest list.
const (
	GuestQemu   GuestType = "qemu"
	GuestLXC    GuestType = "lxc"
	GuestOpenVZ GuestType = "openvz"
	GuestUnit   GuestType = "unit" // pmxcfs has none
	GuestIP     GuestType = "ip"   // the same
)

// Named returns a guest by its ID as text, or a unit by its name, which is never a number.
func (g Guests) Named(name string) (guest Guest, found bool) {
	if id, err := strconv.ParseUint(name, 10, 32); err == nil {
		guest, found = g.ByID[uint32(id)]
	} else {
		guest, found = g.Units[name]
	}
	return guest, found
}

// All returns guests and units by those names, in any order.
func (g Guests) All() iter.Seq2[string, Guest] {
	return func(yield func(string, Guest) bool) {
		for id, guest := range g.ByID {
			if !yield(strconv.FormatUint(uint64(id), 10), guest) {
				return
			}
		}
		for name, unit := range g.Units {
			if !yield(name, unit) {
				return
			}
		}
	}
}

// UsageRow has the fields of a line of usage data after the key. "U" is an unknown value.
type UsageRow []string
