package fence

import (
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// RoundTime is how late the master may notice that a node is fenced, in seconds.
const RoundTime = 10

// ExpectedBy returns when a lost node should be fenced if nothing else happens. A fence device may be faster.
// This is a forecast for the administrator, and no decision depends on it.
func (t *Term) ExpectedBy(c Cluster, node string, now ha.Instant) ha.Instant {
	s := t.suspect(c, node)
	lockIsFree := s.Lock.known && s.Lock.Stamp == 0
	knownToBeDown := s.cleanShutdown != "" || s.down
	if lockIsFree && knownToBeDown {
		return t.fencingBegins(c, s, now) + RoundTime
	}
	// The lock is refreshed until the node leaves, or until its LRM reads that it is to be fenced.
	refreshed := now.Add(-t.Nodes.Away(node, now))
	if c.Status.NodeStatus[node] == ha.NodeFence {
		refreshed = min(refreshed, max(t.fencingSince[node], t.began))
	}
	expected := refreshed.Add(ResetBound(s.timeouts))
	if !lockIsFree {
		expected = max(expected, refreshed+ha.LockLifetime)
	}
	// Even a free lock counts only when the node cannot have been back within its self-fencing timeout.
	expected = max(expected, t.Detector.Watch.GoneSince(node).Add(ResetBound(s.timeouts)))
	if s.lostWithLock && s.Plan.SelfFenceTime > 0 {
		stable, _ := t.Detector.Watch.StableInterval(now)
		expected = min(expected, stable.Add(s.Plan.SelfFenceTime))
	}
	return expected + RoundTime
}

// fencingBegins returns when the fence delay of a node that is known to be down ends, see [Term.CheckLost].
func (t *Term) fencingBegins(c Cluster, s Suspect, now ha.Instant) ha.Instant {
	if c.Status.NodeStatus[s.Node] == ha.NodeFence {
		return max(t.fencingSince[s.Node], t.began)
	}
	left := now.Add(-t.Nodes.Away(s.Node, now))
	return max(now, left+nodestate.FenceDelay)
}
