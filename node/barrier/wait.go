package barrier

import "pveha/internal/ha"

// These methods explain why the last call of EnsureCurrent or EnsureGuestLists returned false. They
// do no I/O and change nothing. Deadlines refer to the monotonic clock.

// ExplainNotCurrent returns what [Barrier.EnsureCurrent] waits for.
func (b *Barrier) ExplainNotCurrent() ha.Wait {
	switch {
	case len(b.awaits) == 0:
		heard := b.acknowledged(b.last, 1)
		silent := b.last.nodes(func(node string) bool { return b.last.isOnline(node) && !heard(node) })
		return ha.WaitCurrent.UntilEvent(silent...)
	case b.timed:
		return ha.WaitCurrent.Until(b.waitEnds, b.awaits...)
	}
	return ha.WaitCurrent.UntilAdminActs(b.awaits...)
}

// ExplainNotListed returns what [Barrier.EnsureGuestLists] waits for.
func (b *Barrier) ExplainNotListed() ha.Wait {
	return ha.WaitLists.Until(b.request.until, b.last.nodes(b.outstanding)...)
}
