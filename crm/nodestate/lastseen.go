package nodestate

import (
	"maps"

	"pveha/internal/ha"
)

// LastSeen contains the time when each node was last seen online.
type LastSeen map[string]ha.Instant

// Update records which nodes are online now. For a node that was never seen
// online, the time of the first check counts, as in a Tracker. A node that was
// deleted from the cluster may still have services, and is kept for [ForgetDelay].
func (s LastSeen) Update(members map[string]Member, now ha.Instant) {
	for node, member := range members {
		if _, known := s[node]; member.Online || !known {
			s[node] = now
		}
	}
	maps.DeleteFunc(s, func(node string, at ha.Instant) bool {
		_, configured := members[node]
		return !configured && now.Sub(at) >= ForgetDelay
	})
}

// usualPause is the longest normal interval between two updates, in seconds: one round of the
// master, plus a write that hangs until corosync has dropped a node.
const usualPause = 20

// DiscountPause keeps a stall of this process from counting as offline time of other nodes. Call it
// before an update, with the time of the previous update. Nodes that were online then may have left
// only just now, so they count as online until at least usualPause ago.
func (s LastSeen) DiscountPause(updated, now ha.Instant) {
	for node, at := range s {
		if at == updated {
			s[node] = max(at, now-usualPause)
		}
	}
}
