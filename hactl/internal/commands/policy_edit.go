package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/internal/store"
	"pveha/node/recorder"
)

// addPolicy implements "policy add".
func addPolicy(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	return editPolicies(ctx, e, "create policy failed", p, func(ctx context.Context, file *hacfg.Policies) error {
		values, err := policyValues(ctx, e.Query, p)
		if err != nil {
			return err
		}
		return file.Add(p.Get("policy"), hacfg.PolicyType(p.Get("type")), values)
	})
}

// setPolicy implements "policy set".
func setPolicy(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	return editPolicies(ctx, e, "update policy failed", p, func(ctx context.Context, file *hacfg.Policies) error {
		old, err := file.Find(p.Get("policy"))
		if err != nil {
			return err
		}
		if p.Has("type") && p.Get("type") != string(old.Type) {
			return fmt.Errorf("policy '%s' has the type %s, not %s", old.ID, old.Type, p.Get("type"))
		}
		values, err := policyValues(ctx, e.Query, p)
		if err != nil {
			return err
		}
		deleted := cfgparse.SplitList(p.Get("delete"))
		if i := slices.Index(deleted, "resources"); i >= 0 {
			deleted[i] = "services"
		}
		return file.Change(old.ID, hacfg.Change{Set: values, Delete: deleted})
	})
}

// removePolicy implements "policy remove".
func removePolicy(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	var group string
	err := editPolicies(ctx, e, "delete policy failed", p, func(ctx context.Context, file *hacfg.Policies) error {
		old, err := file.Find(p.Get("policy"))
		if err != nil {
			return err
		}
		rules, _ := e.Quietly().Rules(ctx) // a removal must work whatever else is wrong
		group = togetherOf(rules, old)
		file.Remove(old.ID)
		return nil
	})
	if err == nil && group != "" {
		warn(e.Query, fmt.Sprintf("policy '%s' was part of the start order of the group '%s', which still stays on one node", p.Get("policy"), group))
	}
	return err
}

// editPolicies changes the policy file under the lock of the HA domain, and then warns of what has no
// effect in the policy of the call.
func editPolicies(ctx context.Context, e *cli.Edit, prefix string, p cmdline.Params, edit func(context.Context, *hacfg.Policies) error) error {
	planned := e.Draft()
	if p.Flag("dry-run") {
		e = e.Draft()
	}
	if err := e.Begin(ctx); err != nil {
		return err
	}
	var notes []policy.Note
	var change history.Config
	err := e.Locked(ctx, prefix, func(ctx context.Context) error {
		text, err := editedPolicies(ctx, e.Query, p, edit)
		if err != nil {
			return err
		}
		_ = planned.Editor.Write(ctx, store.PoliciesFile, text) // a draft does not fail
		after := planned.Examine(ctx).Policies
		if after.File.Lookup(p.Get("policy")) != nil { // a removal needs no check, and must work whatever else is wrong
			if after.Err != nil {
				return after.Err
			}
			if err := cmp.Or(refuseCycles(ctx, e.Query, after.Plan.Circles), refuseExcess(ctx, e.Query, after.Beyond)); err != nil {
				return err
			}
		}
		notes = after.Findings
		if i := slices.IndexFunc(notes, func(n policy.Note) bool { return n.Kind == policy.Futile && n.Policy == p.Get("policy") }); i >= 0 {
			return errors.New(notes[i].Text)
		}
		before, err := e.Read(ctx, store.PoliciesFile)
		if err != nil {
			return err
		}
		change = recorder.PolicyChange(p.Get("policy"), before, text)
		return e.Editor.Write(ctx, store.PoliciesFile, text)
	})
	if err != nil {
		return err
	}
	if p.Flag("dry-run") {
		return listPolicies(ctx, planned.Query, p.OnlyFormat())
	}
	e.RecordChange(change)
	for _, n := range notes {
		if n.Policy == p.Get("policy") || n.Other == p.Get("policy") {
			warn(e.Query, n.Text)
		}
	}
	return nil
}

