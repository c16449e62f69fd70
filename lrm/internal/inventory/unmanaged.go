package inventory

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// A join can roll back the move of a configuration and, with it, the state that put the guest under HA. The guest then
// runs where HA has started it, but is ignored or no resource at all, and appears to be stopped on another node. The
// administrator or "onboot" would start it there. HA therefore stays responsible for such a guest until it has its
// configuration back or is killed, although it leaves other unmanaged guests alone.
//
// The verdict needs the guest lists, which do not normally have unmanaged guests. So an LRM also lists any guest that
// another LRM lists as a stray.
//
// Nothing delays a start outside HA, so one may have read the configuration just before it was reclaimed. The new owner
// therefore keeps listing the guest for lateStartTime, and a process that appears on another node meanwhile is a stray.

// lateStartTime is how long a start may take from reading the configuration until the guest has a process.
const lateStartTime = 600

// otherLists is what the other online nodes list, as far as it concerns unmanaged guests.
type otherLists struct {
	strays map[ha.SID]bool
	owners map[ha.SID]string // the node that lists an unmanaged guest as its own
}

// isManaged reports whether HA decides where a guest runs.
func (inv *Inventory) isManaged(sid ha.SID, cfg ha.ServiceConfig) bool {
	return inv.round.Manager.ServiceStatus[sid] != nil && !inv.round.ManuallyControlled(cfg)
}

// NoteRequest tells the inventory of a new request at the sync barrier. A node makes one after it has listed a stray.
func (inv *Inventory) NoteRequest() { inv.watchOthersUntil = inv.env.Monotonic() + lateStartTime }

// watchesOthers reports whether another node may list an unmanaged guest.
func (inv *Inventory) watchesOthers() bool { return inv.env.Monotonic() < inv.watchOthersUntil }

// noteReclaim records that a guest has got its configuration back.
func (inv *Inventory) noteReclaim(sid ha.SID) {
	inv.listedUntil[sid] = inv.env.Monotonic() + lateStartTime
}

// wasJustReclaimed reports whether a guest stays in the list because it may still be starting on its former owner.
func (inv *Inventory) wasJustReclaimed(sid ha.SID) bool {
	return inv.env.Monotonic() < inv.listedUntil[sid]
}

// readOtherLists reads the lists of the other online nodes. Once it has found nothing in them, it reads nothing until
// the next request.
func (inv *Inventory) readOtherLists() (otherLists, error) {
	if !inv.watchesOthers() {
		return otherLists{}, nil
	}
	nodes, err := inv.env.Online()
	if err != nil {
		return otherLists{}, err
	}
	found := otherLists{strays: map[ha.SID]bool{}, owners: map[ha.SID]string{}}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		if node == inv.round.Node || !nodes[node] {
			continue
		}
		lrm, err := inv.env.ReadLRMStatus(node)
		if ha.OfOneFile(err) {
			continue // the master reports the corrupt file
		}
		if err != nil {
			return otherLists{}, err
		}
		for sid, p := range lrm.Guests {
			switch {
			case p.Role == ha.RoleStray:
				found.strays[sid] = true
			case p.Role == ha.RoleOwn && inv.round.Manager.ServiceStatus[sid] == nil:
				found.owners[sid] = node
			}
		}
	}
	inv.watchOthersUntil = 0
	if len(found.strays) > 0 || len(found.owners) > 0 {
		inv.NoteRequest()
	}
	return found, nil
}

// isResponsibleFor reports whether HA has to resolve the conflict if a guest runs here without its configuration.
func (inv *Inventory) isResponsibleFor(sid ha.SID) bool {
	return inv.lastManaged.has(sid) || inv.others.owners[sid] != ""
}

// mayBeMisplaced reports whether the configuration of an unmanaged guest with a local process may be on another node.
// owner is "" if the guest is no resource. Such a guest matters only if HA is responsible for it.
func (inv *Inventory) mayBeMisplaced(sid ha.SID, owner string) bool {
	if owner == "" && inv.isResponsibleFor(sid) {
		var err error
		if owner, err = inv.env.GuestOwner(sid); err != nil {
			return true
		}
	}
	return owner != "" && owner != inv.round.Node
}

// withOwners returns the configuration of the given guests. A guest that is no resource counts as ignored.
func (inv *Inventory) withOwners(sids []ha.SID, configured map[ha.SID]ha.ServiceConfig) (map[ha.SID]ha.ServiceConfig, error) {
	found := make(map[ha.SID]ha.ServiceConfig, len(sids))
	for _, sid := range sids {
		cfg, isResource := configured[sid]
		if !isResource {
			owner, err := inv.env.GuestOwner(sid)
			if err != nil {
				return nil, err
			}
			cfg = ha.ServiceConfig{Node: owner, State: ha.RequestIgnored}
		}
		found[sid] = cfg
	}
	return found, nil
}
