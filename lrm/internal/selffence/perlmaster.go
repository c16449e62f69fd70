package selffence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// A master of the Perl stack takes every free lock for the death of its node, and a master of a
// release before 0.17 nearly every one. The rules in this file keep the time short in which a
// guest runs here without a watchdog. They cannot close it. Under our master no guest runs
// twice without them, but they always apply, as the next master may be another.

// FrozenWithoutLock reports whether frozen services are here and the LRM does not hold its
// lock. Its status must not be written then: the master would unfreeze them, and they would
// run without protection.
func (p *Lock) FrozenWithoutLock() bool {
	return p.shutdown.Mode() == ha.ModeActive && !p.HoldsLock() && p.round.HasFrozen()
}

// MayBeUnfrozen reports whether services are frozen, and the status does not say yet that this LRM ends or is disarmed.
// As long as it says "active", the master may have thawed the services of an LRM that has lost its lock.
func (p *Lock) MayBeUnfrozen() bool {
	return p.round.HasFrozen() && (p.published == nil || p.published.mode != p.shutdown.Mode())
}

// ProtectGuests opens or updates the watchdog if guests run here without the lock, or a
// live migration may bring one: LRMs of the Perl stack start it even if the target does not
// hold its lock. It comes before the try to take the lock, which may take long. If there
// are no such guests, it closes the watchdog, which would not be updated any more.
func (p *Lock) ProtectGuests() {
	expects := p.round.ExpectsRunningVM() && (p.lease.Armed() || p.env.EnsureCurrent())
	if !expects && len(p.round.Guests(p.lease.Armed())) == 0 {
		closed, err := p.CloseWatchdog()
		if err != nil {
			p.round.LogProblem(ha.LevelErr, "", "watchdog close failed - %v", err)
		}
		if closed {
			return
		}
	}
	if err := p.lease.UpdateWithoutLock(); err != nil {
		p.round.LogProblem(ha.LevelErr, "", "services run here without the agent lock, and without a watchdog - %v", err)
	}
}

// ViewMayBeStale reports whether this node may not see yet what others have written: its view
// of the cluster file system is not consistent, or the last write of its own has failed.
func (p *Lock) ViewMayBeStale() bool { return !p.round.Consistent || p.published == nil }

// ArmForGuests arms the watchdog if guests run here and the cluster cannot be asked for the
// lock. A live migration from an LRM of the Perl stack may have brought them. As with the
// lock, the node is reset unless the cluster answers in time.
func (p *Lock) ArmForGuests() {
	if p.shutdown.Mode() == ha.ModeDisarm || p.lease.Armed() {
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(p.round.Services)) {
		if !p.round.IsRunning(sid) || !p.round.Services[sid].State.Active() {
			continue
		}
		p.round.LogProblem(ha.LevelWarning, sid, "service '%s' runs here without the agent lock, and the cluster does not answer", sid)
		if err := p.lease.Arm(); err != nil {
			p.round.LogProblem(ha.LevelErr, sid, "%v", err)
		}
		return
	}
}
