package inventory

import (
	"maps"
	"slices"
	"sync"

	"pveha/internal/ha"
)

// origin is what this LRM knows about the past of a process. QEMU reports a VM as "paused" both when the
// administrator has paused it and when it has just arrived, so the run state alone cannot distinguish the two.
type origin int

const (
	unknownOrigin origin = iota
	received             // it was one end of a migration, and the guest was not seen to run in it since
	resident             // the guest has run in it
)

// conflict is the reason why a process needs a verdict from [safety.JudgeCopy].
type conflict struct {
	kind  conflictKind
	owner string // the node that has the configuration
}

type conflictKind int

const (
	strayGuest      conflictKind = iota + 1 // it runs without its configuration
	leftover                                // see [safety.GuestCopy.Leftover]
	abandonedSource                         // it has sent the guest, and the task has ended without moving the configuration
)

// Scan rebuilds the guest list. If the configuration cannot be read, it keeps the previous list and returns false.
//
// It reads the processes first and the configuration second. A migration moves the configuration before it resumes
// the guest, so this sequence never mistakes its target for a stray.
func (inv *Inventory) Scan() bool {
	status := inv.round.Manager
	here, entries := inv.round.Node, status.ServiceStatus
	for _, node := range slices.Sorted(maps.Keys(status.NodeStatus)) {
		state := status.NodeStatus[node]
		lost := state == ha.NodeUnknown || state == ha.NodeFence
		if lost && node != here {
			_, _, _ = inv.observeStatus(node) // start timing its silence now, not when its guests are recovered
		}
	}
	sids, configured, err := inv.processes()
	if err != nil {
		return false
	}
	guests := make(map[ha.SID]ha.Presence, len(inv.guests))
	for sid, j := range inv.queue.All() {
		if j.Command.State == ha.Started {
			guests[sid] = ha.Presence{Role: ha.RoleStarting}
		}
	}
	for sid, s := range inv.round.LocalEntries {
		if s.ArrivesAt(here) {
			guests[sid] = ha.Presence{Role: ha.RoleIncoming}
		}
	}
	origins := make(map[ha.SID]origin, len(sids))
	managed := make(map[ha.SID]bool, len(sids))
	inv.owners = map[ha.SID]string{}
	inv.conflicts = map[ha.SID]conflict{}
	for _, sid := range sids {
		wasManaged := inv.lastManaged.has(sid)
		if cfg := configured[sid]; cfg.Node == "" || cfg.Node == here {
			guests[sid], origins[sid] = inv.classifyOwn(sid)
			wasManaged = inv.isManaged(sid, cfg)
		} else {
			guests[sid], origins[sid] = inv.classifyForeign(sid, cfg, entries[sid])
		}
		if wasManaged {
			managed[sid] = true
		}
	}
	inv.guests, inv.origins = guests, origins
	inv.lastManaged.replace(managed)
	inv.mayHaveWrites = inv.mayHaveWrites || len(sids) > 0
	inv.updateExclusive()
	inv.reportGuests()
	return true
}

// processes returns the guests with a local process that belong in the list, and the configuration as read
// afterwards. In addition to managed guests, it includes ignored guests whose configuration is elsewhere. HA must not
// start those a second time when they become managed again. It also includes the guests that unmanaged.go describes.
func (inv *Inventory) processes() ([]ha.SID, map[ha.SID]ha.ServiceConfig, error) {
	entries := inv.round.Manager.ServiceStatus
	inv.others = otherLists{}
	isIdle := len(entries) == 0 && len(inv.guests) == 0 && inv.lastManaged.isEmpty()
	if isIdle && !inv.watchesOthers() { // listing the containers would double the cost of an idle round
		return nil, nil, nil
	}
	others := sync.OnceValues(inv.readOtherLists)
	var othersErr error
	services := sync.OnceValues(func() (map[ha.SID]ha.ServiceConfig, error) {
		configured, _, err := inv.env.Services()
		return configured, err
	})
	sids := inv.round.Processes(func(sid ha.SID) bool {
		if entries[sid] != nil {
			return true
		}
		inv.others, othersErr = others()
		if inv.others.strays[sid] || inv.wasJustReclaimed(sid) {
			return true
		}
		configured, _ := services() // after an error the guest is left out
		return inv.mayBeMisplaced(sid, configured[sid].Node)
	}, maps.Keys(entries))
	if othersErr != nil {
		return nil, nil, othersErr
	}
	if len(sids) == 0 {
		return nil, nil, nil
	}
	configured, err := services()
	if err != nil {
		return nil, nil, err
	}
	configured, err = inv.withOwners(sids, configured)
	return sids, configured, err
}

