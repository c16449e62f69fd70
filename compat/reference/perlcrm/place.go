package perlcrm

import (
	"cmp"
	"slices"

	"pveha/crm/usage"
	"pveha/internal/ha"
)

// preference says how much a service wants to move when a node is chosen.
type preference int

const (
	stay    preference = iota // the current node, unless a rule prefers another
	best                      // the node with the best score
	another                   // the next best node on which it has not failed yet
)

// chooseAmong returns the one of the targets on which the service should be by rules
// and load, "" when none is allowed.
func (s *service) chooseAmong(targets []string, pref preference) string {
	allowed, preferred := s.rules.NodeAffinity(s.sid, targets)
	if len(preferred) == 0 {
		return ""
	}
	partners := s.rules.ResourceAffinity(s.sid, s.places)

	// Without failback any allowed node will do, so that no service moves needlessly.
	if pref == stay && !s.config.Failback &&
		slices.Contains(allowed, s.Node) && partners.Allows(s.Node) {
		return s.Node
	}
	if pref == another {
		preferred = without(preferred, s.FailedNodes)
	}
	preferred = partners.KeepTogether(partners.KeepApart(preferred))
	if s.MaintenanceNode != "" && slices.Contains(preferred, s.MaintenanceNode) {
		return s.MaintenanceNode
	}
	if pref == stay && slices.Contains(preferred, s.Node) {
		return s.Node
	}
	ranked := s.rank(preferred)
	if len(ranked) == 0 {
		return ""
	}
	if pref == another {
		// Every node gets its turn when the next one after the current is taken.
		if i := slices.Index(ranked, s.Node); i >= 0 && i < len(ranked)-1 {
			return ranked[i+1]
		}
	}
	if s.State == ha.Recovery {
		return s.roomiest(ranked)
	}
	return ranked[0]
}

// places returns the nodes that a service uses: its current one and its target.
func (r *round) places(sid ha.SID) (current, target string) {
	s := r.services[sid]
	if s == nil {
		return "", ""
	}
	used := usage.PlacementOf(s, r.usage.Contains)
	return used.Current, used.Target
}

// rank sorts nodes by their score for the service, best first, and by name where
// the scores are equal.
func (s *service) rank(nodes []string) []string {
	scores, err := s.usage.Scores(s.sid)
	if err != nil {
		s.complain(ha.LevelErr, "%v", err)
	}
	all := s.usage.Nodes()
	score := func(node string) float64 {
		i, ok := slices.BinarySearch(all, node)
		if !ok || i >= len(scores) {
			return 0
		}
		return scores[i]
	}
	ranked := slices.Clone(nodes)
	slices.SortStableFunc(ranked, func(a, b string) int {
		return cmp.Or(cmp.Compare(score(a), score(b)), cmp.Compare(a, b))
	})
	return ranked
}

func without(nodes, unwanted []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool {
		return slices.Contains(unwanted, n)
	})
}
