package barrier

import "pveha/internal/ha"

// maxAnswerAge is for how many seconds an answer counts as current without a further write of that
// LRM. One that runs writes its status at least every 22 seconds.
const maxAnswerAge = 30

// EnsureGuestLists reports whether the guest lists in the files can be trusted for a start.
//
// A join may replace the files by a stale copy, in which a guest belongs to this node although it
// runs on another. So after each join and each loss of quorum, every other node has to list its
// guests again, be confirmed off, or stay silent until an open watchdog has reset it. Guests under a
// closed watchdog are covered by [Barrier.CollectClaims]. So are those of a silent node whose list is known to
// be intact, see silent.go.
func (b *Barrier) EnsureGuestLists() bool {
	v, quorate := b.refresh()
	if quorate && !b.listed {
		b.awaitAll(v)
	}
	return quorate && b.listed
}

// CollectReplies returns how the other nodes have answered since the last call of RestartBarrier.
func (b *Barrier) CollectReplies() ha.Replies {
	v, quorate := b.refresh()
	if !quorate || !b.collectAnswers(v) {
		return ha.Replies{}
	}
	replies := ha.Replies{Current: map[string]bool{}, Complete: b.awaitAll(v)}
	for node, at := range b.request.lastWrite {
		replies.Current[node] = v.online[node] && b.env.Monotonic()-at <= maxAnswerAge
	}
	return replies
}

// awaitAll collects answers, and reports whether none is outstanding.
func (b *Barrier) awaitAll(v view) bool {
	req := &b.request
	switch {
	case req.complete:
	case len(v.online) == 1 || b.env.Monotonic() >= req.until:
		req.complete = true
	case b.collectAnswers(v):
		b.concludeDown(v)
		outstanding := v.nodes(b.outstanding)
		req.complete = len(outstanding) == 0
		if !req.complete && !b.listed {
			b.trustIntactLists(v, outstanding)
		}
	}
	if req.complete && !b.listed {
		b.setListed(v)
	}
	return b.pollUnless(req.complete)
}

func (b *Barrier) setListed(v view) {
	b.listed = true
	b.rejoined, b.crashed = false, false
	b.reports.run(v) // the values of a silent node may have arrived late
}

// outstanding reports whether a node may run guests under its watchdog that the files do not show.
func (b *Barrier) outstanding(node string) bool {
	req, v := &b.request, b.last
	switch {
	case node == b.node || req.answered[node] != nil:
		return false
	case req.legacy[node]:
		return b.awaitsLegacyLRM(node)
	case v.online[node]:
		return true
	case v.alwaysConsistent() || req.off[node]:
		return false
	}
	return !b.IsDown(node)
}

// awaitsLegacyLRM decides about a node whose LRM publishes no list, such as the Perl one. While this
// node was away, it may have started guests by commands that a join has discarded.
//
// After a crash the Perl LRM waits until its old lock has expired, so this one waits as long. Otherwise
// a wait helps only if the join has cost that node its lock, so that it is about to be reset. An LRM
// in that state no longer writes its status.
func (b *Barrier) awaitsLegacyLRM(node string) bool {
	req := &b.request
	if !b.rejoined || req.stamps[node].lrm == 0 || req.off[node] {
		return false
	}
	ignoresBarrier := func(other string) bool { return req.legacy[other] || b.last.isOffline(other) }
	canContinueAlone := b.last.canHaveQuorum(func(other string) bool { return other != b.node && ignoresBarrier(other) })
	mayAwaitReset := canContinueAlone && req.statusWrites[node] < 2
	return b.crashed || mayAwaitReset
}
