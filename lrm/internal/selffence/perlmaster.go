package selffence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// A Perl master takes every free agent lock as confirmation that the node is dead, and pve-ha-go before 0.17 does
// so in nearly all cases. The rules in this file shorten the window in which a guest runs here without a watchdog,
// but cannot eliminate it. A current pve-ha-go master is safe without them. They always apply nevertheless, because
// the next master may be of another kind.

// FrozenWithoutLock reports whether this node has frozen services while the LRM does not hold its lock. The LRM
// must not write a new status in that situation: the master would unfreeze the services, and they would run
// unprotected. An unfit node without guests is the exception, because only unfrozen services can leave it.
func (p *Lock) FrozenWithoutLock() bool {
	if p.unfit && len(p.round.Guests(true)) == 0 {
		return false
	}
	return p.shutdown.Mode() == ha.ModeActive && !p.HoldsLock() && p.round.HasFrozen()
}

// SetUnfit records whether the node is unable to run guests, see [ha.Fitness].
func (p *Lock) SetUnfit(unfit bool) { p.unfit = unfit }

// MayBeUnfrozen reports whether the master may have unfrozen services that this node still sees as frozen. That is
// possible until the LRM has published its current mode: as long as its status says "active", the master unfreezes
// services even if the LRM has lost its lock.
func (p *Lock) MayBeUnfrozen() bool {
	modeIsPublished := p.published != nil && p.published.mode == p.shutdown.Mode()
	return p.round.HasFrozen() && !modeIsPublished
}

// ProtectGuests opens or updates the watchdog if guests run here without the lock, or if a live migration may bring
// one. A Perl LRM starts a migration even if the target does not hold its lock. If there are no such guests,
// ProtectGuests tries to close the watchdog, which would otherwise expire.
//
// It must only be called while the node has quorum and is not to be fenced.
func (p *Lock) ProtectGuests() {
	if !p.expectsGuest() && len(p.round.Guests(p.lease.Armed())) == 0 && p.heldGuest() == "" {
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

// expectsGuest reports whether a live migration may bring a guest. A stale replica is no reason to open the watchdog.
func (p *Lock) expectsGuest() bool {
	if !p.round.ExpectsRunningVM() {
		return false
	}
	return p.lease.Armed() || p.env.EnsureCurrent()
}

// ViewMayBeStale reports whether this node may have missed writes of other nodes, because its view of the cluster
// file system is inconsistent or its own last write has failed.
func (p *Lock) ViewMayBeStale() bool { return !p.round.Consistent || p.published == nil }

// ArmForGuests opens the watchdog if managed guests run here while the lock cannot be requested. A live migration
// from a Perl LRM may have brought them. It never updates the watchdog, so the node is reset unless the cluster
// answers in time.
func (p *Lock) ArmForGuests() {
	if p.lease.Armed() {
		return
	}
	sid := p.guestNeedingWatchdog()
	if sid == "" {
		return
	}
	p.round.LogProblem(ha.LevelWarning, sid, "service '%s' runs here without the agent lock, and the cluster does not answer", sid)
	if err := p.lease.Arm(); err != nil {
		p.round.LogProblem(ha.LevelErr, sid, "%v", err)
	}
}

// guestNeedingWatchdog returns a running guest that another node may start too, or "".
func (p *Lock) guestNeedingWatchdog() ha.SID {
	if sid := p.heldGuest(); sid != "" || p.shutdown.Mode() == ha.ModeDisarm {
		return sid
	}
	for _, sid := range slices.Sorted(maps.Keys(p.round.Services)) {
		if p.round.IsRunning(sid) && p.round.Services[sid].State.Active() {
			return sid
		}
	}
	return ""
}
