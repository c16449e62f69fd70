package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/recorder"
)

// Resources that belong together are a positive resource affinity rule, and order policies that are named after it.
// Nothing else is stored, so every other command shows and changes them as such.

var togetherName = cmdline.Option{
	Name: "rule", Kind: cmdline.String, Help: "The name of their resource affinity rule.", Required: true,
	Check: cli.CheckConfigID, Complete: cli.CompleteRule,
}

var togetherCommands = []cmdline.Command{
	{
		Words: "together add", Family: cli.FamilyOwn, New: true, Action: cli.Writer(addTogether), Args: []string{"rule"},
		Brief: "keep resources on one node, and in order",
		Help: "Keep resources on one node. They start in the given order, stop in reverse, and move as a whole. Those that are not" +
			" HA resources yet are added. This creates a resource affinity rule, and an order policy for each resource but the" +
			" first. 'migrate' and 'relocate' accept the name of the rule in place of a resource.",
		Options: []cmdline.Option{togetherName, {
			Name: "resources", Kind: cmdline.String, TypeText: "<sid>{,<sid>}*", Help: "The resources, in the order in which they start.",
			Required: true, List: true, Check: cli.CheckSIDOrVMID, Complete: cli.CompleteSID,
		}},
	},
	{
		Words: "together list", Family: cli.FamilyOwn, New: true, Tabular: true, Action: cli.Reader(listTogether),
		Brief: "the resources that are kept together",
		Help:  "List the resources of each enabled positive resource affinity rule with their nodes and states, in the order of 'together add'.",
	},
	{
		Words: "together set", Family: cli.FamilyOwn, New: true, Action: cli.Writer(setTogether), Args: []string{"rule"},
		Brief: "start or stop them all", Help: "Request one state for all resources of a positive resource affinity rule at once, so that their order holds.",
		Options: []cmdline.Option{togetherName, {
			Name: "state", Kind: cmdline.String, Help: "Requested resource state.", Required: true, Enum: []string{"started", "stopped", "disabled", "ignored"},
		}},
	},
	{
		Words: "together remove", Family: cli.FamilyOwn, New: true, Action: cli.Writer(removeTogether), Args: []string{"rule"},
		Brief: "stop keeping them together", Help: "Delete the rule and the policies of 'together add'. The resources stay.",
		Options: []cmdline.Option{togetherName},
	},
}

// groupFiles are the files of a group, in the order in which they are written. The resources come last, so that no daemon
// sees one of them without its order.
var groupFiles = []string{store.PoliciesFile, store.RulesFile, store.ResourcesFile}

// changeGroup runs an edit under the lock of the HA domain, and records its changes with the name of the user.
func changeGroup(ctx context.Context, e *cli.Edit, edit func(context.Context) error) error {
	return e.Locked(ctx, "", func(ctx context.Context) error {
		before := map[string][]byte{}
		for _, name := range groupFiles {
			var err error
			if before[name], err = e.Read(ctx, name); err != nil {
				return err
			}
		}
		if err := edit(ctx); err != nil {
			return err
		}
		for _, name := range groupFiles {
			after, err := e.Read(ctx, name)
			if err != nil {
				continue // the change is made, and the LRMs record it without the user
			}
			for _, change := range recorder.SectionChanges(name, before[name], after) {
				e.RecordChange(change)
			}
		}
		return nil
	})
}

// addTogether implements "together add".
func addTogether(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	if err := e.Begin(ctx); err != nil {
		return err
	}
	if err := requireRules(ctx, e.Query, "create"); err != nil {
		return err
	}
	var sids []ha.SID
	for _, item := range cfgparse.SplitList(p.Get("resources")) {
		id, err := e.ServiceID(ctx, hacfg.LowerType(item))
		if err == nil {
			err = checkGuest(ctx, e.Query, id)
		}
		if err != nil {
			return err
		}
		if slices.Contains(sids, id.SID) {
			return fmt.Errorf("%s is named twice", id.SID)
		}
		sids = append(sids, id.SID)
	}
	if len(sids) < 2 {
		return errors.New("name at least two resources, with commas between them")
	}
	return changeGroup(ctx, e, func(ctx context.Context) error {
		planned := e.Draft()
		added, err := planResources(ctx, e, planned, sids)
		if err == nil {
			err = planRule(ctx, planned, p.Get("rule"), sids)
		}
		if err == nil {
			err = addOrderChain(ctx, planned, p.Get("rule"), sids)
		}
		if err == nil && e.Units != nil && added != nil {
			err = e.Units.Colocate(ctx, unitNames(sids), unitNames(added))
		}
		for _, name := range groupFiles {
			if err == nil {
				err = e.Write(ctx, name, func() ([]byte, error) { return planned.Read(ctx, name) })
			}
		}
		if err != nil && !errors.Is(err, store.ErrTimeout) { // after this error, the write may still succeed
			for _, sid := range added {
				dropUnit(ctx, e, sid)
			}
		}
		return err
	})
}

// planResources adds the missing resources to a draft, and returns those to which it has assigned an
// owner.
func planResources(ctx context.Context, e, planned *cli.Edit, sids []ha.SID) (added []ha.SID, err error) {
	resources, err := e.Resources(ctx)
	if err != nil {
		return nil, err
	}
	for _, sid := range sids {
		if resources.ByID[sid] != nil {
			continue
		}
		if err := resources.Add(sid, map[string]string{}); err != nil {
			return added, err
		}
		if err := checkCapacity(ctx, e.Query, resources, sid); err != nil {
			return added, err
		}
		if err := adoptUnit(ctx, e, sid); err != nil {
			return added, err
		}
		added = append(added, sid)
		dropFromPolicies(ctx, planned, sid)
	}
	return added, planned.Write(ctx, store.ResourcesFile, resources.Write)
}

