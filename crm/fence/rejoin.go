package fence

import (
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// A node that rejoins during its fencing invalidates every method that relies on its absence. Its LRM can give a
// better confirmation instead: an [ha.FenceAck] says that its guests are gone, or when its watchdog will reset it.

// announcedReset is the latest acknowledgement of a node whose watchdog is about to expire.
type announcedReset struct {
	ack     ha.FenceAck
	resetBy ha.Instant
}

// acknowledges reports whether an acknowledgement belongs to the current fencing of a node.
func acknowledges(status *ha.ManagerStatus, node string, ack ha.FenceAck) bool {
	if ack.Command == "" {
		return false
	}
	for _, s := range status.ServiceStatus {
		if s.UID == ack.Command && s.Node == node && s.State == ha.Fence {
			return true
		}
	}
	return false
}

// tryRejoined begins the part of an attempt that uses the node's acknowledgement.
//
// A rollback of the cluster file system can bring back an old fencing together with its acknowledgement, so the
// LRM's status must be shown to be fresh. A node that is about to be reset may not live long enough for that. Its
// announcement counts if this master has begun the fencing, because it cannot then be from an earlier one.
func (a *Attempt) tryRejoined() Action {
	ack := a.suspect.ack
	_, beganHere := a.term.fencingSince[a.suspect.Node]
	switch {
	case ack.Command == "":
	case ack.ResetIn > 0 && beganHere:
		return a.acceptAck()
	case a.suspect.online:
		return a.enter(checkingFresh, CheckFresh)
	}
	return a.tryBreak()
}

// acceptAck breaks the lock only if the guests are already gone. An announced reset merely lets the expired lock
// count, because the LRM would continue and refresh its lock if a rollback removed the state fence.
func (a *Attempt) acceptAck() Action {
	ack := a.suspect.ack
	if ack.ResetIn == 0 {
		return a.enter(readingLock, ReadAgentLock)
	}
	if node := a.suspect.Node; a.term.resets[node].ack != ack {
		a.term.resets[node] = announcedReset{ack: ack, resetBy: a.observed.At.Add(ack.ResetIn) + Margin}
	}
	return a.tryBreak()
}

func (a *Attempt) stepRejoined() Action {
	switch {
	case !a.observed.OK:
		return a.tryBreak()
	case a.state == checkingFresh:
		return a.acceptAck()
	case a.state == readingLock:
		a.stamp = a.observed.Stamp
		return a.enter(announcingReturn, Announce)
	case a.state == announcingReturn:
		action := a.enter(breakingOldLock, BreakAgentLock)
		action.Stamp = a.stamp
		return action
	}
	node := a.suspect.Node
	a.detector.logf(ha.LevelInfo, node, platform.Text("fencing: node '%s' is back, and reports that its {guests} are gone"), node)
	return a.confirm(ByReturn)
}
