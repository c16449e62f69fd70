package barrier

import (
	"cmp"
	"slices"

	"pveha/internal/ha"
)

// ownAbsence is what a daemon knows about the absence of its own node when it starts or regains quorum. Together with
// the last answer of the node's LRM, it decides whether the node is the [survivor].
type ownAbsence struct {
	boot             string
	sealed           bool       // the previous boot ended in a clean shutdown, see package seal
	wall             ha.Epoch   // the time by the wall clock
	lockRefreshed    ha.Epoch   // when the LRM has last refreshed its lock, by the same clock
	unobserved       ha.Seconds // the seconds since this process last saw a quorum; 0 for a new process
	savedFingerprint string     // the content of survivorFile
}

// survivorFile on the local disk repeats the fingerprint of the record, or has noRecord. pmxcfs does not sync each
// write, so a crash can bring back a record that had ended. So can a copy of its database that is restored on a
// reinstalled node. This file can refute such a record. It confirms none, because a save may have failed.
const (
	survivorFile = "survivor"
	noRecord     = "none"
)

// restore returns the survivor with which a period of quorum begins. A node that has published no record may still
// have continued alone: its LRM may have been stopped, may not have known the barrier, or may have gone down just after
// the others.
func (c ownAbsence) restore(in inputs) survivor {
	offline := in.nodes(in.isOffline)
	switch {
	case !c.mayInferRecord(in):
	case in.outlivedShutdown(offline):
		s := survivor{state: returnedSettled, left: offline}
		if in.startAlone {
			s.state = returnedContested
		}
		s.missedNothing = c.wasAwayBriefly(in.statuses[in.local])
		return s
	case c.continuedAsMaster(in, offline):
		return survivor{state: returnedContested, left: offline, comeback: comeback{missedNothing: c.wasJustUpgraded(in)}}
	}
	return c.restorePublished(in)
}

// mayInferRecord reports whether this node lacks a record that it needs, and other files may take its place.
func (c ownAbsence) mayInferRecord(in inputs) bool {
	last := in.statuses[in.local].Answer
	lacksRecord := len(last.Left) == 0 && !in.alwaysConsistent() && in.canHaveQuorum(in.isOffline)
	// An LRM that waits for the administrator has already refused the record in these files.
	refused := len(last.Awaits) > 0 && !last.Timed
	return lacksRecord && !refused && c.agreesWithDisk(in.statuses[in.local])
}

// restorePublished takes the record, if any, from the last answer of this node.
func (c ownAbsence) restorePublished(in inputs) survivor {
	own := in.statuses[in.local]
	last := own.Answer
	sameBoot := last.Boot == c.boot
	outlastsBoot := in.quorumAlternates() && c.agreesWithDisk(own)
	var s survivor
	if sameBoot || outlastsBoot {
		s = survivor{state: publishedState(last), boot: last.Boot, left: slices.Clone(last.Left), fingerprint: last.Fingerprint}
		s.dropIfRewritten(in.files)
	}
	s.missedNothing = c.wasCurrentJustNow(own) || c.survivorWasAwayBriefly(in, &s)
	s.mayResume = sameBoot && c.wasAwayBriefly(own) && own.Farewell == ""
	return s
}

// agreesWithDisk reports whether the answer of this node is from the current boot, or is not refuted by the local disk.
func (c ownAbsence) agreesWithDisk(own *ha.LRMStatus) bool {
	last := own.Answer
	keptNoFile := generationOf(own) == perlLike && last.Fingerprint == ""
	return last.Boot == c.boot || keptNoFile || c.savedFingerprint == cmp.Or(last.Fingerprint, noRecord)
}

// wasCurrentJustNow reports whether no other node has had the time to return and continue alone.
func (c ownAbsence) wasCurrentJustNow(own *ha.LRMStatus) bool {
	age := c.wall.Sub(own.Timestamp)
	return own.Answer.Boot == c.boot && own.Answer.Current && max(age, -age) < minRejoinTime
}

