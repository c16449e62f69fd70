package placement

import (
	"maps"
	"slices"

	"pveha/crm/rules"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// searchWork limits the cost of rebalancing in one round, as the number of searches times the
// number of candidates. At least leastSearches are always allowed.
const searchWork, leastSearches = 40_000, 8

// Rebalance returns the best migration whose guests can run on its target, if that improves the
// imbalance by the margin, and the node that was passed over for it. It asks only about guests that
// would be moved. In a large cluster it gives up a target that was wrong in half of its searches, so that
// the other nodes get their turn.
func (p *Placer) Rebalance(opts AutoRebalance) (usage.ScoredMigration, []history.Passed, bool) {
	imbalance, candidates := p.Usage.Imbalance(), p.candidates()
	searches := max(leastSearches, searchWork/max(len(candidates), 1))
	wrong, passed := map[string]int{}, map[ha.SID][]history.Passed{}
	for range searches {
		found, ok, err := p.Usage.BestMigration(opts.Method, candidates)
		if err != nil {
			p.Warn(ha.LevelWarning, "", "%v", err)
		}
		if !ok || (imbalance-found.Imbalance)/imbalance < opts.Margin/100 {
			break
		}
		way := Way(p.Status.ServiceStatus[found.SID])
		worst := func(node string) Fit { return p.Grade(found.SID, node, way, rules.Placement{}).Worst }
		if worst(found.Target).Flaw == NoFlaw {
			return found, passed[found.SID], true
		}
		passed[found.SID] = Choice{Passed: []SkippedNode{{Node: found.Target, Fit: worst(found.Target)}}}.passedOver()
		wrong[found.Target]++
		for i := range candidates {
			switch c := &candidates[i]; {
			case c.Leader == found.SID:
				c.Nodes = slices.DeleteFunc(c.Nodes, func(node string) bool { return worst(node).Flaw != NoFlaw })
			case wrong[found.Target] == searches/2:
				c.Nodes = Without(c.Nodes, found.Target)
			}
		}
	}
	return usage.ScoredMigration{}, nil, false
}

// candidates returns every bundle of services that can move, with its possible
// targets.
func (p *Placer) candidates() []usage.Candidate {
	bundles := p.bundles()
	var found []usage.Candidate
	for _, leader := range slices.Sorted(maps.Keys(bundles)) {
		home := p.Status.ServiceStatus[leader].Node
		_, preferred := p.Rules.NodeAffinity(leader, p.Targets(home))
		nodes := Without(p.Rules.ResourceAffinity(leader, p.Places).KeepApart(preferred), home)
		nodes = slices.DeleteFunc(nodes, func(node string) bool {
			paused := slices.ContainsFunc(bundles[leader], func(sid ha.SID) bool { return p.PauseLeft(sid, node) > 0 })
			return paused || p.spread().effectOf(bundles[leader], home, node).worsens
		})
		if len(nodes) > 0 {
			found = append(found, usage.Candidate{Leader: leader, Resources: bundles[leader], Nodes: nodes})
		}
	}
	return found
}

// bundles returns the started services, grouped with those that they have to stay
// together with, by the first member of each group. It leaves out groups with a member
// that moves or must not be moved for balance, and groups that are not on one node.
func (p *Placer) bundles() map[ha.SID][]ha.SID {
	found := map[ha.SID][]ha.SID{}
	for sid, s := range p.Status.ServiceStatus {
		if s.State != ha.Started || !p.guest(sid).config.AutoRebalance {
			continue
		}
		if members, ok := p.bundle(sid); ok {
			found[members[0]] = members
		}
	}
	return found
}

func (p *Placer) bundle(sid ha.SID) (members []ha.SID, ok bool) {
	members = []ha.SID{sid}
	node := p.Status.ServiceStatus[sid].Node
	together := true
	for _, other := range p.Rules.Together(sid) {
		switch s := p.guest(other); {
		case s.ServiceStatus == nil:
		case s.State == ha.Migrate || s.State == ha.Relocate, s.State == ha.Started && !s.config.AutoRebalance:
			return nil, false
		case s.State == ha.Started:
			together = together && s.Node == node
			members = append(members, other)
		}
	}
	slices.Sort(members)
	return members, together
}
