package inventory

import (
	"maps"
	"slices"
	"sync"

	"pveha/internal/ha"
)

// origin is what this LRM has seen of a process. QEMU calls a VM "paused" both when an administrator has
// paused it and when it has just arrived, so the run state alone cannot tell the two apart.
type origin int

const (
	unknownOrigin origin = iota
	received             // it was one end of a migration, and the guest was not seen to run in it since
	resident             // the guest has run in it
)

// conflict is why a process needs a verdict of [action.JudgeCopy].
type conflict struct {
	kind  conflictKind
	owner string // the node that has the configuration
}

type conflictKind int

const (
	strayGuest      conflictKind = iota + 1 // it runs without its configuration
	leftover                                // see [action.GuestCopy.Leftover]
	abandonedSource                         // it has sent the guest, and the task has ended without moving the configuration
)

// Scan looks at the processes, and then at the configuration. So the target of a migration is never found
// running without the configuration, which has moved before. If that cannot be read, the last list stays,
// and Take returns false.
func (inv *Inventory) Scan() bool {
	status := inv.round.Manager
	here, entries := inv.round.Node, status.ServiceStatus
	for _, node := range slices.Sorted(maps.Keys(status.NodeStatus)) {
		if node != here && status.NodeStatus[node] == ha.NodeUnknown {
			_, _, _ = inv.observeStatus(node) // the time to die begins now, and not when its guests are recovered
		}
	}
	sids, configured, err := inv.processes()
	if err != nil {
		return false
	}
	guests := map[ha.SID]ha.Presence{}
	for sid, j := range inv.queue.All() {
		if j.Command.State == ha.Started {
			guests[sid] = ha.Presence{Role: ha.RoleStarting}
		}
	}
	for sid, s := range entries {
		if s.ArrivesAt(here) {
			guests[sid] = ha.Presence{Role: ha.RoleIncoming}
		}
	}
	origins := make(map[ha.SID]origin, len(sids))
	inv.owners = map[ha.SID]string{}
	inv.conflicts = map[ha.SID]conflict{}
	for _, sid := range sids {
		if cfg := configured[sid]; cfg.Node == "" || cfg.Node == here {
			guests[sid], origins[sid] = inv.classifyOwn(sid)
		} else {
			guests[sid], origins[sid] = inv.classifyForeign(sid, cfg, entries[sid])
		}
	}
	inv.guests, inv.origins = guests, origins
	inv.updateExclusive()
	inv.reportGuests()
	return true
}

// processes returns the guests to be listed that have a process here, and the configuration as it is afterwards.
// Beside the managed ones, those are ignored guests that have lost their configuration: HA leaves them alone, but
// must not start them a second time when they are handed back to it.
func (inv *Inventory) processes() ([]ha.SID, map[ha.SID]ha.ServiceConfig, error) {
	entries := inv.round.Manager.ServiceStatus
	if len(entries) == 0 && len(inv.guests) == 0 { // to list the containers costs as much as the rest of an idle round
		return nil, nil, nil
	}
	services := sync.OnceValues(func() (map[ha.SID]ha.ServiceConfig, error) {
		configured, _, err := inv.env.Services()
		return configured, err
	})
	sids := inv.round.Processes(func(sid ha.SID) bool {
		if entries[sid] != nil {
			return true
		}
		configured, _ := services() // without them the guest is left out
		return configured[sid].Node != "" && configured[sid].Node != inv.round.Node
	}, maps.Keys(entries))
	if len(sids) == 0 {
		return nil, nil, nil
	}
	configured, err := services()
	return sids, configured, err
}

// classifyOwn looks at a process whose configuration is here.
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

// classifyForeign looks at a process whose configuration is on another node.
func (inv *Inventory) classifyForeign(sid ha.SID, cfg ha.ServiceConfig, s *ha.ServiceStatus) (ha.Presence, origin) {
	here := inv.round.Node
	inv.owners[sid] = cfg.Node
	p := ha.Presence{Role: ha.RoleMoving, State: inv.env.RunState(sid)}
	from := inv.originOf(sid, p.State)
	job, _ := inv.queue.Job(sid)
	switch {
	case s == nil:
		return p, from
	case s.ArrivesAt(here):
		p.Role = ha.RoleIncoming
		return p, from
	case p.State == "", inv.round.ManuallyControlled(cfg), s.State.Moves() && s.Node == here, job.Running && job.Command.State.Moves():
		return p, from
	}
	if p.State != ha.RunStateRunning {
		lock, err := inv.env.GuestLock(sid, cfg.Node)
		if lock == ha.LockMigrate && from == unknownOrigin {
			from = received
		}
		if err != nil || lock == ha.LockMigrate && inv.migrates(sid, cfg.Node) {
			return p, from
		}
	}
	if p.Hollow() || p.State == ha.RunStatePaused && from == received {
		inv.conflicts[sid] = conflict{leftover, cfg.Node}
		return p, from
	}
	p.Role = ha.RoleStray
	inv.conflicts[sid] = conflict{strayGuest, cfg.Node}
	return p, from
}

// originOf returns the origin of a process that is now in a run state.
func (inv *Inventory) originOf(sid ha.SID, state string) origin {
	source := inv.migrations.Of(sid).From
	switch {
	case state == ha.RunStateRunning:
		return resident
	case ha.Presence{State: state}.Hollow():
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
	if err != nil || lrm.Guests == nil {
		return true
	}
	p, listed := lrm.Guests[sid] // the lock outlasts a boot
	return listed && p.Role != ha.RoleStarting
}
