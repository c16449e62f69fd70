package perlcrm

import (
	"maps"
	"slices"

	"pveha/crm/nodestate"
)

// returnLocks releases the agent locks that this node took to fence nodes which are
// members again. Without its lock, the LRM there cannot protect the guests that move
// to it.
//
// An earlier process of this node may have taken a lock. So each node is handled once
// after it joined, after the CRM started, and after its lock was taken, since it may
// have joined before. The status is written first: it tells the returning LRM where its
// services are now.
func (c *CRM) returnLocks(members map[string]nodestate.Member) {
	for _, node := range slices.Sorted(maps.Keys(members)) {
		switch {
		case node == c.env.NodeName():
		case !members[node].Online, c.manager != nil && c.manager.written.locked[node]:
			delete(c.returned, node)
		case !c.returned[node]:
			c.returned[node] = c.env.ReturnAgentLock(node)
		}
	}
}
