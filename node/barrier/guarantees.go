package barrier

import (
	"slices"

	"pveha/internal/ha"
)

// EnsureCurrent reports whether this node has quorum and no other nodes can have continued with
// newer files. Once established, that holds until quorum is lost.
func (b *Barrier) EnsureCurrent() bool {
	if !b.refresh() {
		return false
	}
	if b.members.alwaysConsistent() {
		b.replica = replica{current: true}
		return true
	}
	if !b.replica.current {
		b.verifyReplica()
	}
	if b.replica.current {
		b.reviewAbsent()
	}
	return b.pollUnless(b.replica.current)
}

func (b *Barrier) verifyReplica() {
	in, answered := b.collectAnswers()
	if !answered { // a node that cannot write its request still has to say what it waits for
		f, err := b.readFiles(b.members.view)
		if err != nil {
			return
		}
		in = b.inputsWith(f)
	}
	b.survivor.resumeAfterShortLoss(in)
	b.replica.updateWait(in, &b.survivor)
	if answered && b.replica.verify(in) {
		b.survivor.setLeft(in.nodes(in.isOffline))
	}
	b.logWait(in)
	if b.replica.current {
		b.exchange.unblock(in.view)
		b.recordContacts()
	} else if answered {
		b.writeProbe()
	}
}

// reviewAbsent asks the members about the offline nodes that are not known to be down, at most once a second.
func (b *Barrier) reviewAbsent() {
	m := b.members
	undecided := m.nodes(func(node string) bool { return m.isOffline(node) && !b.IsDown(node) })
	if len(undecided) == 0 {
		return
	}
	// No event announces that a time has passed. A master that saw the node leave measures that time itself.
	leftUnseen := func(node string) bool { return !m.seenSince(node, m.quorateSince) }
	if b.daemon == lrmDaemon && slices.ContainsFunc(undecided, leftUnseen) {
		b.env.Poll()
	}
	if b.reviewed == m.now {
		return
	}
	b.reviewed = m.now
	if in, answered := b.collectAnswers(); answered {
		b.concludeDown(in)
	}
}

func (b *Barrier) concludeDown(in inputs) {
	for _, node := range in.nodes(in.isSwitchedOff) {
		b.VoidReport(node)
	}
	b.absent.conclude(in, &b.survivor)
	b.recordContacts()
}

// EnsureReplicated reports whether every possible quorum has the files as they were at the last
// call of RestartBarrier. Nodes that would wait for this one before they continue need not have
// them. writer is the node that wrote the change in question, and so has it already.
func (b *Barrier) EnsureReplicated(writer string) bool {
	quorate := b.refresh()
	hasWrite := func(node string) bool { return node == b.node || node == writer }
	everyQuorumHasWrite := b.members.online != nil && b.members.excludeQuorum(hasWrite)
	if b.members.corosync.Agreed() || everyQuorumHasWrite {
		return true
	}
	if !quorate {
		return false
	}
	if in, answered := b.collectAnswers(); answered {
		if in.isReplicated(writer, b.lists.answered) {
			return true
		}
		b.logContest()
		b.writeProbe()
	}
	return b.pollUnless(false)
}

// EnsureGuestLists reports whether the guest lists in the files, together with [Barrier.CollectClaims], can be trusted
// for a start.
func (b *Barrier) EnsureGuestLists() bool {
	quorate := b.refresh()
	if quorate && !b.lists.trusted {
		b.awaitAll()
	}
	return quorate && b.lists.trusted
}

// awaitAll collects answers, and reports whether none is outstanding.
func (b *Barrier) awaitAll() bool {
	if len(b.members.online) == 1 || b.members.now >= b.request.until {
		b.request.complete = true
	}
	if b.request.complete {
		b.trustLists(nil)
		return true
	}
	in, answered := b.collectAnswers()
	if !answered {
		return b.pollUnless(false)
	}
	b.concludeDown(in)
	outstanding := b.outstanding()
	b.request.complete = len(outstanding) == 0
	b.lists.timeSilence(in, outstanding)
	stayedEnded := func(node string) bool { return b.absent.stayedEnded(in, &b.survivor, node) }
	if b.request.complete || b.lists.canSkip(in, outstanding, stayedEnded) {
		b.trustLists(outstanding)
	}
	return b.pollUnless(b.request.complete)
}

func (b *Barrier) outstanding() []string {
	return b.lists.outstanding(b.members, &b.request, &b.exchange.reports, b.IsDown)
}

func (b *Barrier) trustLists(skipped []string) {
	if !b.lists.trusted {
		b.lists.trust(skipped)
		b.exchange.run(b.members.view) // the values of a silent node may have arrived late
	}
}

// CollectReplies returns how the other nodes have answered since the last call of RestartBarrier.
func (b *Barrier) CollectReplies() ha.Replies {
	if !b.refresh() {
		return ha.Replies{}
	}
	if _, answered := b.collectAnswers(); !answered {
		return ha.Replies{}
	}
	replies := ha.Replies{Current: map[string]bool{}, Complete: b.awaitAll()}
	for node, seen := range b.request.nodes {
		if seen.lastWrite != 0 {
			replies.Current[node] = b.members.isOnline(node) && b.env.Monotonic().Sub(seen.lastWrite) <= maxAnswerAge
		}
	}
	return replies
}

// EnsureFresh reports whether an LRM has written this status since the last join, so that it cannot
// be the result of a rollback. It writes a request if necessary.
func (b *Barrier) EnsureFresh(node string, status *ha.LRMStatus) bool {
	quorate := b.refresh()
	if !quorate || b.members.alwaysConsistent() {
		return quorate
	}
	_, answered := b.collectAnswers()
	answer := b.request.nodes[node].answer
	return b.pollUnless(answered && answer != nil && answer.Equal(status.Answer))
}

// pollUnless schedules another round if an answer is outstanding, and returns its argument.
func (b *Barrier) pollUnless(answered bool) bool {
	if !answered {
		b.env.Poll()
	}
	return answered
}
