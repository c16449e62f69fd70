// Package order says in which order guests start and stop, and who waits for whom. It does no I/O.
//
// A [Plan] follows from the configuration alone. It has two kinds of waits. A guest waits for those
// that it names, and a ranked guest for all ranked guests of a lower rank. A guest that is named gets
// the rank of the first one that needs it. So only names can make a circle, and those are dropped.
package order

import (
	"cmp"
	"maps"
	"slices"

	"pveha/internal/guest"
	"pveha/internal/ha"
)

// Guest is what is configured for one service.
type Guest struct {
	guest.Startup
	// Ranked means that its order and its pause hold across the nodes. Only such a guest waits.
	Ranked  bool
	After   []Need
	Timeout ha.Seconds // how long it waits for one other guest, in seconds
}

// Need is a guest that has to be ready first.
type Need struct {
	SID    ha.SID
	Agent  bool // it is ready when its agent answers, and not when it runs
	Beside bool // a rule keeps both on one node
}

// Plan is the order of some guests. The zero value has none.
type Plan struct {
	// Circles has the sets of guests that name each other, sorted. They do not wait for each other.
	Circles [][]ha.SID

	steps map[ha.SID]*step
	sids  []ha.SID // every guest after those that it names
}

type step struct {
	Guest
	rank       int
	dependents []ha.SID   // those that name it
	neighbours []ha.SID   // those of them that stay with it
	agentWait  ha.Seconds // the longest time that one of them waits for its agent
}

// New returns the plan for some guests. A name that is not among them is ignored.
func New(guests map[ha.SID]Guest) Plan {
	p := Plan{steps: make(map[ha.SID]*step, len(guests))}
	for sid, g := range guests {
		g.After = slices.DeleteFunc(slices.Clone(g.After), func(n Need) bool {
			_, known := guests[n.SID]
			return !known
		})
		p.steps[sid] = &step{Guest: g, rank: g.Rank()}
	}
	for _, group := range p.components() {
		slices.Sort(group)
		circle := false
		for _, sid := range group {
			s := p.steps[sid]
			s.After = slices.DeleteFunc(s.After, func(n Need) bool {
				_, inside := slices.BinarySearch(group, n.SID)
				circle = circle || inside
				return inside
			})
		}
		p.sids = append(p.sids, group...)
		if circle {
			p.Circles = append(p.Circles, group)
		}
	}
	for _, sid := range slices.Backward(p.sids) {
		p.limitTimes(sid)
		s := p.steps[sid]
		for _, n := range s.After {
			first := p.steps[n.SID]
			first.rank, first.dependents = min(first.rank, s.rank), append(first.dependents, sid)
			if n.Beside {
				first.neighbours = append(first.neighbours, sid)
			}
			if n.Agent {
				first.agentWait = max(first.agentWait, s.Timeout)
			}
		}
	}
	return p
}

// components returns the strongly connected components of the names, each after those that it names
// (Tarjan's algorithm).
func (p *Plan) components() (groups [][]ha.SID) {
	const done = -1
	var stack []ha.SID
	depth := make(map[ha.SID]int, len(p.steps)) // place on the stack, from 1
	var visit func(sid ha.SID) (lowest int)
	visit = func(sid ha.SID) (lowest int) {
		stack = append(stack, sid)
		own := len(stack)
		depth[sid], lowest = own, own
		for _, n := range p.steps[sid].After {
			switch d := depth[n.SID]; {
			case d == 0:
				lowest = min(lowest, visit(n.SID))
			case d != done:
				lowest = min(lowest, d)
			}
		}
		if lowest == own {
			group := slices.Clone(stack[own-1:])
			for _, member := range group {
				depth[member] = done
			}
			groups, stack = append(groups, group), stack[:own-1]
		}
		return lowest
	}
	for _, sid := range slices.Sorted(maps.Keys(p.steps)) {
		if depth[sid] == 0 {
			visit(sid)
		}
	}
	return groups
}

// Guest returns a guest of the plan, without the names that were dropped, and with the times that are allowed.
func (p *Plan) Guest(sid ha.SID) (g Guest, planned bool) {
	if s := p.steps[sid]; s != nil {
		return s.Guest, true
	}
	return Guest{}, false
}

// SIDs returns the guests of the plan. Callers must not change the list.
func (p *Plan) SIDs() []ha.SID { return p.sids }

// Rank returns the rank of a guest of the plan, which is lower than its order if an earlier guest needs it.
func (p *Plan) Rank(sid ha.SID) int { return p.steps[sid].rank }

// Neighbours returns the guests that name a guest of the plan, and stay on one node with it.
func (p *Plan) Neighbours(sid ha.SID) []ha.SID { return p.steps[sid].neighbours }

// AgentWait returns for how long other guests wait for the agent of a guest of the plan, in seconds.
func (p *Plan) AgentWait(sid ha.SID) ha.Seconds { return p.steps[sid].agentWait }

// Waves returns the guests in groups that can start together, the first first. Here every guest counts
// as ranked.
func (p *Plan) Waves() (waves [][]ha.SID) {
	type place struct{ rank, depth int }
	places, byPlace := make(map[ha.SID]place, len(p.sids)), map[place][]ha.SID{}
	for _, sid := range p.sids {
		at := place{rank: p.steps[sid].rank}
		for _, n := range p.steps[sid].After {
			if first := places[n.SID]; first.rank == at.rank {
				at.depth = max(at.depth, first.depth+1)
			}
		}
		places[sid], byPlace[at] = at, append(byPlace[at], sid)
	}
	for _, at := range slices.SortedFunc(maps.Keys(byPlace), func(a, b place) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.depth, b.depth)) }) {
		slices.Sort(byPlace[at])
		waves = append(waves, byPlace[at])
	}
	return waves
}
