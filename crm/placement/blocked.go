package placement

import (
	"slices"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// This file chooses another node for a guest that its own node cannot start.

// Escape is such a node.
type Escape struct {
	Choice
	// IsPromising means that nothing is known against it. Otherwise it is only tried because a prediction may be wrong.
	IsPromising bool
}

// ChooseEscape returns the best other node that the rules allow for a guest that does not run. The node is "" if there is none.
//
// A node on which the start is expected to fail is chosen only if the guest has not been there lately.
func (p *Placer) ChooseEscape(sid ha.SID) Escape {
	s := p.guest(sid)
	partners := p.Rules.ResourceAffinity(sid, p.Places)
	others := slices.DeleteFunc(Without(partners.KeepApart(p.Targets("")), s.Node), func(node string) bool {
		return p.PauseLeft(sid, node) > 0
	})
	canStart := func(node string) bool { return p.fit(sid, node, feasible.Relocation).Flaw != CannotStart }
	if origin := s.Unstarted.Origin; p.HasDataOnOrigin(sid) && slices.Contains(others, origin) {
		allowed, _ := p.Rules.NodeAffinity(sid, []string{origin})
		if len(allowed) > 0 && canStart(origin) {
			return Escape{Choice{Node: origin, pref: Another}, true}
		}
	}
	best := func(nodes []string) Choice {
		next := func(tried []string) string { return p.chooseAmong(s, Without(nodes, tried...), Best) }
		node, passed := ChooseFeasible(next(nil), next, func(node string) Grade { return p.Grade(sid, node, feasible.Relocation, partners) })
		return Choice{node, passed, Another}
	}
	promising := slices.DeleteFunc(slices.Clone(others), func(node string) bool { return p.FailbackHold(sid, node) > 0 || !canStart(node) })
	if choice := best(promising); choice.Node != "" {
		return Escape{choice, true}
	}
	worthATry := slices.DeleteFunc(others, func(node string) bool {
		if canStart(node) {
			return p.HoldDown(sid, node) > 0
		}
		if p.HasDataOnOrigin(sid) && !p.Nodes.LRM(node).ReportsFitness() {
			return true // that LRM could not send it back
		}
		_, hasLeft := s.Evacuated[node]
		_, moveHasFailed := s.FailedMoves[node]
		return hasLeft || moveHasFailed
	})
	return Escape{Choice: best(worthATry)}
}

// FitAtHome returns whether a guest can start on its own node.
func (p *Placer) FitAtHome(sid ha.SID) Fit {
	return p.fit(sid, p.guest(sid).Node, feasible.Recovery)
}

// HasDataOnOrigin reports whether a recovered guest that has not started yet has disks or directories that belong to its old node.
func (p *Placer) HasDataOnOrigin(sid ha.SID) bool {
	return p.guest(sid).Unstarted.Origin != "" && p.FitAtHome(sid).LeavesData
}

// MayLeaveData reports whether a guest may have disks or directories on its own node that another node would lack, or have only in an
// older version.
func (p *Placer) MayLeaveData(sid ha.SID, target string) bool {
	if p.guest(sid).Unstarted.Origin != "" {
		return false // it has written nothing here
	}
	fit := p.fit(sid, target, feasible.Recovery)
	return fit.LeavesData || fit.Flaw == Unasked
}
