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

// isManaged reports whether HA decides where a guest runs.
func (inv *Inventory) isManaged(sid ha.SID, cfg ha.ServiceConfig) bool {
	return inv.round.Manager.ServiceStatus[sid] != nil && !inv.round.ManuallyControlled(cfg)
}

// NoteRequest tells the inventory of a new request at the sync barrier. A node makes one after it has listed a stray.
func (inv *Inventory) NoteRequest() { inv.othersMayHaveStrays = true }

// readOtherStrays returns the guests that the other online nodes list as strays. Once it has found none, it reads
// nothing until the next request.
func (inv *Inventory) readOtherStrays() (map[ha.SID]bool, error) {
	strays := map[ha.SID]bool{}
	if !inv.othersMayHaveStrays {
		return strays, nil
	}
	nodes, err := inv.env.Online()
	if err != nil {
		return nil, err
	}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		if node == inv.round.Node || !nodes[node] {
			continue
		}
		lrm, err := inv.env.ReadLRMStatus(node)
		if ha.OfOneFile(err) {
			continue // the master reports the corrupt file
		}
		if err != nil {
			return nil, err
		}
		for sid, p := range lrm.Guests {
			if p.Role == ha.RoleStray {
				strays[sid] = true
			}
		}
	}
	inv.othersMayHaveStrays = len(strays) > 0
	return strays, nil
}

// mayBeMisplaced reports whether the configuration of an unmanaged guest with a local process may be on another node.
// owner is "" if the guest is no resource. Such a guest matters only if it has just been under HA.
func (inv *Inventory) mayBeMisplaced(sid ha.SID, owner string) bool {
	if owner == "" && inv.responsible[sid] {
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
