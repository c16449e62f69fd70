package startorder

import (
	"pveha/internal/ha"
)

// Services that name each other and stay together need each other on their own node. For them it is not enough that
// the other runs somewhere, or that it has been waited for.

// missing returns a service that one which is to start needs on this node, and that is not ready here; "" for none.
// A guest waits for it as long as its timeout, if it is to run. A unit or an address never starts without it: a
// database would write to the folder below its disk.
func (v stages) missing(sid ha.SID, since ha.Epoch) ha.SID {
	g, _ := v.plan.Guest(sid)
	for _, n := range g.After {
		s := v.round.Services[n.SID]
		switch {
		case !n.Beside:
		case sid.Guestless():
			if s == nil || s.Node != v.round.Node || s.State != ha.Started || v.up(n.SID) != "" {
				return n.SID
			}
		case s != nil && s.Node != v.round.Node && (s.State == ha.Started || s.State.Moves()) && v.env.Monotonic()-since < g.Timeout:
			return n.SID
		}
	}
	return ""
}

// leftBehind returns a service that needs one which is to move, and has failed to go ahead of it; "" for none.
func (t *Sequencer) leftBehind(sid ha.SID, target string) ha.SID {
	for _, other := range t.plan.Neighbours(sid) {
		s := t.round.Services[other]
		if s != nil && s.Node == t.round.Node && s.State == ha.Started && s.FailedMoves[target].Count > 0 && !t.round.IsStopped(other) {
			return other
		}
	}
	return ""
}

// failMoveIfNeeded fails the move of a service that one which stays behind needs, and reports whether it has.
func (t *Sequencer) failMoveIfNeeded(sid ha.SID, s *ha.ServiceStatus) bool {
	other := t.leftBehind(sid, s.Target)
	if other != "" {
		t.round.Logf(ha.LevelErr, sid, "service '%s' not moved: %s needs it, and could not be moved", sid, other)
		t.queue.Fail(sid, s)
	}
	return other != ""
}