// classifyOwn classifies a process whose configuration is on this node, and records any conflict.
func (inv *Inventory) classifyOwn(sid ha.SID) (ha.Presence, origin) {
	here, record := inv.round.Node, inv.migrations.Of(sid)
	if record.From == "" {
		return ha.Presence{}, resident
	}
	state := inv.env.RunState(sid)
	if state == "" {
		state = inv.guests[sid].State
	}
	if record.From != here || state != ha.RunStateHanded {
		return ha.Presence{}, inv.originOf(sid, state)
	}
	// A worker removes the lock when it finds that the task has ended.
	if lock, err := inv.env.GuestLock(sid, here); err == nil && lock != ha.LockMigrate && !record.Paused {
		inv.conflicts[sid] = conflict{abandonedSource, here}
	}
	return ha.Presence{State: state}, received
}

// classifyForeign classifies a process whose configuration is on another node, and records any conflict.
func (inv *Inventory) classifyForeign(sid ha.SID, cfg ha.ServiceConfig, s *ha.ServiceStatus) (ha.Presence, origin) {
	here := inv.round.Node
	inv.owners[sid] = cfg.Node
	p := ha.Presence{Role: ha.RoleMoving, State: inv.env.RunState(sid)}
	from := inv.originOf(sid, p.State)
	job, _ := inv.queue.Job(sid)
	// A migration resumes its target only after it has moved the configuration. Both can happen during this scan, but a
	// guest that already ran in an earlier scan, and still has no configuration here, is not such a target.
	keepsRunning := p.State == ha.RunStateRunning && inv.origins[sid] == resident
	leftHAInARollback := inv.isResponsibleFor(sid) && !inv.isManaged(sid, cfg)
	isBeingSent := job.Running && job.Command.State.Moves()
	switch {
	case leftHAInARollback && keepsRunning && !isBeingSent:
		p.Role = ha.RoleStray
		inv.conflicts[sid] = conflict{strayGuest, cfg.Node}
		return p, from
	case s == nil:
		return p, from
	case s.ArrivesAt(here) && !keepsRunning:
		p.Role = ha.RoleIncoming
		return p, from
	case p.State == "": // QEMU has not answered yet
		return p, from
	case inv.round.ManuallyControlled(cfg):
		return p, from
	case isBeingSent:
		return p, from
	case s.State.Moves() && s.Node == here && p.State != ha.RunStateRunning: // a source pauses before its configuration leaves
		return p, from
	}
	if p.State != ha.RunStateRunning {
		lock, err := inv.env.GuestLock(sid, cfg.Node)
		if lock == ha.LockMigrate && from == unknownOrigin {
			from = received
		}
		if err != nil {
			return p, from
		}
		if lock == ha.LockMigrate && inv.migrates(sid, cfg.Node) { // the task on the owner may still need this process
			return p, from
		}
	}
	neverResumed := p.State == ha.RunStatePaused && from == received
	if p.HoldsNoGuest() || neverResumed {
		inv.conflicts[sid] = conflict{leftover, cfg.Node}
		return p, from
	}
	p.Role = ha.RoleStray
	inv.conflicts[sid] = conflict{strayGuest, cfg.Node}
	return p, from
}

// originOf returns the origin of a process, given its current run state.
func (inv *Inventory) originOf(sid ha.SID, state string) origin {
	source := inv.migrations.Of(sid).From
	switch {
	case state == ha.RunStateRunning:
		return resident
	case ha.Presence{State: state}.HoldsNoGuest():
		return received
	case inv.origins[sid] == unknownOrigin && source != "" && source != inv.round.Node:
		return received
	default:
		return inv.origins[sid]
	}
}

// migrates reports whether a node that has the locked configuration of a guest may be migrating it.
func (inv *Inventory) migrates(sid ha.SID, owner string) bool {
	lrm, err := inv.env.ReadLRMStatus(owner)
	if err != nil || !lrm.ListsGuests() {
		return true
	}
	p, listed := lrm.Guests[sid] // the lock alone is not enough, because it survives a reboot
	return listed && p.Role != ha.RoleStarting
}
