package doctor

import (
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/placement"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

// The checks of guests that are to run on different nodes.

// suggestSpread changes the advice of the findings about services to which a negative resource affinity rule leaves
// no recovery node. isStranded tells those from the services that have another problem.
func (x *checkRun) suggestSpread(isStranded func(ha.SID) bool) {
	if len(x.found) == 0 {
		return
	}
	compiled := x.compiledRules()
	for _, found := range x.found {
		for _, sid := range found.SIDs {
			if rule := x.separatingRule(compiled, sid); rule != nil && isStranded(sid) {
				found.withRemedy(spreadAdvice(rule.ID, sorted(rule.Resources)))
				break
			}
		}
	}
}

// separatingRule returns a negative resource affinity rule that keeps a service from a node, or nil.
func (f *Facts) separatingRule(compiled *placement.Rules, sid ha.SID) *hacfg.Rule {
	if len(compiled.Separate(sid)) == 0 {
		return nil
	}
	for _, id := range sorted(f.Rules.ByID) {
		rule := f.Rules.ByID[id]
		separates := rule.Type == hacfg.ResourceAffinity && rule.Affinity == hacfg.Negative && rule.Disable == nil && rule.Resources[sid]
		if separates && f.takesAllowedNode(compiled, sid, sorted(rule.Resources)) {
			return rule
		}
	}
	return nil
}

// lacksRecoveryNode reports whether no node would be allowed for a service after the loss of its own.
func (f *Facts) lacksRecoveryNode(sid ha.SID) bool {
	return slices.ContainsFunc(f.losses, func(r *whatif.Report) bool {
		return r.Event != whatif.Maintenance && slices.ContainsFunc(r.Problems, func(p whatif.Problem) bool { return p.SID == sid && p.Kind == whatif.NoNode })
	})
}

// compiledRules compiles fresh copies of the rules and the groups, because compiling changes them.
func (f *Facts) compiledRules() *placement.Rules {
	rules, _ := hacfg.ParseRules(store.RulesFile, f.Contents[store.RulesFile]) // other checks report the problems
	groups, _ := hacfg.ParseGroups(store.GroupsFile, f.Contents[store.GroupsFile])
	return placement.Compile(rules, groups, placement.WithGroups(f.Services, groups), f.Nodes)
}

// takesAllowedNode reports whether another member of a rule is on an online node to which a service could go otherwise.
func (f *Facts) takesAllowedNode(compiled *placement.Rules, sid ha.SID, members []ha.SID) bool {
	return slices.ContainsFunc(members, func(other ha.SID) bool {
		node := f.Home(other)
		return node != f.Home(sid) && f.online(node) && snapshot.RulesAllow(compiled, sid, node)
	})
}

// maxTypedMembers is how many resources the suggested command lists.
const maxTypedMembers = 8

func spreadAdvice(rule string, members []ha.SID) remedy.Remedy {
	list := "LIST"
	if len(members) <= maxTypedMembers {
		list = strings.ReplaceAll(ha.Some(members, maxTypedMembers), ", ", ",")
	}
	return remedy.New("If they may share a node in an emergency, replace the rule with a spread policy: %s, then %s",
		remedy.Policy("add spread "+rule+" --resources "+list), remedy.Rules("remove "+rule))
}

// sharedNodes finds the started members of a spread policy that are on one node.
func sharedNodes(x *checkRun) {
	for _, id := range sorted(x.Policies.SpreadGroups) {
		byNode := map[string][]ha.SID{}
		for _, sid := range x.Policies.SpreadGroups[id] {
			if s := x.Manager.ServiceStatus[sid]; s != nil && s.State == ha.Started {
				byNode[s.Node] = append(byNode[s.Node], sid)
			}
		}
		nodes := slices.DeleteFunc(sorted(byNode), func(node string) bool { return len(byNode[node]) < 2 })
		if len(nodes) == 0 {
			continue
		}
		fullest := slices.MaxFunc(nodes, func(a, b string) int { return len(byNode[a]) - len(byNode[b]) })
		text := fmt.Sprintf("spread policy '%s': %s share %s", id, snapshot.SomeOf(byNode[fullest]), fullest)
		if others := placement.Without(nodes, fullest); len(others) > 0 {
			text += ", and other members share " + snapshot.SomeOf(others)
		}
		x.addFinding("%s", text).onNodes(nodes...).aboutResources(byNode[fullest]).
			withRemedy(remedy.New("That is expected if it has more members than nodes; otherwise %s says why", remedy.ExplainService(string(byNode[fullest][0]))))
	}
}
