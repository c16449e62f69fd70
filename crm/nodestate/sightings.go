package nodestate

import (
	"maps"

	"pveha/internal/ha"
)

// LastSeen contains the time when each node was last seen online.
type LastSeen map[string]ha.Epoch

// Update records which nodes are online now. For a node that was never seen
// online, the time of the first check counts, as in a Tracker. Nodes that have
// left the cluster are removed.
func (s LastSeen) Update(members map[string]Member, now ha.Epoch) {
	for node, member := range members {
		if _, known := s[node]; member.Online || !known {
			s[node] = now
		}
	}
	maps.DeleteFunc(s, func(node string, _ ha.Epoch) bool {
		_, ok := members[node]
		return !ok
	})
}

// usualPause is the longest time between two updates if all is well, in seconds: a round of
// the master, and a write that hangs until corosync has dropped a node.
const usualPause = 20

// DiscountPause is called before an update, with the time of the one before. Nodes that were
// online then may have left only just now. So however long the process was held up, they
// count as online until usualPause ago.
func (s LastSeen) DiscountPause(updated, now ha.Epoch) {
	for node, at := range s {
		if at == updated {
			s[node] = max(at, now-usualPause)
		}
	}
}
