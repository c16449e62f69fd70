// Package capacity keeps the manager status within the size that the cluster store accepts.
//
// pmxcfs rejects a status that is too large, and a master that cannot write cannot fence. A service
// is therefore admitted only if its entry fits with the name of any node, and a move begins only if
// its target fits too ([Budget]). If the status is still too large, optional fields are omitted
// ([Shrinker]).
package capacity

import (
	"errors"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// ErrFull means that the status has no space for a change.
var ErrFull = errors.New("the manager status is full - remove resources from HA")

// Budget hands out the free bytes of a status within one round.
type Budget struct {
	status *ha.ManagerStatus
	size   int
	free   *freeBytes // nil until it is needed
}

// NewBudget returns the budget of a status that may have size bytes.
func NewBudget(status *ha.ManagerStatus, size int) *Budget {
	return &Budget{status: status, size: size}
}

func (b *Budget) nodes() []string { return slices.Sorted(maps.Keys(b.status.NodeStatus)) }

// Admit returns those of the new services that fit once the stale ones are gone, the others, and how
// many services the status then has. stale is sorted.
func (b *Budget) Admit(added, stale []ha.SID, configured map[ha.SID]ha.ServiceConfig) (admitted, queued []ha.SID, services int) {
	if len(added) == 0 {
		return nil, nil, len(b.status.ServiceStatus) - len(stale)
	}
	space := ha.NewCapacity(b.size, b.nodes())
	for sid := range b.status.ServiceStatus {
		if _, leaves := slices.BinarySearch(stale, sid); !leaves {
			space.Add(sid)
		}
	}
	for _, sid := range added {
		need, _ := (&ha.ServiceStatus{Node: configured[sid].Node}).LeastSize(sid)
		if !space.Fits(sid) || !b.spare().take(need) {
			queued = append(queued, sid)
			continue
		}
		space.Add(sid)
		admitted = append(admitted, sid)
	}
	b.free = nil // it is counted again with the new services
	return admitted, queued, space.Services
}

// freeBytes is what is left of the status when every entry has its least size.
type freeBytes struct {
	all   int
	moves int // the part of it that moves may take
	share int // of all, for each service that is to be recovered
}

func (f *freeBytes) take(n int) bool {
	if n > 0 && n > f.all {
		return false
	}
	f.all -= max(n, 0)
	return true
}

// spare counts the free bytes, once in a round. Moves get no more than is kept for them, and half
// of what is free in a status that was too full at a takeover. The rest is for recoveries.
func (b *Budget) spare() *freeBytes {
	if b.free != nil {
		return b.free
	}
	resting, moving := b.size-ha.HeadSize(b.nodes(), b.status.Extra), 0
	lost := 0
	for sid, s := range b.status.ServiceStatus {
		now, atRest := s.LeastSize(sid)
		resting, moving = resting-atRest, moving+now-atRest
		if b.status.NodeStatus[s.Node] != ha.NodeOnline || s.State == ha.Recovery {
			lost++
		}
	}
	b.free = &freeBytes{all: resting - moving, moves: min(resting/2, ha.MoveReserve(b.size)) - moving}
	b.free.share = b.free.all / max(lost, 1)
	return b.free
}

// Reserve reserves space for a command with a target, a timeout or options, and reports whether
// there was enough. Space becomes free again when other such commands complete.
func (b *Budget) Reserve(sid ha.SID, order ha.ServiceStatus) bool {
	size, atRest := order.LeastSize(sid)
	free := b.spare()
	if size-atRest > free.moves || !free.take(size-atRest) {
		return false
	}
	free.moves -= size - atRest
	return true
}

// Recover takes the bytes for the name of a service's new node, and reports whether there were enough.
// They can be missing only in a status with more services than this master would take up.
func (b *Budget) Recover(from, to string) bool {
	return len(to) <= len(from) || b.spare().take(len(to)-len(from))
}

// Affordable returns the first of the nodes whose name leaves enough for the other services that are to
// be recovered, or else the first.
func (b *Budget) Affordable(from string, ranked []string) string {
	for _, node := range ranked {
		if len(node) <= len(from) || len(node)-len(from) <= b.spare().share {
			return node
		}
	}
	return ranked[0]
}