// wasAwayBriefly reports whether this node had a current replica within shortAbsence. After a crash, the status in
// the files need not be the last one that the LRM has written.
func (c ownAbsence) wasAwayBriefly(own *ha.LRMStatus) bool {
	isLastStatus := own.Answer.Boot == c.boot || c.sealed
	absence := c.wall.Sub(max(own.Timestamp, c.lockRefreshed))
	brief := absence >= 0 && max(absence, c.unobserved) <= shortAbsence
	return isLastStatus && own.Answer.Current && brief
}

// survivorWasAwayBriefly reports whether the nodes of a record cannot have started a guest during the absence.
func (c ownAbsence) survivorWasAwayBriefly(in inputs, s *survivor) bool {
	waits := func(node string) bool { return in.generation(node) >= reporting }
	hasRecord := s.fingerprint != "" && s.fingerprint == c.savedFingerprint
	othersWait := in.quorumAlternates() && all(s.left, waits)
	return hasRecord && othersWait && c.wasAwayBriefly(in.statuses[in.local])
}

// outlivedShutdown reports whether all absent nodes have ended their LRM for a shutdown, and this one has not. Their
// last status is in the local replica, so they wrote it while this node was a member, and cannot be the survivor.
func (in inputs) outlivedShutdown(absent []string) bool {
	own := in.statuses[in.local]
	keptRunning := own.Answer.Current && own.Mode != ha.ModeShutdown
	return in.quorumAlternates() && keptRunning && all(absent, in.hasShutDown)
}

// continuedAsMaster reports whether the manager status shows that this node has continued without the absent ones.
func (c ownAbsence) continuedAsMaster(in inputs, absent []string) bool {
	if in.master.MasterNode != in.local {
		return false
	}
	if !in.quorumAlternates() && !c.wasJustUpgraded(in) {
		return false
	}
	return all(absent, func(node string) bool {
		departureIsKnown := in.ranPerlLike() || in.master.Fenced[node].Away
		return departureIsKnown && in.masterOutlived(node)
	})
}

// wasJustUpgraded reports whether this node ran the Perl stack or an early release until a moment ago.
func (c ownAbsence) wasJustUpgraded(in inputs) bool {
	own := in.statuses[in.local]
	age := c.wall.Sub(in.master.Timestamp)
	mayBeSameBoot := own.Boot == "" || own.Boot == c.boot
	return in.ranPerlLike() && mayBeSameBoot && max(age, -age) < minRejoinTime
}

func (in inputs) ranPerlLike() bool {
	return in.generation(in.local) == perlLike && in.statuses[in.local].Timestamp != 0
}

// masterOutlived reports whether a master has continued without a node. The minority of a partition may also write
// that the other node is lost, but not a minute later.
func (f files) masterOutlived(node string) bool {
	silence := f.master.Timestamp.Sub(f.statuses[node].Timestamp)
	return f.master.NodeStatus[node] != ha.NodeOnline && silence > minRejoinTime+maxAnswerAge
}

// wasResetWithGuests reports whether an earlier boot has ended with an open watchdog, and the files say that no master
// has recovered this node's guests since, although there was the time for that. A master also recovers a guest that
// had not been started yet, so the node's own guest list is not used.
func (c ownAbsence) wasResetWithGuests(in inputs) bool {
	own := in.statuses[in.local]
	if own.Boot == c.boot || own.WatchdogClosed || generationOf(own) == perlLike {
		return false
	}
	// Without a fence device, no master recovers a guest before the self-fencing timeout of its node has run out.
	selfFenceTimeout := cmp.Or(own.PublishedTimeouts(), ha.DefaultTimeouts).SelfFenceTimeout()
	if absence := c.wall.Sub(own.Timestamp); absence >= 0 && absence < selfFenceTimeout && !own.HardwareFencing {
		return false
	}
	for _, s := range in.master.ServiceStatus {
		leadsToStart := s.State == ha.Started || s.State == ha.RequestStart || s.State.Moves()
		if s.Node == in.local && leadsToStart {
			return true
		}
	}
	return in.master.ServiceStatus == nil // the manager status is damaged
}
