package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/perljson"
	"pveha/internal/release"
	"pveha/internal/store"
)

// rulesWithGroups returns the rules, and if there are still groups, also the rules that will
// replace them.
func rulesWithGroups(ctx context.Context, q *cli.Query, r *hacfg.Rules) (*hacfg.Rules, error) {
	groups, err := q.Groups(ctx)
	if err != nil {
		return nil, err
	}
	resources, err := q.Resources(ctx)
	if err != nil {
		return nil, err
	}
	services, err := q.Services(ctx, resources)
	if err != nil {
		return nil, err
	}
	all := *r
	all.ByID, all.Broken = maps.Clone(r.ByID), maps.Clone(r.Broken)
	rules.MigrateGroups(&all, groups, services)
	return &all, nil
}

// knownNodes returns the nodes in the status of the manager, sorted.
func knownNodes(ctx context.Context, q *cli.Query) ([]string, error) {
	status, err := q.ManagerStatus(ctx)
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(status.NodeStatus)), nil
}

// findConflicts returns why rules are infeasible, by rule and setting.
func findConflicts(ctx context.Context, q *cli.Query, r *hacfg.Rules) (map[string]map[string][]string, error) {
	nodes, err := knownNodes(ctx, q)
	if err != nil {
		return nil, err
	}
	byRule := map[string]map[string][]string{}
	for _, c := range rules.Check(r, nodes) {
		if byRule[c.RuleID] == nil {
			byRule[c.RuleID] = map[string][]string{}
		}
		byRule[c.RuleID][c.Option] = append(byRule[c.RuleID][c.Option], c.Message)
	}
	return byRule, nil
}

// listedRule is a rule and its row in a list.
type listedRule struct {
	*hacfg.Rule
	row cmdline.Row
}

// listedRules returns the rules that the options select, in the order of the file,
// with their errors.
func listedRules(ctx context.Context, q *cli.Query, p cmdline.Params) ([]listedRule, error) {
	r, err := q.Rules(ctx)
	if err != nil {
		return nil, err
	}
	if r, err = rulesWithGroups(ctx, q, r); err != nil {
		return nil, err
	}
	conflicts, err := findConflicts(ctx, q, r)
	if err != nil {
		return nil, err
	}
	ids := slices.SortedFunc(maps.Keys(r.ByID), func(a, b string) int {
		return cmp.Or(cmp.Compare(r.ByID[a].Ordinal, r.ByID[b].Ordinal), cmp.Compare(a, b))
	})
	var list []listedRule
	for _, id := range ids {
		rule := r.ByID[id]
		if p.Has("type") && p.Get("type") != string(rule.Type) ||
			p.Has("resource") && !rule.Resources[ha.SID(p.Get("resource"))] {
			continue
		}
		row := ruleRow(rule)
		row["digest"] = r.Digest
		errors := cmdline.Row{}
		for setting, messages := range conflicts[id] {
			errors[setting] = messages
		}
		if unknown := rule.NotUnderstood(); unknown != nil {
			errors[cmp.Or(unknown.Key(), "rule")] = []string{unknown.Cause()}
		}
		if len(errors) > 0 {
			row["errors"] = errors
		}
		list = append(list, listedRule{rule, row})
	}
	return list, nil
}

// ruleRow returns the settings of a rule as they are written in the file.
func ruleRow(rule *hacfg.Rule) cmdline.Row {
	row := cmdline.Row{
		"rule": rule.ID, "type": string(rule.Type), "order": rule.Ordinal,
		"resources": joinSIDs(rule.Resources),
	}
	if rule.Comment != "" {
		row["comment"] = rule.Comment
	}
	if rule.Disable != nil {
		row["disable"] = perljson.Number(perljson.Digit(*rule.Disable))
	}
	if rule.Type == hacfg.NodeAffinity {
		row["nodes"] = joinNodes(rule.Nodes)
		if rule.Strict != nil {
			row["strict"] = perljson.Number(perljson.Digit(*rule.Strict))
		} else if isFromGroup(rule) {
			row["strict"] = nil
		}
	}
	row["affinity"] = string(cmp.Or(rule.Affinity, hacfg.Positive))
	return row
}

// isFromGroup reports whether a rule was converted from a group. The Perl command also
// shows the unset settings of such a rule.
func isFromGroup(rule *hacfg.Rule) bool { return strings.HasPrefix(rule.ID, "ha-group-") }

func joinSIDs(sids map[ha.SID]bool) string {
	var list []string
	for _, sid := range slices.Sorted(maps.Keys(sids)) {
		list = append(list, string(sid))
	}
	return strings.Join(list, ",")
}

func joinNodes(nodes map[string]int) string {
	var list []string
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		if priority := nodes[node]; priority != 0 {
			node += ":" + strconv.Itoa(priority)
		}
		list = append(list, node)
	}
	return strings.Join(list, ",")
}

// listRules implements "rules list".
func listRules(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	list, err := listedRules(ctx, q, p)
	if err != nil {
		return err
	}
	return q.PrintRows([]string{"rule"}, rowsOf(list), p)
}

// showRules implements "rules config".
func showRules(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	list, err := listedRules(ctx, q, p)
	if err != nil {
		return err
	}
	for _, rule := range list {
		rule.row["enabled"] = perljson.Number(perljson.Digit(rule.Disable == nil))
		switch {
		case rule.NotUnderstood() != nil:
			rule.row["state"] = "ignored (not understood)"
		case rule.row["errors"] != nil:
			rule.row["state"] = "ignored (conflicts)"
		default:
			rule.row["state"] = "in use"
		}
	}
	return q.PrintRows([]string{"enabled", "state", "rule", "type", "resources", "comment"}, rowsOf(list), p)
}

