package safety

import "pveha/internal/ha"

// GuestCopy is a process of a guest on the local node.
type GuestCopy struct {
	Here  string // the local node
	Owner string // the node that has the configuration
	State string // the run state, as QEMU names it
	// Migration is the record of the move that has left the process, if there is one.
	Migration ha.Migration
	// Leftover marks a process without its configuration that a finished migration has left, and in
	// which the guest has not run since.
	Leftover bool
	// Stopping means that the guest is to be stopped anyway, by a command or because the node shuts down.
	// With Forced, the time for a clean stop is over.
	Stopping, Forced bool
	// ResumeFailed means that the verdict [VerdictResume] could not be executed.
	ResumeFailed bool
}

// Evidence is what the other nodes have published about a guest, in a sync barrier that began after this node had
// published its own copy. The zero value means that nothing is known yet.
type Evidence struct {
	Listings []Listing `json:",omitempty"`
	// OwnerAnswered means that the node with the configuration has a current answer.
	OwnerAnswered bool `json:",omitempty"`
	// Complete is [ha.Replies.Complete].
	Complete bool `json:",omitempty"`
}

// Verdict is what is to be done with a copy.
type Verdict int

// The verdicts.
const (
	VerdictWait    Verdict = iota // more evidence is needed
	VerdictKeep                   // leave the copy as it is
	VerdictReclaim                // it is the only copy, so move the configuration here
	VerdictResume                 // it is intact, and no other copy has run since it was paused
	VerdictKill
)

// JudgeCopy decides what happens to a copy, and returns the other node on whose evidence the decision rests. The
// LRM and its workers kill a duplicate or the remains of a migration only on [VerdictKill].
//
// A wrong kill destroys the memory of a healthy guest. A list that a join may have rolled back, the mere absence of
// a node and the master's intentions are therefore never sufficient. A kill needs one of these:
//
//   - another node's answer to the current sync barrier;
//   - the arrival of the configuration at the target of a migration, which only the source itself or a master that
//     has fenced the source can cause;
//   - a request to stop the guest.
func JudgeCopy(c GuestCopy, e Evidence) (verdict Verdict, other string) {
	needsNoShutdown := c.Forced || ha.Presence{State: c.State}.HoldsNoGuest()
	switch {
	case c.Stopping && needsNoShutdown:
		return VerdictKill, ""
	case c.Owner != c.Here && c.Leftover:
		return judgeLeftover(c, e)
	case c.Owner != c.Here:
		return judgeStray(c, e)
	case c.Migration.From == c.Here && c.State == ha.RunStateHanded:
		return judgeSource(c, e)
	default:
		return judgeTarget(c), c.Migration.From
	}
}

// judgeStray judges a guest that runs without its configuration. A copy that has the configuration takes
// precedence. Of two copies without it, the one on the node whose name sorts first survives, so both nodes reach
// the same decision.
func judgeStray(c GuestCopy, e Evidence) (Verdict, string) {
	awaited := ""
	for _, l := range e.Listings {
		onOwner := l.Node == c.Owner && !l.HoldsNoGuest()
		hasConfiguration := onOwner && l.Role == ha.RoleOwn
		earlierStray := l.Role == ha.RoleStray && l.Node < c.Here
		takesPrecedence := hasConfiguration || earlierStray
		if takesPrecedence && l.Current {
			return VerdictKill, l.Node
		}
		if onOwner || l.mayRun() {
			awaited = l.Node
		}
	}
	if awaited != "" || !e.Complete {
		return VerdictWait, awaited
	}
	return VerdictReclaim, ""
}

// judgeLeftover judges a QEMU process whose migration seems to be over. Only the node with the configuration can
// confirm that. If that node is fenced, the node that receives the configuration answers instead.
func judgeLeftover(c GuestCopy, e Evidence) (Verdict, string) {
	if !e.OwnerAnswered {
		return VerdictWait, c.Owner
	}
	if c.State != ha.RunStatePaused {
		return VerdictKill, c.Owner
	}
	for _, l := range e.Listings {
		if l.Node != c.Owner || l.Role != ha.RoleOwn {
			continue
		}
		if l.State == ha.RunStateHanded && !c.Migration.Paused {
			return VerdictWait, c.Owner // the source needs this copy as evidence, see judgeSource
		}
		return VerdictKill, c.Owner
	}
	if c.Migration.Paused && c.Owner == c.Migration.From {
		return judgeStray(c, e) // the source has not run it since, so the memory matches the disks
	}
	return VerdictKill, c.Owner
}

// judgeSource judges a VM that has sent all its memory, and whose migration task died before it moved the
// configuration.
//
// The memory still matches the disks unless the guest has run on the target. The location of the configuration
// cannot rule that out, because a join may have rolled its move back. Only the target can: it must still have the
// paused copy, and have recorded that it will never resume it.
func judgeSource(c GuestCopy, e Evidence) (Verdict, string) {
	switch {
	case c.Migration.Paused:
		return VerdictKeep, "" // QEMU cannot go back to paused; the administrator resumes it
	case c.ResumeFailed:
		return VerdictKill, ""
	}
	target := ""
	for _, l := range e.Listings {
		neverResumed := l.Void && l.State == ha.RunStatePaused && l.Role != ha.RoleStray
		stateUnknown := l.Void && l.State == ""
		answerIsMissing := !l.Current || stateUnknown
		switch {
		case l.Current && neverResumed:
			target = l.Node
		case l.Current && l.State == ha.RunStateRunning:
			return VerdictKill, l.Node
		case l.mayRun() && answerIsMissing:
			return VerdictWait, l.Node
		}
	}
	switch {
	case target != "":
		return VerdictResume, target
	case e.Complete:
		return VerdictKill, ""
	default:
		return VerdictWait, ""
	}
}

// judgeTarget judges a QEMU process whose configuration has arrived on this node. QEMU shows a lost resume and a pause by
// the administrator as the same state, so a paused copy stays paused unless there is evidence for the former.
func judgeTarget(c GuestCopy) Verdict {
	arrived := c.State == ha.RunStatePaused && c.Migration.From != c.Here
	switch {
	case ha.Presence{State: c.State}.HoldsNoGuest():
		return VerdictKill
	case !arrived:
		return VerdictKeep
	case c.Migration.Void || c.ResumeFailed:
		return VerdictKill
	case c.Migration.ResumeOn == c.Here:
		return VerdictResume
	default:
		return VerdictKeep
	}
}
