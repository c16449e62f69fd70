package barrier

import (
	"maps"

	"pveha/internal/ha"
)

// guestLists decides whether the guest lists in the files can be trusted for a start.
//
// A join may replace the files by a stale replica, in which a guest belongs to this node although it runs on another.
// So after each join and each loss of quorum, every other node has to list its guests again, be down, or stay silent
// until an open watchdog has reset it. Guests under a closed watchdog are covered by the guest reports.
//
// Most joins roll nothing back. An LRM issues a new version of its guest report when it starts and before it takes on
// a guest, so a list with the latest version is intact. If that LRM can start no more guests, its node is skipped, and
// only the guests on its list wait.
//
// Invariants:
//   - While trusted is set, every guest that runs under a watchdog is on a list that this node can read.
//   - No node is skipped until a quorum has answered. [absentNodes] on the other nodes depends on that.
type guestLists struct {
	trusted  bool
	answered map[string]bool    // the nodes that have answered since the last join
	skipped  []string           // the nodes that were not waited for since then
	silent   map[string]silence // the members that were awaited, and have been online ever since

	// These matter only beside an LRM without a list, and end when trusted is set.
	wasAwayLong bool // other nodes have had the time to continue without this one
	wasReset    bool // this node was reset with guests that the files still assign to it
}

// silence records since when a member has not answered, and what it wrote last.
type silence struct {
	since   ha.Instant
	written ha.Epoch
	version int64
}

func newGuestLists() guestLists {
	return guestLists{answered: map[string]bool{}, silent: map[string]silence{}}
}

// advance takes the next view.
func (l *guestLists) advance(v view, c change) {
	maps.DeleteFunc(l.silent, func(node string, _ silence) bool { return c == newQuorum || v.isOffline(node) })
	if c >= join && !v.alwaysConsistent() {
		l.trusted = false
		l.skipped = nil
		clear(l.answered)
	}
}

// noteLongAbsence is called when this node gets quorum, unless it had a current replica a moment ago.
func (l *guestLists) noteLongAbsence(wasReset bool) {
	l.wasAwayLong = true
	l.wasReset = l.wasReset || wasReset
}

func (l *guestLists) noteAnswers(r *request) {
	for node := range r.nodes {
		if r.isAnsweredBy(node) {
			l.answered[node] = true
		}
	}
}

// trust ends the wait.
func (l *guestLists) trust(skipped []string) {
	l.trusted = true
	l.skipped = skipped
	l.wasAwayLong = false
	l.wasReset = false
}

// outstanding returns the nodes that may run guests under their watchdog that the files do not show.
func (l *guestLists) outstanding(m membership, r *request, known *reports, isDown func(node string) bool) []string {
	v := m.view
	return v.nodes(func(node string) bool {
		switch {
		case node == v.local, r.isAnsweredBy(node), isDown(node):
			return false
		case r.nodes[node].perlLike && !known.mayContradict(m, node, r.nodes[node].statusTime):
			return l.awaitsPerlLike(v, r, node)
		}
		return v.isOnline(node) || !v.alwaysConsistent()
	})
}

// awaitsPerlLike decides about a node whose LRM publishes no list, such as the Perl one. While this
// node was away, it may have started guests by commands that a join has discarded.
//
// After a crash the Perl LRM waits until its old lock has expired, so this one waits as long. Otherwise
// a wait helps only if the join has cost that node its lock, so that it is about to be reset. An LRM
// in that state no longer writes its status.
func (l *guestLists) awaitsPerlLike(v view, r *request, node string) bool {
	seen := r.nodes[node]
	hasEverWritten := seen.stamps != nil && seen.stamps.lrm != 0
	if !l.wasAwayLong || !hasEverWritten {
		return false
	}
	ignoresBarrier := func(other string) bool { return r.nodes[other].perlLike || v.isOffline(other) }
	mayAwaitReset := v.canHaveQuorum(ignoresBarrier) && seen.statusWrites < 2
	return l.wasReset || mayAwaitReset
}

// timeSilence notes since when the awaited members have neither written their status nor issued a report.
func (l *guestLists) timeSilence(in inputs, outstanding []string) {
	for _, node := range outstanding {
		next := silence{since: in.now, written: in.statuses[node].Timestamp, version: in.reports.table[node].Version}
		last, known := l.silent[node]
		stillSilent := known && last.written == next.written && last.version == next.version
		if in.isOnline(node) && !stillSilent {
			l.silent[node] = next
		}
	}
}

// canSkip reports whether all outstanding nodes can be skipped. stayedEnded decides that for an offline node.
func (l *guestLists) canSkip(in inputs, outstanding []string, stayedEnded func(node string) bool) bool {
	// An LRM without lists keeps no record of contacts that this node would have to end.
	hasNoticed := func(node string) bool {
		return node == in.local || in.request.isAnsweredBy(node) || in.request.nodes[node].perlLike
	}
	if !in.canHaveQuorum(hasNoticed) || !in.reports.haveArrived(in.membership) {
		return false
	}
	return all(outstanding, func(node string) bool {
		if in.isOffline(node) {
			return stayedEnded(node)
		}
		// An open watchdog would have reset it, however many nodes have joined meanwhile.
		silentForLong := in.generation(node) >= answering && in.now.Sub(l.silent[node].since) >= SelfFenceTimeout
		return silentForLong || in.hasInactiveLRM(node)
	})
}

// hasInactiveLRM reports whether the latest list of a member is known, and its LRM can add no guest to it without
// passing the barrier. That LRM has either ended, or is unable to write its request.
func (in inputs) hasInactiveLRM(member string) bool {
	latest := in.reports.table[member].Version
	if latest == 0 {
		return false
	}
	if in.reports.lists[member].Blocked == latest {
		return true
	}
	// If the silent nodes could have had quorum, only the node itself knows its latest version.
	isSilent := func(node string) bool { return node != in.local && !in.request.isAnsweredBy(node) }
	versionIsCertain := in.reports.firstHand[member] == latest || !in.canHaveQuorum(isSilent)
	status := in.statuses[member]
	return status.HasEnded() && trustedReport(status) == latest && versionIsCertain
}