func rowsOf(list []listedRule) []cmdline.Row {
	var rows []cmdline.Row
	for _, rule := range list {
		rows = append(rows, rule.row)
	}
	return rows
}

// requireRules fails if there are still groups.
func requireRules(ctx context.Context, q *cli.Query, verb string) error {
	inUse, err := hasManagedGroups(ctx, q)
	if err != nil {
		return err
	}
	if inUse {
		return fmt.Errorf("cannot %s ha rule: ha groups have not been migrated yet", verb)
	}
	return nil
}

// ruleValues returns the settings of a call. A rule that is enabled has no setting
// "disable".
func ruleValues(p cmdline.Params) map[string]string {
	values := p.Except("rule", "delete", "digest")
	if values["disable"] != "1" {
		delete(values, "disable")
	}
	return values
}

// addRule implements "rules add".
func addRule(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	if err := e.Begin(ctx); err != nil {
		return err
	}
	if err := requireRules(ctx, e.Query, "create"); err != nil {
		return err
	}
	if err := requireRuleKept(ctx, e.Query, p); err != nil {
		return err
	}
	id, values := p.Get("rule"), ruleValues(p)
	if err := checkSection(hacfg.RuleSchema(), p.Get("type"), id, values); err != nil {
		return err
	}
	return cli.Change(ctx, e, "create ha rule failed", store.RulesFile, e.Rules, func(_ context.Context, r *hacfg.Rules) error {
		if r.ByID[id] == nil {
			if err := checkRuleMembers(ctx, e.Query, values); err != nil {
				return err
			}
		}
		if err := r.Add(id, hacfg.RuleType(p.Get("type")), values); err != nil {
			return err
		}
		return checkFeasible(ctx, e.Query, r, id)
	})
}

// setRule implements "rules set".
func setRule(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	if err := requireRules(ctx, e.Query, "update"); err != nil {
		return err
	}
	if err := requireRuleKept(ctx, e.Query, p); err != nil {
		return err
	}
	id, values := p.Get("rule"), ruleValues(p)
	return cli.Change(ctx, e, "update HA rules failed", store.RulesFile, e.Rules, func(_ context.Context, r *hacfg.Rules) error {
		if err := cli.CheckDigest(r.Digest, p); err != nil {
			return err
		}
		if rule := r.ByID[id]; rule != nil && string(rule.Type) == p.Get("type") {
			if err := checkRuleMembers(ctx, e.Query, values); err != nil {
				return err
			}
			delete(values, "type") // "--delete type" must fail
		}
		change := hacfg.Change{Set: values, Delete: cfgparse.SplitList(p.Get("delete"))}
		if err := r.Change(id, change); err != nil {
			return err
		}
		return checkFeasible(ctx, e.Query, r, id)
	})
}

// removeRule implements "rules remove".
func removeRule(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	return cli.Change(ctx, e, "delete ha rule failed", store.RulesFile, e.Rules, func(_ context.Context, r *hacfg.Rules) error {
		r.Remove(p.Get("rule"))
		return nil
	})
}

// checkRuleMembers refuses resources that are not under HA and nodes that are
// not in the cluster.
func checkRuleMembers(ctx context.Context, q *cli.Query, values map[string]string) error {
	if list, ok := values["resources"]; ok {
		if err := checkMembers(ctx, q, list); err != nil {
			return err
		}
	}
	list, ok := values["nodes"]
	if !ok {
		return nil
	}
	known, err := q.Nodes(ctx)
	if err != nil {
		return err
	}
	unknown := map[string]bool{}
	entries := cfgparse.SplitList(list)
	for _, entry := range entries {
		node, _, err := hacfg.ParseNodePriority(entry)
		if err == nil && node != q.Host.Node() && !slices.Contains(known, node) {
			unknown[node] = true
		}
	}
	switch {
	case len(entries) == 0:
		return errors.New("no nodes were specified")
	case len(unknown) > 0:
		return fmt.Errorf("cannot use non-existent node(s) %s.", strings.Join(slices.Sorted(maps.Keys(unknown)), ", "))
	}
	return nil
}

// checkMembers refuses resources that are not under HA.
func checkMembers(ctx context.Context, q *cli.Query, list string) error {
	resources, err := q.Resources(ctx)
	if err != nil {
		return err
	}
	sids := cfgparse.SplitList(list)
	if len(sids) == 0 {
		return errors.New("no resources were specified")
	}
	unmanaged := map[string]bool{}
	for _, sid := range sids {
		if resources.ByID[ha.SID(sid)] == nil {
			unmanaged[sid] = true
		}
	}
	if len(unmanaged) > 0 {
		return fmt.Errorf("cannot use unmanaged resource(s) %s.", strings.Join(slices.Sorted(maps.Keys(unmanaged)), ", "))
	}
	return nil
}

// checkFeasible refuses a rule that conflicts with the others.
func checkFeasible(ctx context.Context, q *cli.Query, r *hacfg.Rules, id string) error {
	all, err := rulesWithGroups(ctx, q, r)
	if err != nil {
		return err
	}
	conflicts, err := findConflicts(ctx, q, all)
	if err != nil {
		return err
	}
	if conflicts[id] == nil {
		return nil
	}
	text := fmt.Sprintf("400 Rule '%s' is invalid.", id)
	for _, setting := range slices.Sorted(maps.Keys(conflicts[id])) {
		text += fmt.Sprintf("\n%s: %s", setting, strings.Join(conflicts[id][setting], ", "))
	}
	return errors.New(text)
}

// requireRuleKept refuses settings of a rule that an old node would drop.
func requireRuleKept(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	if p.Get("type") != string(hacfg.NodeAffinity) || !p.Has("affinity") {
		return nil
	}
	return q.RequireFeature(ctx, release.Avoidance)
}
