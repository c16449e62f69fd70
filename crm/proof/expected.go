package proof

import (
	"pveha/crm/fence"
	"pveha/internal/ha"
)

// roundTime is how much later than a proof the master may notice it, in seconds.
const roundTime = 10

// ExpectedBy returns when a lost node should be fenced if nothing else happens. A fence device may be faster.
// This is a forecast for the administrator, and no decision depends on it.
func (t *Term) ExpectedBy(h Suspect, state ha.NodeState, now ha.Epoch) ha.Epoch {
	// The lock is refreshed until the node leaves, or until its LRM reads that it is to be fenced.
	refreshed := now - t.Nodes.Away(h.Node, now)
	if state == ha.NodeFence {
		refreshed = min(refreshed, max(t.since[h.Node], t.began))
	}
	expected := refreshed + max(ha.LockLifetime, fence.ResetBound(h.promise))
	// Even a free lock counts only when the node cannot have been back for its time to die.
	expected = max(expected, t.Watch.GoneSince(h.Node)+fence.ResetBound(h.promise))
	if h.lostWith && h.Plan.SelfFenceTime > 0 {
		calm, _ := t.Watch.StableInterval(now)
		expected = min(expected, calm+h.Plan.SelfFenceTime)
	}
	return expected + roundTime
}