// warn tells people and programs about a part of a change that they may not expect.
func warn(q *cli.Query, text string) {
	fmt.Fprint(q.Stdio.Err, cmdline.Fill("warning: ", "  ", text, cmdline.Columns))
	q.Answer.AddWarning(text)
}

// editedPolicies returns the new text of the file.
func editedPolicies(ctx context.Context, q *cli.Query, p cmdline.Params, edit func(context.Context, *hacfg.Policies) error) ([]byte, error) {
	file, err := q.Policies(ctx)
	if err != nil {
		return nil, err
	}
	if err := cli.CheckDigest(file.Digest, p); err != nil {
		return nil, err
	}
	if err := edit(ctx, file); err != nil {
		return nil, err
	}
	text, err := file.Write()
	if len(text) > store.MaxFileSize {
		return nil, platform.Errorf("%s would have %d bytes, and {pmxcfs} allows %d: use a tag in place of long lists",
			snapshot.Path(store.PoliciesFile), len(text), store.MaxFileSize)
	}
	return text, err
}

// refuseCycles fails if a change introduces a dependency cycle. An existing cycle, caused by a manual edit
// or a new tag, is tolerated so that it cannot block the changes that remove it.
func refuseCycles(ctx context.Context, q *cli.Query, circles [][]ha.SID) error {
	if len(circles) == 0 {
		return nil
	}
	known := map[ha.SID]int{}
	for i, circle := range q.Examine(ctx).Policies.Plan.Circles {
		for _, sid := range circle {
			known[sid] = i + 1
		}
	}
	for _, circle := range circles {
		switch {
		case !slices.ContainsFunc(circle, func(sid ha.SID) bool { return known[sid] == 0 || known[sid] != known[circle[0]] }):
		case len(circle) == 1:
			return fmt.Errorf("that would be a dependency cycle: %s would wait for itself", circle[0])
		default:
			return fmt.Errorf("that would be a dependency cycle: %s would wait for each other", ha.Some(circle, cmdline.MaxListed))
		}
	}
	return nil
}

// refuseExcess fails if more policies would be beyond the limit than are now.
func refuseExcess(ctx context.Context, q *cli.Query, beyond []string) error {
	if len(beyond) == 0 || len(beyond) <= len(q.Examine(ctx).Policies.Beyond) {
		return nil
	}
	return platform.Errorf("the policies would have more than %d pairs of a resource and a policy or an entry of 'after':"+
		" order large groups by the 'startup' of their {guests}", policy.MaxPairs)
}

// policyValues returns the properties of a call, with the marks of the guests in its lists.
func policyValues(ctx context.Context, q *cli.Query, p cmdline.Params) (map[string]string, error) {
	values := p.Except("policy", "type", "delete", "digest", "dry-run", "resources")
	if p.Has("resources") { // the file has the name that every release knows
		values["services"] = strings.Trim(values["services"]+","+p.Get("resources"), ",")
	}
	for _, key := range []string{"services", "after"} {
		if values[key] == "" {
			continue
		}
		var err error
		if values[key], err = markedList(ctx, q, values[key]); err != nil {
			return nil, err
		}
	}
	if err := requirePool(ctx, q, values["pool"]); err != nil {
		return nil, err
	}
	tag := values["tag"]
	if tag == "" {
		return values, nil
	}
	registered, err := q.RegisteredTags(ctx)
	if err != nil || slices.Contains(registered, tag) {
		return values, err
	}
	if err := hacfg.PolicySchema(hacfg.OrderPolicy).Property("tag").Verify(tag); err != nil {
		return nil, fmt.Errorf("'%s' is not one tag", tag)
	}
	return nil, platform.Errorf("the tag '%s' is not registered, so anybody who may edit a {guest} could set it. Register it under"+
		" Datacenter, Options, Registered Tags, or with:\n  pvesh set /cluster/options --registered-tags '%s'", tag, strings.Join(append(registered, tag), ";"))
}

