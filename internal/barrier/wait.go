package barrier

import "pveha/internal/ha"

// These methods say why the last call of Current or Listed has returned false. They read no file and
// change nothing. Deadlines are by the monotonic clock.

// ExplainNotCurrent returns what [Barrier.EnsureCurrent] waits for.
func (r *Barrier) ExplainNotCurrent() ha.Wait {
	switch {
	case len(r.awaits) == 0:
		heard := r.heard(r.last, 1)
		silent := r.last.nodes(func(node string) bool { return r.last.isOnline(node) && !heard(node) })
		return ha.WaitCurrent.UntilEvent(silent...)
	case r.timed:
		return ha.WaitCurrent.Until(r.waitEnds, r.awaits...)
	}
	return ha.WaitCurrent.UntilAdminActs(r.awaits...)
}

// ExplainNotListed returns what [Barrier.EnsureGuestLists] waits for.
func (r *Barrier) ExplainNotListed() ha.Wait {
	return ha.WaitLists.Until(r.call.until, r.last.nodes(r.outstanding)...)
}
