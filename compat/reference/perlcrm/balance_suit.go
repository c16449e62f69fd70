package perlcrm

import (
	"slices"

	"pveha/crm/prefer"
	"pveha/crm/rules"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// searchWork limits the searches for a migration in one round: their number times that of the
// candidates. There may always be leastSearches.
const searchWork, leastSearches = 40_000, 8

// suitingMigration returns the best migration whose target suits its guests, if that improves the
// imbalance by the margin, and the node that was passed over for it. It asks only about guests that
// would be moved. In a large cluster it gives up a target that was wrong in half of its searches, so that
// the other nodes get their turn.
func (r *round) suitingMigration(imbalance float64) (usage.ScoredMigration, []history.Passed, bool) {
	opts, candidates := r.scheduling.AutoRebalance, r.candidates()
	searches := max(leastSearches, searchWork/max(len(candidates), 1))
	wrong, passed := map[string]int{}, map[ha.SID][]history.Passed{}
	for range searches {
		found, ok, err := r.usage.BestMigration(opts.Method, candidates)
		if err != nil {
			r.log(ha.LevelWarning, "", "%v", err)
		}
		if !ok || (imbalance-found.Imbalance)/imbalance < opts.Margin/100 {
			break
		}
		s := r.service(found.SID)
		worst := func(node string) prefer.Fit { return s.grade(node, s.way(), rules.Placement{}).Worst }
		if !r.native() || worst(found.Target).Flaw == prefer.None {
			return found, passed[found.SID], true
		}
		s.passed = []prefer.Passed{{Node: found.Target, Fit: worst(found.Target)}}
		passed[found.SID] = s.passedOver()
		wrong[found.Target]++
		for i := range candidates {
			switch c := &candidates[i]; {
			case c.Leader == found.SID:
				c.Nodes = slices.DeleteFunc(c.Nodes, func(node string) bool { return worst(node).Flaw != prefer.None })
			case wrong[found.Target] == searches/2:
				c.Nodes = without(c.Nodes, []string{found.Target})
			}
		}
		r.lock.Progress()
	}
	return usage.ScoredMigration{}, nil, false
}
