package selffence

import "pveha/internal/ha"

// reviewGrace decides whether the refresh that has just succeeded is followed by a grace period.
//
// The grace period relies on the lifetime of the lock, which each node counts from the last refresh that it has seen. On
// the replica of a node that has been absent, the lock has long expired. If that node gains quorum without receiving the
// current files, a Perl master there waits only for its fence delay, which just covers the timeouts of a Perl LRM. A
// pve-ha-go master also waits for the published self-fencing timeout.
//
// There is therefore no grace period while such a node may be absent. A node that has just joined may not have the
// files yet, so it must be a member both before and after a refresh.
func (p *Lock) reviewGrace() {
	absent, err := p.env.PerlNodeMayBeAbsent()
	if err != nil {
		return // the last decision stands
	}
	suspend := absent || p.perlWasAbsent
	p.perlWasAbsent = absent
	if suspend == p.lease.GraceSuspended() {
		return
	}
	p.lease.SuspendGrace(suspend)
	switch {
	case p.lease.PublishedTimeouts().Grace == 0: // it makes no difference
	case suspend:
		p.round.Logf(ha.LevelInfo, "", "the watchdog has no grace period while a node of this mixed cluster is offline")
	default:
		p.round.Logf(ha.LevelInfo, "", "the watchdog has its grace period again")
	}
}
