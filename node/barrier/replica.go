package barrier

import (
	"cmp"
	"slices"

	"pveha/internal/ha"
)

// replica decides whether the local replica is current, which means that no other nodes can have continued with newer
// files.
//
// Invariant: once current is set, it holds until the period of quorum ends, and awaits is empty.
type replica struct {
	current bool
	awaits  []string // the offline nodes that may have continued without this one
	// timedSince is the time since which that wait needs no administrator, or 0 while it does.
	timedSince ha.Instant
	waitEnds   ha.Instant // valid if the wait is timed
}

func (r *replica) waitIsTimed() bool { return len(r.awaits) > 0 && r.timedSince != 0 }

// updateWait finds the offline nodes that may have continued without this one. If some of them need the
// administrator, only those are awaited.
//
// A node is not awaited if it is confirmed off, or if the survivor has missed nothing of it. It gets the time to fence
// itself if it is unlikely to have continued, or if start-alone accepts that risk.
func (r *replica) updateWait(in inputs, s *survivor) {
	r.awaits = nil
	if !in.canHaveQuorum(in.isOffline) {
		r.timedSince = 0
		return
	}
	var timed, unknown []string
	for _, node := range in.nodes(in.isOffline) {
		switch {
		case in.isConfirmed(node), s.hasMissedNothingOf(node):
		case in.startAlone, s.hasLeft(node), in.hasStandingConfirmation(node):
			timed = append(timed, node)
		default:
			unknown = append(unknown, node)
		}
	}
	lostEarlier := in.lostEarlier(unknown)
	unknown = slices.DeleteFunc(unknown, func(node string) bool { return slices.Contains(lostEarlier, node) })
	if len(unknown) > 0 {
		r.timedSince = 0
		r.awaits = unknown
		return
	}
	r.timedSince = cmp.Or(r.timedSince, in.now)
	began := in.stableSince
	if len(lostEarlier) > 0 { // they may have had quorum until the administrator switched the others off
		began = max(began, r.timedSince)
	}
	r.waitEnds = began + SelfFenceTimeout + 1
	if in.now < r.waitEnds {
		r.awaits = slices.Sorted(slices.Values(append(timed, lostEarlier...)))
	}
}

// lostEarlier selects the nodes that the cluster had lost while it still had a master, provided
// that they cannot have quorum by themselves. Once the other absent nodes are confirmed off, these
// have no quorum and fence themselves.
func (in inputs) lostEarlier(nodes []string) []string {
	isLostEarlier := func(node string) bool { return slices.Contains(nodes, node) && in.masterOutlived(node) }
	if in.allowsSplitBrain() || in.canHaveQuorum(isLostEarlier) {
		return nil
	}
	return in.nodes(isLostEarlier)
}

// verify sets current if the answers allow that, and reports whether this node thereby continues without the offline
// nodes.
//
// Newer files can only have been written by a quorum, so it is enough that the nodes that have not answered cannot form
// one. The word of a daemon that is itself current is enough too. Otherwise every online node must have answered, and
// the wait for the offline nodes must be over.
func (r *replica) verify(in inputs) (continuesAlone bool) {
	mayHaveNewerFiles := func(node string) bool {
		return !in.request.hasReached(in.membership, node, 1) && !in.hasNothingNewer(node)
	}
	isCurrent := func(node string) bool { return in.request.isAnsweredBy(node) && in.request.nodes[node].answer.Current }
	// A master writes only on a current replica. Its first write may have been in flight at the time of the request.
	localMasterIsCurrent := in.request.nodes[in.local].writes >= 2
	switch {
	case !in.canHaveQuorum(mayHaveNewerFiles):
	case localMasterIsCurrent, slices.ContainsFunc(in.all(), isCurrent):
	case len(r.awaits) == 0 && slices.Equal(in.nodes(mayHaveNewerFiles), in.nodes(in.isOffline)):
		continuesAlone = true
	default:
		return false
	}
	*r = replica{current: true}
	return continuesAlone
}

// isReplicated reports whether every possible quorum has the files up to the request. Nodes that would wait for this
// one before they continue need not have them. writer has them in any case.
//
// A node's first write after the request may have been in flight before it. Only the second shows that the request has
// arrived.
func (in inputs) isReplicated(writer string, answeredSinceJoin map[string]bool) bool {
	mayLackFiles := func(node string) bool {
		reached := in.request.hasReached(in.membership, node, 2) || in.reachedByProbe(node, answeredSinceJoin[node])
		return node != writer && !reached
	}
	if !in.canHaveQuorum(mayLackFiles) {
		return true
	}
	published := in.statuses[in.local].Answer
	recordHolds := !published.Contested && published.Fingerprint == in.fingerprintOf(published.Left)
	wouldWait := func(node string) bool { return in.isOffline(node) && slices.Contains(published.Left, node) }
	return recordHolds && all(in.nodes(mayLackFiles), wouldWait)
}
