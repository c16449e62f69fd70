package doctor

import (
	"maps"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/risks"
	"pveha/crm/rules"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// The checks of what resources, groups and rules name.

func missingGuests(x *checkRun) {
	const file = store.ResourcesFile
	if !x.read(snapshot.GuestList) {
		return
	}
	for _, sid := range sorted(x.Resources.ByID) {
		line := x.sections[file][string(sid)]
		_, ok := x.Guests[sid.Name()]
		switch typ := x.guestType(sid.Name()); {
		case !ok:
			x.addFindingAt(file, line, "resource '%s' has no {guest}", sid).mergeableAs(sid, "", platform.Text(" have no {guest}"))
		case typ != sid.Type():
			x.addFindingAt(file, line, "resource '%s': {guest} %s is of type %s", sid, sid.Name(), typ).mergeableAs(sid, platform.Text("the {guests} of "), " are of type "+typ)
		}
	}
}

func groupNames(x *checkRun) {
	const file = store.GroupsFile
	for _, id := range sorted(x.groups.ByID) {
		for _, entry := range x.groups.ByID[id].Nodes {
			if node, _, err := hacfg.ParseNodePriority(entry); err == nil && x.unknownNode(node) {
				x.addFindingAt(file, x.sections[file][id], "group '%s' names node '%s', which is not in the cluster", id, node)
			}
		}
	}
	for _, sid := range sorted(x.Resources.ByID) {
		group, why := x.Resources.ByID[sid].Group, "which does not exist"
		if group == "" || x.groups.ByID[group] != nil || !x.read(file) {
			continue
		}
		if len(x.groups.ByID)+len(x.groups.Broken) == 0 {
			why = "but groups have been replaced by rules"
		}
		x.addFindingAt(store.ResourcesFile, x.sections[store.ResourcesFile][string(sid)], "resource '%s' names group '%s', %s", sid, group, why).
			mergeableAs(sid, "", " name group '"+group+"', "+why)
	}
}

func ruleNames(x *checkRun) {
	const file = store.RulesFile
	for _, id := range sorted(x.Rules.ByID) {
		rule, line := x.Rules.ByID[id], x.sections[file][id]
		for _, sid := range sorted(rule.Resources) {
			if x.Resources.ByID[sid] == nil && x.read(store.ResourcesFile) {
				x.addFindingAt(file, line, "rule '%s' names resource '%s', which is not managed by HA", id, sid).
					mergeableAs(sid, "rules name ", ", which are not managed by HA")
			}
		}
		for _, node := range sorted(rule.Nodes) {
			if x.unknownNode(node) {
				x.addFindingAt(file, line, "rule '%s' names node '%s', which is not in the cluster", id, node)
			}
		}
	}
}

func rulesSyntax(x *checkRun) {
	syntax(store.RulesFile)(x)
	ignored := x.IgnoredRules()
	for _, found := range x.found {
		if costsRule(ignored, found.Line) {
			found.alsoAcceptedAs(x.check, risks.RuleNotUnderstood)
		}
	}
}

func ruleNotUnderstood(x *checkRun) {
	const file = store.RulesFile
	for _, id := range sorted(x.Rules.ByID) {
		if unknown := x.Rules.ByID[id].NotUnderstood(); unknown != nil {
			x.addFindingAt(file, x.sections[file][id], "rule '%s' is not applied, because line %d is not understood;"+
				" a Perl master that does not know it either applies the rule without that line", id, unknown.Line()).
				alsoAcceptedAs(x.check, risks.RulesFile)
		}
	}
}

// ruleConflicts reports rules that contradict each other.
func ruleConflicts(x *checkRun) {
	services := make(map[ha.SID]ha.ServiceConfig, len(x.Resources.ByID))
	for sid, resource := range x.Resources.ByID {
		services[sid] = resource.Service()
	}
	all := *x.Rules
	all.ByID, all.Broken = maps.Clone(all.ByID), maps.Clone(all.Broken)
	rules.MigrateGroups(&all, x.groups, services)
	nodes := sorted(x.Manager.NodeStatus)
	if len(nodes) == 0 { // the status is damaged, or the cluster is new
		nodes = x.Nodes
		if !x.read(snapshot.MemberList) {
			return
		}
	}
	for _, c := range rules.Check(&all, nodes) {
		file, id := store.RulesFile, c.RuleID
		if group, ok := strings.CutPrefix(id, "ha-group-"); ok && x.sections[file][id] == 0 {
			file, id = store.GroupsFile, group
		}
		x.addFindingAt(file, x.sections[file][id], "rule '%s' is not applied: %s", c.RuleID, c.Message)
	}
}
