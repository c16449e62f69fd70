package startorder

import (
	"pveha/internal/ha"
)

// If a service starts after another one and an affinity rule keeps the two together, it needs the other on its own
// node. It is then not enough that the dependency runs somewhere in the cluster, or that the usual wait has timed
// out.

// missing returns a colocated dependency of sid that is not ready on this node, or "". A guest waits up to its
// timeout for a dependency that is meant to run. A unit or an address never starts without it: a database, for
// example, would write into the empty mount point of its disk.
func (v stages) missing(sid ha.SID, since ha.Instant) ha.SID {
	g, _ := v.plan.Guest(sid)
	for _, n := range g.After {
		s := v.round.Services[n.SID]
		switch {
		case !n.Beside:
		case sid.Guestless():
			if s == nil || s.Node != v.round.Node || s.State != ha.Started || v.up(n.SID) != "" {
				return n.SID
			}
		case s != nil && s.Node != v.round.Node && (s.State == ha.Started || s.State.Moves()) && v.env.Monotonic().Sub(since) < g.Timeout:
			return n.SID
		}
	}
	return ""
}

// leftBehind returns a service that depends on sid and has failed to move to target ahead of it, or "".
func (t *Sequencer) leftBehind(sid ha.SID, target string) ha.SID {
	for _, other := range t.plan.Neighbours(sid) {
		s := t.round.Services[other]
		if s != nil && s.Node == t.round.Node && s.State == ha.Started && s.FailedMoves[target].Count > 0 && !t.round.IsStopped(other) {
			return other
		}
	}
	return ""
}

// failMoveIfNeeded fails the move of a service if a dependent service has to stay on this node. It reports whether
// it did.
func (t *Sequencer) failMoveIfNeeded(sid ha.SID, s *ha.ServiceStatus) bool {
	other := t.leftBehind(sid, s.Target)
	if other != "" {
		t.round.Logf(ha.LevelErr, sid, "service '%s' not moved: %s needs it, and could not be moved", sid, other)
		t.queue.Fail(sid, s)
	}
	return other != ""
}