func unitNames(sids []ha.SID) (names []string) {
	for _, sid := range sids {
		if sid.Guestless() {
			names = append(names, sid.Name())
		}
	}
	return names
}

func planRule(ctx context.Context, planned *cli.Edit, id string, sids []ha.SID) error {
	items := make([]string, len(sids))
	for i, sid := range sids {
		items[i] = string(sid)
	}
	return cli.Change(ctx, planned, "", store.RulesFile, planned.Rules, func(ctx context.Context, r *hacfg.Rules) error {
		values := map[string]string{"type": string(hacfg.ResourceAffinity), "resources": strings.Join(items, ","), "affinity": string(hacfg.Positive)}
		if err := r.Add(id, hacfg.ResourceAffinity, values); err != nil {
			return err
		}
		return checkFeasible(ctx, planned.Query, r, id)
	})
}

func keepsTogether(rule *hacfg.Rule) bool {
	return rule != nil && rule.Type == hacfg.ResourceAffinity && rule.Affinity == hacfg.Positive
}

// togetherRule returns the rules, and the resources of the one that keeps them together.
func togetherRule(ctx context.Context, q *cli.Query, id string) (*hacfg.Rules, []ha.SID, error) {
	rules, err := q.Rules(ctx)
	if err != nil {
		return nil, nil, err
	}
	rule := rules.ByID[id]
	if !keepsTogether(rule) {
		return nil, nil, fmt.Errorf("'%s' is not a rule that keeps resources together: see 'ha-manager rules config'", id)
	}
	return rules, slices.Sorted(maps.Keys(rule.Resources)), nil
}

// setTogether implements "together set".
func setTogether(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	return changeGroup(ctx, e, func(ctx context.Context) error {
		resources, err := e.Resources(ctx)
		if err != nil {
			return err
		}
		_, sids, err := togetherRule(ctx, e.Query, p.Get("rule"))
		if err != nil {
			return err
		}
		for _, sid := range sids {
			if _, err := checkServiceState(ctx, e.Query, sid, p.Get("state")); err != nil {
				return err
			}
			if err := changeResource(ctx, e, resources, sid, hacfg.Change{Set: map[string]string{"state": p.Get("state")}}); err != nil {
				return err
			}
		}
		return e.Write(ctx, store.ResourcesFile, resources.Write)
	})
}

// removeTogether implements "together remove".
func removeTogether(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	return changeGroup(ctx, e, func(ctx context.Context) error {
		id := p.Get("rule")
		rules, sids, err := togetherRule(ctx, e.Query, id)
		if err != nil {
			return err
		}
		rules.Remove(id)
		text, err := rules.Write()
		if err == nil {
			err = removeOrderChain(ctx, e, id, sids)
		}
		if err != nil {
			return err
		}
		return e.Editor.Write(ctx, store.RulesFile, text)
	})
}

// listTogether implements "together list".
func listTogether(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	rules, err := q.Rules(ctx)
	if err != nil {
		return err
	}
	policies, err := q.Policies(ctx)
	if err != nil {
		return err
	}
	s, err := q.Quietly().Snapshot(ctx)
	if err != nil {
		return err
	}
	var rows []cmdline.Row
	for _, id := range slices.Sorted(maps.Keys(rules.ByID)) {
		rule := rules.ByID[id]
		if !keepsTogether(rule) || rule.Disable != nil || rule.NotUnderstood() != nil {
			continue
		}
		for _, sid := range inChainOrder(policies.List, id, slices.Sorted(maps.Keys(rule.Resources))) {
			service := s.Service(sid)
			rows = append(rows, cmdline.Row{"rule": id, "resource": string(sid), "node": service.Node, "state": service.State})
		}
	}
	return q.PrintRows([]string{"rule", "resource", "node", "state"}, rows, p)
}

// inChainOrder sorts resources by the numbers of the policies that [addOrderChain] has made for a rule.
func inChainOrder(policies []*hacfg.Policy, rule string, sids []ha.SID) []ha.SID {
	positions := map[ha.SID]int{}
	for _, p := range policies {
		if link, found := chainLinkOf(p, sids); found && link.rule == rule {
			positions[link.sid] = link.position
		}
	}
	slices.SortStableFunc(sids, func(a, b ha.SID) int { return cmp.Compare(positions[a], positions[b]) })
	return sids
}

// chainLink is a policy that [addOrderChain] has made.
type chainLink struct {
	rule     string
	sid      ha.SID
	position int
}

var chainLinkName = regexp.MustCompile(`^(.+)-([0-9]+)$`)

// chainLinkOf recognizes the policies of "together add" by their names, and by their one resource among those of the rule.
func chainLinkOf(p *hacfg.Policy, sids []ha.SID) (link chainLink, found bool) {
	parts := chainLinkName.FindStringSubmatch(p.ID)
	if parts == nil || p.Type != hacfg.OrderPolicy || len(p.Services) != 1 {
		return link, false
	}
	position, err := strconv.Atoi(parts[2])
	member := slices.IndexFunc(sids, p.Services[0].Is)
	if err != nil || member < 0 {
		return link, false
	}
	return chainLink{rule: parts[1], sid: sids[member], position: position}, true
}

// togetherOf returns the rule whose start order a policy is part of, or "". rules may be nil.
func togetherOf(rules *hacfg.Rules, p *hacfg.Policy) string {
	parts := chainLinkName.FindStringSubmatch(p.ID)
	if rules == nil || parts == nil || !keepsTogether(rules.ByID[parts[1]]) {
		return ""
	}
	link, _ := chainLinkOf(p, slices.Collect(maps.Keys(rules.ByID[parts[1]].Resources)))
	return link.rule
}
