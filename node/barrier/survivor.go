package barrier

import "slices"

// survivor is the record of a node that continues without nodes that could have quorum by themselves.
//
// Each half of a cluster with a QDevice can get quorum, so a half that comes up alone cannot tell from the votes
// whether its files are the newest. The half that has continued records the other one in [ha.Answer.Left], as a Galera
// node does with safe_to_bootstrap. The record is in the node's own replica, so it is lost together with the data that
// it describes if a join replaces that. states.go has its states, and ownabsence.go decides what remains of it
// after an absence.
//
// The record does not prove that the other half has stayed off. That half has lost quorum by the time this one has it,
// so the record only allows a timed wait in place of a wait for the administrator.
//
// Invariants, which crm/model/copies.pml checks:
//   - The record ends when the other half is seen, or has written to this replica.
//   - Both halves may have a record after a short loss of quorum, but then both records are contested. A node with a
//     contested record keeps its watchdog open, so the timed wait of the other half is safe.
//   - With start-alone, the other half needs no record to continue. The record then stays contested until that half
//     is back or confirmed off, even if the option is removed from the local replica.
//   - A half that may have missed something starts no guest in its first SelfFenceTimeout seconds with quorum, even
//     after a confirmation.
type survivor struct {
	state
	boot        string   // see [ha.Answer.Boot]
	left        []string // see [ha.Answer.Left]; sorted
	fingerprint string   // of the nodes in left; "" until it is taken
	comeback
}

// comeback is what the length of this node's absence proves, for the period of quorum that has followed it.
type comeback struct {
	missedNothing bool // the nodes in the record cannot have started a guest meanwhile
	mayResume     bool // no other half can have got a settled record meanwhile
}

// shortAbsence is the longest absence that another half cannot have used, in seconds. The margin is the time for which
// a node may still count the vote of a QDevice that it can no longer reach.
const shortAbsence = SelfFenceTimeout - 10

func (s *survivor) hasLeft(node string) bool { return slices.Contains(s.left, node) }

func (s *survivor) lacksFingerprint() bool { return len(s.left) > 0 && s.fingerprint == "" }

// hasMissedNothingOf reports whether this node has continued without another, which cannot have started a guest since.
func (s *survivor) hasMissedNothingOf(node string) bool { return s.missedNothing && s.hasLeft(node) }

// setLeft changes the nodes of the record.
func (s *survivor) setLeft(nodes []string) {
	switch {
	case slices.Equal(s.left, nodes):
		return
	case len(nodes) == 0:
		s.apply(recordEnded)
	case !all(nodes, s.hasLeft):
		s.apply(nodeAdded)
	}
	s.left = nodes
	s.fingerprint = ""
}

// dropOnline removes the nodes that have returned.
func (s *survivor) dropOnline(v view) {
	s.setLeft(slices.DeleteFunc(slices.Clone(s.left), v.isOnline))
}

// dropIfRewritten ends the record if one of its nodes has written since. A daemon writes a request before it does
// anything else, so the files show a return even if no daemon was running here to see it.
func (s *survivor) dropIfRewritten(f files) {
	if s.fingerprint != "" && s.fingerprint != f.fingerprintOf(s.left) {
		s.setLeft(nil)
	}
}

// resumeAfterShortLoss gives a record to a node that has lost its quorum together with the other half, and has
// regained it first. A half with release 0.18 to 0.20 does not expect that, and may have closed its watchdog. The Perl
// stack closes it in any case.
func (s *survivor) resumeAfterShortLoss(in inputs) {
	offline := in.nodes(in.isOffline)
	expectsNoContest := func(node string) bool { return in.generation(node) != perlLike && in.generation(node) != contesting }
	if !s.mayResume || len(s.left) > 0 {
		return
	}
	if in.quorumAlternates() && !slices.ContainsFunc(offline, expectsNoContest) {
		s.setLeft(offline)
		s.missedNothing = false
	}
}

// rejoin ends the record of a node with a current replica, because the offline nodes cannot continue alone. A node
// that is merely online may still have a record of its own, until the request reaches it.
func (s *survivor) rejoin(m membership, r *request) {
	s.setLeft(nil)
	hasReplica := func(node string) bool { return r.hasReached(m, node, 2) }
	if !s.hasStayed() && r.nonce != "" && m.excludeQuorum(hasReplica) {
		s.apply(shared)
	}
}

// addDeparted records the offline nodes without which a node with a current replica has continued. The minority of a
// partition may also see nodes leave before it loses quorum. So a departure counts only after this node has
// successfully written that the node is lost.
func (s *survivor) addDeparted(in inputs) {
	written := in.statuses[in.local].Answer.Lost
	s.setLeft(in.nodes(func(node string) bool {
		if !in.isLost(node) {
			return in.isOffline(node)
		}
		lossIsWritten := slices.Contains(written, node) && in.now > in.stableSince+1
		return lossIsWritten || s.hasLeft(node)
	}))
}

// settle applies the events that concern a contested record.
func (s *survivor) settle(in inputs) {
	if in.startAlone {
		s.apply(optionSeen)
	}
	if in.now.Sub(in.stableSince) >= SelfFenceTimeout { // the other half's loss of quorum is no longer short
		s.apply(quorumKept)
	}
	if s.cannotBeContested(in) {
		s.apply(cannotContest)
	}
}

// cannotBeContested reports whether an open watchdog here would add nothing, because the other half either waits for
// this node, or does not depend on a timed wait.
func (s *survivor) cannotBeContested(in inputs) bool {
	mayContest := func(node string) bool {
		_, inCluster := in.statuses[node]
		if !inCluster {
			return false
		}
		confirmedOff := in.isConfirmed(node) || in.hasStandingConfirmation(node)
		knowsContests := in.generation(node) == contesting || in.generation(node) == unreadable
		wouldWait := in.hasShutDown(node) && !s.hasStartAlone()
		return knowsContests && !confirmedOff && !wouldWait
	}
	hasSettled := func(member string) bool {
		answer := in.request.nodes[member].answer
		if member == in.local || answer == nil {
			return false
		}
		return answer.Current && !answer.Contested && slices.Equal(answer.Left, s.left)
	}
	othersKeepQuorum := !in.quorumAlternates()
	return othersKeepQuorum || !slices.ContainsFunc(s.left, mayContest) || slices.ContainsFunc(in.nodes(in.isOnline), hasSettled)
}

// hasShutDown reports whether the last known LRM of a node has ended for a shutdown, without being a survivor.
func (in inputs) hasShutDown(node string) bool {
	status := in.statuses[node]
	isLatest := isAsRecentAs(status, in.reports.table[node].Version)
	return isLatest && status.Farewell != "" && len(status.Answer.Left) == 0
}

// mayReturnAsSurvivor reports whether an offline node could still come back from a short absence, and start
// guests without a wait. A Perl LRM waits for its old lock instead.
func (in inputs) mayReturnAsSurvivor(node string) bool {
	mayHaveContinued := !in.alwaysConsistent() && in.quorumAlternates() && !in.seenSince(node, in.quorateSince)
	absenceIsShort := in.now.Sub(in.quorateSince) < SelfFenceTimeout
	return mayHaveContinued && absenceIsShort && in.generation(node) != perlLike
}
