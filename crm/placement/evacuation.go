package placement

import (
	"maps"
	"slices"

	"pveha/crm/feasible"
	"pveha/crm/rules"
	"pveha/internal/ha"
)

// A node from which a service was evacuated must be free of faults for some time before the service returns. That
// hold-down time doubles with each evacuation, so the moves end as soon as it exceeds the time for which a flapping
// link stays up. A node that has not failed is never held down. All times are in seconds.
const (
	firstHoldDown = 30
	maxHoldDown   = 3600
	// leastFailbackHold applies to a service that works where it is, and loses nothing by waiting.
	leastFailbackHold = 600
	// evacuationMemory is how long after the last fault an evacuation is forgotten.
	evacuationMemory = 2 * maxHoldDown
	// faultTimeStep limits how often the time of a lasting fault changes the manager status.
	faultTimeStep = 10
)

// UpdateEvacuations restarts the hold-down time of each node that a service has left and that has a fault now. It
// drops the records that have expired.
func (p *Placer) UpdateEvacuations(sid ha.SID) {
	s := p.Status.ServiceStatus[sid]
	for _, node := range slices.Sorted(maps.Keys(s.Evacuated)) {
		record := s.Evacuated[node]
		switch age := p.Now.Sub(record.Time); {
		case age < 0, age >= faultTimeStep && p.hasFault(sid, node): // a negative age means that the clock was set back
			record.Time = p.Now
			s.Evacuated[node] = record
		case age > evacuationMemory && s.Unstarted.Since == 0: // a blocked guest remembers where it has been
			delete(s.Evacuated, node)
		}
	}
	if len(s.Evacuated) == 0 {
		s.Evacuated = nil
	}
}

func (p *Placer) hasFault(sid ha.SID, node string) bool {
	lrm := p.Nodes.LRMs[node]
	return lrm != nil && lrm.Conditions.HasFault() && p.fit(sid, node, feasible.Relocation).Flaw >= NoLink
}

// HoldDown returns for how many more seconds a service is not evacuated to a node.
func (p *Placer) HoldDown(sid ha.SID, node string) ha.Seconds { return p.holdLeft(sid, node, 0) }

// FailbackHold returns for how many more seconds all other placement decisions avoid that node.
func (p *Placer) FailbackHold(sid ha.SID, node string) ha.Seconds {
	return p.holdLeft(sid, node, leastFailbackHold)
}

func (p *Placer) holdLeft(sid ha.SID, node string, least ha.Seconds) (left ha.Seconds) {
	for _, member := range p.Group(sid) {
		s := p.Status.ServiceStatus[member]
		record, evacuated := s.Evacuated[node]
		staysThere := s.Node == node && s.Target == "" && s.Cmd == nil
		if evacuated && !staysThere && s.Target != node {
			left = max(left, record.Time.Add(max(backoff(firstHoldDown, maxHoldDown, record.Count), least)).Sub(p.Now))
		}
	}
	return left
}

// RetryDelay returns for how long a new fault must last before a service is evacuated again, if the last attempt has
// interrupted it in vain. Otherwise each fault of a flapping link would restart the service.
func RetryDelay(record ha.Evacuation) ha.Seconds {
	if record.Setback.Kind != ha.SetbackAbandoned {
		return 0
	}
	return backoff(firstHoldDown, maxHoldDown, record.Count)
}

// ChooseForEvacuation returns the best of the candidates that the rules allow for the members of a group, or "". A node
// with a lower priority will do, as it does in a recovery.
func (p *Placer) ChooseForEvacuation(members []ha.SID, candidates []string) string {
	leader := members[0]
	open := p.Targets("")
	nodes := slices.DeleteFunc(slices.Clone(candidates), func(node string) bool {
		return !slices.Contains(open, node) || p.HoldDown(leader, node) > 0
	})
	for _, sid := range members {
		nodes = slices.DeleteFunc(nodes, func(node string) bool {
			flaw := p.fit(sid, node, feasible.Relocation).Flaw
			return flaw == Unasked || flaw >= NoLink || p.PauseLeft(sid, node) > 0
		})
		nodes = p.Rules.ResourceAffinity(sid, p.Places).KeepApart(nodes)
	}
	next := func(tried []string) string {
		_, preferred := p.Rules.NodeAffinity(leader, Without(nodes, tried...))
		return append(p.Rank(leader, preferred), "")[0]
	}
	node, _ := ChooseFeasible(next(nil), next, func(node string) Grade {
		return p.Grade(leader, node, feasible.Migration, rules.Placement{})
	})
	return node
}

// MigratesLive reports whether a service is a VM with no known obstacle to a live migration to a node.
func (p *Placer) MigratesLive(sid ha.SID, node string) bool {
	if sid.Type() != "vm" {
		return false
	}
	fit := p.fit(sid, node, feasible.Migration)
	return fit.Flaw != CannotStart && fit.Misgiving.Doubt != feasible.MayCrash
}
