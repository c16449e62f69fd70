package perlcrm

import (
	"maps"
	"slices"

	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// balance starts one migration if the nodes have been loaded unevenly for long
// enough, and the migration improves that enough.
func (r *round) balance() {
	opts := r.scheduling.AutoRebalance
	if !opts.Enabled || r.extra || r.cluster() != nil || r.anyMotion() {
		return // extra rounds do not count: a hold of one means ten seconds
	}
	if mode := r.scheduling.Mode; mode != SchedulerStatic && mode != SchedulerDynamic {
		return
	}
	if opts.Threshold <= 0 && opts.Margin <= 0 {
		r.complain(ha.LevelWarning, "", "auto-rebalance threshold and margin both 0%%, skipping load balancing -"+
			" set at least one to a positive value to avoid migration churn")
		return
	}
	imbalance := r.usage.Imbalance()
	if imbalance <= opts.Threshold/100 {
		r.unevenRounds = 0
		return
	}
	r.unevenRounds++
	if r.unevenRounds < opts.Hold {
		return
	}
	r.unevenRounds = 0

	found, passed, ok := r.suitingMigration(imbalance)
	if !ok {
		return
	}
	sid, target := found.SID, found.Target
	task := taskRelocate
	if sid.Type() == "vm" {
		task = taskMigrate
	}
	r.log(ha.LevelInfo, sid, "auto rebalance - %s %s to %s (expected change for imbalance from %.1f%% to %.1f%%)",
		task, sid, target, 100*imbalance, 100*found.Imbalance)
	cmd := ha.Command{Kind: ha.CommandKind(task), SID: sid, Node: target}
	r.queueMotion(cmd, cmd.Name(), history.Reason{Cause: history.CauseBalance, Imbalance: []float64{imbalance, found.Imbalance}, Passed: passed})
}

// candidates returns every bundle of services that can move, with its possible
// targets.
func (r *round) candidates() []usage.Candidate {
	bundles := r.bundles()
	var found []usage.Candidate
	for _, leader := range slices.Sorted(maps.Keys(bundles)) {
		_, preferred := r.rules.NodeAffinity(leader, r.targets(r.services[leader].Node))
		nodes := r.rules.ResourceAffinity(leader, r.places).KeepApart(preferred)
		nodes = without(nodes, []string{r.services[leader].Node})
		nodes = slices.DeleteFunc(nodes, func(node string) bool {
			return slices.ContainsFunc(bundles[leader], func(sid ha.SID) bool { return r.pauseLeft(sid, node) > 0 })
		})
		if len(nodes) == 0 {
			continue
		}
		found = append(found, usage.Candidate{Leader: leader, Resources: bundles[leader], Nodes: nodes})
	}
	return found
}

// bundles returns the started services, grouped with those that they have to stay
// together with, by the first member of each group. It leaves out groups with a member
// that moves or must not be moved for balance, and groups that are not on one node.
func (r *round) bundles() map[ha.SID][]ha.SID {
	found := map[ha.SID][]ha.SID{}
	for _, sid := range r.sids() {
		if r.services[sid].State != ha.Started || !r.configured[sid].AutoRebalance {
			continue
		}
		if members, ok := r.bundle(sid); ok {
			found[members[0]] = members
		}
	}
	return found
}

func (r *round) bundle(sid ha.SID) (members []ha.SID, ok bool) {
	members = []ha.SID{sid}
	node := r.services[sid].Node
	together := true
	for _, other := range r.rules.Together(sid) {
		s := r.services[other]
		if s == nil {
			continue
		}
		if s.State == ha.Migrate || s.State == ha.Relocate {
			return nil, false
		}
		if s.State != ha.Started {
			continue
		}
		if !r.configured[other].AutoRebalance {
			return nil, false
		}
		together = together && s.Node == node
		members = append(members, other)
	}
	slices.Sort(members)
	return members, together
}
