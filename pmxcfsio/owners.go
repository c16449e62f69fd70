package pmxcfsio

import (
	"iter"
	"strconv"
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
