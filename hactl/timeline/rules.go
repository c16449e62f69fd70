package timeline

import (
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// ruleEvaluator evaluates the HA rules to explain the moves of a master that records no reasons. If the
// rules require a service to leave its node and allow the target, they are taken as the cause.
type ruleEvaluator struct {
	recorded  *history.Rules
	changedAt history.Time
	shared    *applied // cached rules for the services without a group
}

// applied holds the rules in the compiled form that a master uses.
type applied struct {
	*rules.Compiled
	book *rules.Book
}

func (r *ruleEvaluator) take(recorded *history.Rules) { r.recorded, r.shared = recorded, nil }

func (r *ruleEvaluator) changed(e *history.Event) {
	if e.Config.File == "ha/rules.cfg" || e.Config.File == "ha/groups.cfg" || e.Config.Set["group"] != "" {
		r.changedAt = e.Time
	}
}

// apply returns the rules for a service, and its configuration.
func (r *ruleEvaluator) apply(sid ha.SID, section map[string]string) (*applied, ha.ServiceConfig) {
	text := sid.Type() + ": " + sid.Name() + "\n"
	for key, value := range section {
		text += "\t" + key + " " + value + "\n"
	}
	resources, _ := hacfg.ParseResources("", []byte(text)) // the master has logged all problems
	services := map[ha.SID]ha.ServiceConfig{}
	if resource := resources.ByID[sid]; resource != nil {
		services[sid] = resource.Service()
	}
	grouped := services[sid].Group != ""
	if r.shared != nil && !grouped {
		return r.shared, services[sid]
	}
	configured, _ := hacfg.ParseRules("", []byte(r.recorded.Rules))
	groups, _ := hacfg.ParseGroups("", []byte(r.recorded.Groups))
	nodes := slices.Sorted(maps.Keys(r.recorded.Nodes))
	rules.FailbackFromGroups(groups, services)
	a := &applied{book: rules.NewBook(configured, groups, services, nodes)}
	rules.MigrateGroups(configured, groups, services)
	rules.Transform(configured, nodes)
	a.Compiled = rules.Compile(configured, nodes)
	if !grouped {
		r.shared = a
	}
	return a, services[sid]
}

// judge infers the cause of a [Moving] account from the rules, if they explain the move.
func (r *ruleEvaluator) judge(a *account, entries map[ha.SID]history.Entry) {
	if r.recorded == nil {
		return
	}
	applied, cfg := r.apply(a.SID, a.event.ServiceChange.Resource)
	a.partners = applied.Together(a.SID)
	isOnline := func(node string) bool { return r.recorded.Nodes[node] == ha.NodeOnline }
	online := slices.DeleteFunc(slices.Sorted(maps.Keys(r.recorded.Nodes)), func(node string) bool { return !isOnline(node) })
	kind, priority, objects := applied.Objection(a.SID, a.From, online, func(other ha.SID) (current, target string) {
		e := entries[other]
		used := usage.PlacementOf(&ha.ServiceStatus{State: e.State, Node: e.Node, Target: e.Target}, isOnline)
		return used.Current, used.Target
	})
	_, preferred := applied.NodeAffinity(a.SID, online)
	stays := !cfg.Failback && (priority || kind == rules.Together)
	if kind == rules.Together && slices.ContainsFunc(a.partners, func(other ha.SID) bool { return entries[other].Moving() }) {
		return // the service follows its partner, whose move may be due to an unrecorded command
	}
	if a.Cause != history.CauseUnknown || cfg.State != ha.RequestStarted || !objects || stays || !isOnline(a.From) || !slices.Contains(preferred, a.Node) {
		return
	}
	a.rules = applied.book.About(a.SID, kind)
	if priority && (r.changedAt == 0 || a.at-r.changedAt > queued) {
		a.infer(history.CauseFailback)
	} else {
		a.infer(history.CauseRule)
	}
}