// requirePool fails if a pool is named and does not exist.
func requirePool(ctx context.Context, q *cli.Query, pool string) error {
	if pool == "" {
		return nil
	}
	raw, err := q.Read(ctx, store.UserFile)
	if err != nil {
		return err
	}
	if !hacfg.ParsePools(raw).Has(pool) {
		return fmt.Errorf("there is no pool '%s': see 'pveum pool list'", pool)
	}
	return nil
}

// markedList returns a list of resources or VMIDs as the file has it.
func markedList(ctx context.Context, q *cli.Query, list string) (string, error) {
	resources, err := q.Resources(ctx)
	if err != nil {
		return "", err
	}
	guests, err := q.Guests(ctx)
	if err != nil {
		return "", err
	}
	named := map[ha.SID]string{}
	for _, item := range cfgparse.SplitList(list) {
		sid := ha.SID(item)
		if cli.PatternNumber.MatchString(item) {
			typ, known := doctor.ResourceTypes[guests[item].Type]
			if !known {
				return "", platform.Errorf("{unable to detect SID from VMID - VM/CT|a resource begins with its type, as unit:web.service does:} %s does not exist", item)
			}
			sid = ha.SID(typ + ":" + item)
		}
		if resources.ByID[sid] == nil {
			return "", fmt.Errorf("%s is not an HA resource: see 'ha-manager config', and 'ha-manager add'", sid)
		}
		named[sid] = item
		if sid.Guestless() {
			continue // it has no mark
		}
		traits, err := q.Traits(ctx, sid, guests[sid.Name()])
		if err != nil {
			return "", err
		}
		named[sid] = hacfg.Named{SID: sid, Mark: traits.Mark}.String()
	}
	var items []string
	for _, sid := range slices.Sorted(maps.Keys(named)) {
		items = append(items, named[sid])
	}
	return strings.Join(items, ","), nil
}

// dropFromPolicies removes a service from the policies, so that a new guest with the same ID inherits nothing even if
// the entry has no identity mark.
//
// It is part of "add" and "remove", which other Proxmox VE packages run and which must not fail because of
// the policy file. Errors are therefore ignored: an entry that remains either has an identity mark or is
// reported by "lint".
func dropFromPolicies(ctx context.Context, e *cli.Edit, sid ha.SID) {
	if file, err := e.Quietly().Policies(ctx); err == nil && file.Purge(sid) {
		_ = e.Write(ctx, store.PoliciesFile, file.Write)
	}
}

// addOrderChain adds to a draft the order policies NAME-2, NAME-3 and so on, by which resources start one after the other. Each
// names all before it, so that the order holds when one of them is removed.
func addOrderChain(ctx context.Context, planned *cli.Edit, name string, sids []ha.SID) error {
	file, err := planned.Policies(ctx)
	if err != nil {
		return err
	}
	var before []string
	for i, sid := range sids {
		named, err := markedList(ctx, planned.Query, string(sid))
		if err == nil && i > 0 {
			err = file.Add(fmt.Sprintf("%s-%d", name, i+1), hacfg.OrderPolicy, map[string]string{"services": named, "after": strings.Join(before, ",")})
		}
		if err != nil {
			return err
		}
		before = append(before, named)
	}
	trial := planned.Draft()
	if err := trial.Write(ctx, store.PoliciesFile, file.Write); err != nil {
		return err
	}
	after := trial.Examine(ctx).Policies
	if after.Err != nil {
		return after.Err
	}
	if err := cmp.Or(refuseCycles(ctx, planned.Query, after.Plan.Circles), refuseExcess(ctx, planned.Query, after.Beyond)); err != nil {
		return err
	}
	return planned.Write(ctx, store.PoliciesFile, file.Write)
}

// removeOrderChain removes the policies of [addOrderChain].
func removeOrderChain(ctx context.Context, e *cli.Edit, name string, sids []ha.SID) error {
	file, err := e.Policies(ctx)
	if err != nil {
		return err
	}
	for _, p := range slices.Clone(file.List) {
		if link, found := chainLinkOf(p, sids); found && link.rule == name {
			file.Remove(p.ID)
		}
	}
	return e.Write(ctx, store.PoliciesFile, file.Write)
}
