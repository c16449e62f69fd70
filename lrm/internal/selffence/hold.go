package selffence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// hold keeps the watchdog of a lone node open.
//
// While the record of the survivor is contested (package node/barrier), the absent peer may get the vote of the QDevice
// and continue after a timed wait. Its files are those from before it left. They do not show that guests here have since
// been frozen or have left HA, or that HA was disarmed, so only a reset of this node keeps them from running twice.
//
// Invariant: if the watchdog was needed at any time since the peer last had the files of this node, it stays open until
// the contest ends, with or without services. It is opened again after a boot, so the hold is part of the answer.
//
// A node that was idle or disarmed before its peer left is not held. The peer's files rely on no watchdog here, and the
// administrator may count on no node being reset.
type hold struct {
	relied bool // the files of the peer may rely on the watchdog
	active bool // see [ha.Answer.Holds]
	logged bool
}

// InheritHold continues the hold of the previous process, which may have run before a boot.
func (p *Lock) InheritHold(last *ha.LRMStatus) {
	diedArmed := last.ListsGuests() && !last.WatchdogClosed
	p.hold = hold{relied: last.Answer.Holds || diedArmed, active: last.Answer.Holds}
	for _, sid := range last.Answer.Released {
		p.disarm.managed[sid] = true
	}
}

// UpdateHold begins or ends the hold for a new answer to the sync barrier, and adds the result to that answer.
// lockIsNeeded is whether the manager status needs this node's lock.
func (p *Lock) UpdateHold(answer *ha.Answer, lockIsNeeded bool) {
	isNeeded := lockIsNeeded || p.lease.Armed()
	if answer.Current && !answer.Contested {
		p.hold = hold{relied: isNeeded}
		return
	}
	p.hold.relied = p.hold.relied || isNeeded
	p.hold.active = p.hold.active || answer.Contested && p.hold.relied
	if !p.hold.active {
		return
	}
	answer.Holds = true
	isListed := func(sid ha.SID) bool { return p.round.Manager.ServiceStatus[sid] != nil }
	answer.Released = slices.DeleteFunc(slices.Sorted(maps.Keys(p.disarm.managed)), isListed)
}

// IsHeld reports whether the watchdog has to be open even if no guest runs.
//
// That is not so while this node is being put out of service: by its own shutdown or that of the cluster, by a fencing,
// or by a stop on isolation. Nobody starts a guest by hand then, and the disarm check still covers those that run.
func (p *Lock) IsHeld() bool {
	clusterIsShutDown := p.round.Cluster != nil && p.round.Mode == ha.ModeDisarm
	isOutOfService := p.shutdown.OfNode() || clusterIsShutDown || p.round.FenceRequested() || p.disarm.isQuiescing
	return p.hold.active && !isOutOfService
}

// logHold says once why the watchdog of a held node is not closed.
func (p *Lock) logHold() {
	if !p.hold.logged {
		p.hold.logged = true
		p.round.Logf(ha.LevelNotice, "", "the watchdog stays open until the absent nodes are back or confirmed off, because they may still continue alone")
	}
}

// heldGuest returns a running guest that the absent peer may start too, or "". After a boot, the guests that have left
// HA start with the quorum, long before the LRM can take its lock.
func (p *Lock) heldGuest() ha.SID {
	if !p.hold.active {
		return ""
	}
	isManaged := func(sid ha.SID) bool { return p.disarm.managed[sid] }
	guests := p.round.Processes(isManaged, maps.Keys(p.disarm.managed))
	if i := slices.IndexFunc(guests, p.round.IsRunning); i >= 0 {
		return guests[i]
	}
	return ""
}
