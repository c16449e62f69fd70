package barrier

import (
	"slices"

	"pveha/internal/ha"
)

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
func (r *Barrier) EnsureGuestLists() bool {
	v, quorate := r.look()
	if quorate && !r.listed {
		r.awaitAll(v)
	}
	return quorate && r.listed
}

// CollectReplies returns how the other nodes have answered since the last call of Ask.
func (r *Barrier) CollectReplies() ha.Replies {
	v, quorate := r.look()
	if !quorate || !r.listen(v) {
		return ha.Replies{}
	}
	replies := ha.Replies{Current: map[string]bool{}, Complete: r.awaitAll(v)}
	for node, at := range r.call.lastWrite {
		replies.Current[node] = v.online[node] && r.env.Monotonic()-at <= maxAnswerAge
	}
	return replies
}

// awaitAll collects answers, and reports whether none is outstanding.
func (r *Barrier) awaitAll(v view) bool {
	c := &r.call
	switch {
	case c.complete:
	case len(v.online) == 1 || r.env.Monotonic() >= c.until:
		c.complete = true
	case r.listen(v):
		r.adoptDown(v)
		outstanding := v.nodes(r.outstanding)
		c.complete = len(outstanding) == 0
		if !c.complete && !r.listed {
			r.trustIntactLists(v, outstanding)
		}
	}
	if c.complete && !r.listed {
		r.setListed(v)
	}
	return r.expect(c.complete)
}

func (r *Barrier) setListed(v view) {
	r.listed = true
	r.rejoined, r.crashed = false, false
	r.reports.run(v) // the values of a silent node may have arrived late
}

// outstanding reports whether a node may run guests under its watchdog that the files do not show.
func (r *Barrier) outstanding(node string) bool {
	c, v := &r.call, r.last
	switch {
	case node == r.node || c.answered[node] != nil:
		return false
	case c.listless[node]:
		return r.awaitsListless(node)
	case v.online[node]:
		return true
	case v.alike() || c.off[node]:
		return false
	}
	return !r.down[node] || r.lostByAnother(node)
}

// awaitsListless decides about a node whose LRM publishes no list, such as the Perl one. While this
// node was away, it may have started guests by orders that a join has discarded.
//
// After a crash the Perl LRM waits until its old lock has expired, so ours waits as long. Otherwise
// a wait helps only if the join has cost that node its lock, so that it is about to be reset. An LRM
// in that state no longer writes its status.
func (r *Barrier) awaitsListless(node string) bool {
	c := &r.call
	if !r.rejoined || c.signs[node].lrm == 0 || c.off[node] {
		return false
	}
	canGoOnAlone := r.last.mayGoOn(func(other string) bool { return other != r.node && (c.listless[other] || r.last.isOffline(other)) })
	return r.crashed || canGoOnAlone && c.statusWrites[node] < 2
}

// lostByAnother reports whether an online node has seen an offline one within the time to die.
func (r *Barrier) lostByAnother(node string) bool {
	for other, lost := range r.call.lost {
		if other != r.node && r.last.online[other] && slices.Contains(lost, node) {
			return true
		}
	}
	return false
}

// noteDown records the nodes that this one, having quorum all the time, has not seen for the time to die.
func (r *Barrier) noteDown(v view) {
	for node, online := range v.online {
		switch {
		case online:
			delete(r.down, node)
		case !v.alike() && r.seen-max(r.met[node], r.quorateSince) >= SelfFenceTimeout:
			r.down[node] = true
		}
	}
}

// adoptDown records the offline nodes that are confirmed off, or that an answer names as down. A node
// that has just booted cannot know that by itself.
func (r *Barrier) adoptDown(v view) {
	for _, node := range v.nodes(v.isOffline) {
		if _, confirmed := r.confirmed(node); confirmed && !r.mayReturnAsSurvivor(v, node) {
			r.call.off[node] = true
			r.down[node] = true
			r.VoidReport(node)
		}
		for _, answer := range r.call.answered {
			if slices.Contains(answer.Down, node) && !r.lost(node) {
				r.down[node] = true
			}
		}
	}
}
