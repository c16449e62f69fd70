package etcdstore

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"pveha/internal/store"
)

// serviceDirs are the directories of a node that have files of services.
var serviceDirs = map[string]store.GuestType{
	store.UnitDir: store.GuestUnit, "qemu-server": store.GuestQemu, "lxc": store.GuestLXC,
}

// service identifies a service among those of all nodes: a unit or an address by its name, a guest by its ID.
type service struct {
	unit string
	id   uint32
}

// serviceOf returns the service that a file belongs to, and its place.
func serviceOf(name string) (s service, place store.Guest, ok bool) {
	parts := strings.Split(name, "/")
	if len(parts) != 4 || parts[0] != "nodes" {
		return s, place, false
	}
	place = store.Guest{Node: parts[1], Type: serviceDirs[parts[2]]}
	base, ok := strings.CutSuffix(parts[3], ".conf")
	if place.Type == store.GuestUnit {
		base = strings.ReplaceAll(base, "+", "/")
		if strings.Contains(base, "/") {
			place.Type = store.GuestIP
		}
		return service{unit: base}, place, ok && base != ""
	}
	id, err := strconv.ParseUint(base, 10, 32)
	return service{id: uint32(id)}, place, ok && err == nil && place.Type != ""
}

// touchOwners updates guestsKey if any of the names is the file of a service. The transaction then
// conflicts with every concurrent change of ownership, so a service cannot end up with two owners.
func (t *txn) touchOwners(names ...string) {
	if slices.ContainsFunc(names, func(name string) bool {
		_, _, ok := serviceOf(name)
		return ok
	}) {
		t.put(guestsKey, "")
	}
}

// otherFile returns another file that belongs to the same service as the named file, or "".
func (r *replica) otherFile(name string) string {
	wanted, _, ok := serviceOf(name)
	if !ok {
		return ""
	}
	for other := range r.below(fileKeys) {
		if found, _, ok := serviceOf(other); ok && found == wanted && other != name {
			return other
		}
	}
	return ""
}

// Guests implements [store.Owners].
func (s *Store) Guests(ctx context.Context) (guests store.Guests, err error) {
	err = s.read(ctx, func(r *replica, _ bool) error {
		if s.guests.ByID == nil || s.guests.Version != r.keys[guestsKey].revision {
			s.guests = r.owners()
		}
		guests = s.guests
		return nil
	})
	return guests, err
}

func (r *replica) owners() store.Guests {
	all := store.Guests{Version: r.keys[guestsKey].revision, ByID: map[uint32]store.Guest{}, Units: map[string]store.Guest{}}
	for name, e := range r.below(fileKeys) {
		s, place, ok := serviceOf(name)
		place.Version = e.revision
		switch {
		case !ok:
		case s.unit != "":
			all.Units[s.unit] = place
		default:
			all.ByID[s.id] = place
		}
	}
	return all
}
