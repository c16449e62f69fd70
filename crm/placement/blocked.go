package placement

import (
	"cmp"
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
// A node on which the start is expected to fail is chosen if the guest has not been there yet, or else after a long wait.
func (p *Placer) ChooseEscape(sid ha.SID) Escape {
	s := p.guest(sid)
	partners := p.Rules.ResourceAffinity(sid, p.Places)
	others := slices.DeleteFunc(Without(partners.KeepApart(p.Targets("")), s.Node), func(node string) bool {
		return p.PauseLeft(sid, node) > 0
	})
	canStart := func(node string) bool { return p.fit(sid, node, p.escapeWay(sid, node)).Flaw != CannotStart }
	if origin := s.Unstarted.Origin; p.HasDataOnOrigin(sid) && slices.Contains(others, origin) {
		allowed, _ := p.Rules.NodeAffinity(sid, []string{origin})
		if len(allowed) > 0 && canStart(origin) {
			return Escape{Choice{Node: origin, pref: Another}, true}
		}
	}
	best := func(nodes []string) Choice {
		next := func(tried []string) string { return p.chooseAmong(s, Without(nodes, tried...), Best) }
		node, passed := ChooseFeasible(next(nil), next, func(node string) Grade { return p.Grade(sid, node, p.escapeWay(sid, node), partners) })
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
		_, moveHasFailed := s.FailedMoves[node]
		repeatsFailedCopy := moveHasFailed && p.MayLeaveData(sid, node) // without local data, only the configuration moves
		_, hasLeft := s.Evacuated[node]
		return repeatsFailedCopy || hasLeft && !p.mayTryAgain(s, node)
	})
	// Each node gets its turn.
	slices.SortStableFunc(worthATry, func(a, b string) int { return cmp.Compare(s.Evacuated[a].Count, s.Evacuated[b].Count) })
	for end := 1; end <= len(worthATry); end++ {
		endsTurn := end == len(worthATry) || s.Evacuated[worthATry[end]].Count > s.Evacuated[worthATry[end-1]].Count
		if !endsTurn {
			continue
		}
		if choice := best(slices.Sorted(slices.Values(worthATry[:end]))); choice.Node != "" {
			return Escape{Choice: choice}
		}
	}
	return Escape{}
}

// escapeWay returns how a blocked guest can get to a node. Without local disks, moving its configuration is enough.
func (p *Placer) escapeWay(sid ha.SID, node string) feasible.Way {
	if p.MayLeaveData(sid, node) {
		return feasible.Relocation
	}
	return feasible.Recovery
}

// RelocationFails reports whether a move of a guest has failed lately, or one to this node is expected to. Proxmox VE does not move a VM
// with a local CD image, for example, although it could start on another node.
func (p *Placer) RelocationFails(sid ha.SID, node string) bool {
	if len(p.guest(sid).FailedMoves) > 0 {
		return true
	}
	return p.fit(sid, node, feasible.Relocation).Flaw == CannotStart && p.fit(sid, node, feasible.Recovery).Flaw != CannotStart
}

// repetitionDelay is for how many seconds a guest stays on a node before it returns to one on which it has failed, and is expected to again.
const repetitionDelay = 3600

// mayTryAgain reports whether it is time for such a return, and whether it costs nothing: no disk is copied, and no running guest has to
// follow.
func (p *Placer) mayTryAgain(s guest, node string) bool {
	since := s.Unstarted.Since
	if since == 0 || p.Now.Sub(since) < repetitionDelay || p.MayLeaveData(s.sid, node) {
		return false
	}
	return !slices.ContainsFunc(p.Rules.Together(s.sid), func(partner ha.SID) bool {
		other := p.Status.ServiceStatus[partner]
		return other != nil && other.Running
	})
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
