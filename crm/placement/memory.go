package placement

import (
	"maps"

	"pveha/internal/ha"
)

// Memory has the memory figures for one round, in bytes.
type Memory interface {
	// FreeMemory returns what each node has left once the guests that [Cluster.Before] sends there have arrived. It may
	// be negative. A node whose figures are unknown has no entry.
	FreeMemory() map[string]int64
	// MemoryNeed returns how much a guest is expected to use on its next node.
	MemoryNeed(sid ha.SID) int64
}

// Destination returns the node on which the guest of a service runs, or is about to. It returns "" if there is none.
func Destination(s *ha.ServiceStatus) string {
	if s == nil {
		return ""
	}
	switch s.State {
	case ha.Migrate, ha.Relocate, ha.RequestStartBalance:
		return s.Target
	case ha.Started, ha.RequestStop, ha.Freeze:
		return s.Node
	case ha.Stopped, ha.RequestStart, ha.Fence, ha.Recovery, ha.Error:
	}
	return ""
}

// memoryLedger is the free memory of the nodes after the placements of this round.
type memoryLedger struct {
	free   map[string]int64
	booked map[ha.SID]string // the node to which this round has sent a guest
}

// memory returns the ledger. The first call reads the figures.
func (p *Placer) memory() *memoryLedger {
	if p.ledger != nil {
		return p.ledger
	}
	p.ledger = &memoryLedger{free: map[string]int64{}, booked: map[ha.SID]string{}}
	if p.Memory == nil {
		return p.ledger
	}
	maps.Copy(p.ledger.free, p.Memory.FreeMemory())
	if len(p.ledger.free) > 0 {
		for _, sid := range p.sids {
			p.bookMemory(sid)
		}
	}
	return p.ledger
}

// bookMemory brings the ledger up to date with the status of a service.
func (p *Placer) bookMemory(sid ha.SID) {
	l := p.ledger
	if node, booked := l.booked[sid]; booked {
		l.free[node] += p.Memory.MemoryNeed(sid)
		delete(l.booked, sid)
	}
	node := Destination(p.Status.ServiceStatus[sid])
	if _, known := l.free[node]; known && !p.isAccountedFor(sid, node) {
		l.free[node] -= p.Memory.MemoryNeed(sid)
		l.booked[sid] = node
	}
}

// isAccountedFor reports whether the figures of a node already include a guest.
func (p *Placer) isAccountedFor(sid ha.SID, node string) bool {
	before := p.Before.ServiceStatus[sid]
	if before == nil {
		return false
	}
	wasLeaving := before.Node == node && (before.State == ha.Migrate || before.State == ha.Relocate)
	return wasLeaving || Destination(before) == node
}

// LacksMemory reports whether a node is known to have too little free memory for a service and for those that must
// follow it there.
func (p *Placer) LacksMemory(sid ha.SID, node string) bool {
	free, known := p.memory().free[node]
	if !known {
		return false
	}
	var need int64
	for _, member := range p.Group(sid) {
		s := p.Status.ServiceStatus[member]
		follows := member == sid || s.State != ha.Stopped && s.State != ha.Error
		if follows && Destination(s) != node {
			need += p.Memory.MemoryNeed(member)
		}
	}
	return need > 0 && need > free
}
