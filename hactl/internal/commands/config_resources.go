package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/release"
	"pveha/internal/store"
)

// listResources implements "config".
func listResources(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	resources, err := q.Resources(ctx)
	if err != nil {
		return err
	}
	groups, err := q.Groups(ctx)
	if err != nil {
		return err
	}
	var b strings.Builder
	var rows []cmdline.Row
	for _, sid := range slices.Sorted(maps.Keys(resources.ByID)) {
		r := resources.ByID[sid]
		if p.Get("type") != "" && p.Get("type") != sid.Type() {
			continue
		}
		b.WriteString(string(sid) + "\n")
		rows = append(rows, addSettings(&b, cmdline.Row{"sid": string(sid), "type": sid.Type(), "digest": resources.Digest},
			resourceLines(r, !groupsMigrated(groups))))
		if !groupsMigrated(groups) && r.Group != "" && r.Group != "0" && groups.ByID[r.Group] == nil {
			fmt.Fprintf(q.Stdio.Err, "error: property 'group' - group '%s' does not exist\n", r.Group)
		}
	}
	return q.Print(rows, b.String())
}

// addSettings appends the lines of a section to the text output, and returns the machine-readable row with
// the same settings.
func addSettings(b *strings.Builder, row cmdline.Row, lines []string) cmdline.Row {
	for _, line := range lines {
		b.WriteString("\t" + line + "\n")
		key, value, _ := strings.Cut(line, " ")
		row[key] = value
		if number, err := strconv.Atoi(value); err == nil && !slices.Contains([]string{"comment", "group", "nodes"}, key) {
			row[key] = number
		}
	}
	b.WriteByte('\n')
	return row
}

// resourceLines returns the settings of a resource, sorted.
func resourceLines(r *hacfg.Resource, withGroup bool) []string {
	var lines []string
	add := func(key, value string) { lines = append(lines, key+" "+value) }
	if r.Comment != "" {
		add("comment", r.Comment)
	}
	if r.Group != "" && withGroup {
		add("group", r.Group)
	}
	if r.State != "" {
		add("state", string(r.State))
	}
	for option := range hacfg.ResourceOptions() {
		if value, set := option.Lookup(r); set {
			add(option.Name, strconv.Itoa(value))
		}
	}
	slices.Sort(lines)
	return lines
}

// addResource implements "add".
func addResource(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	if err := e.Begin(ctx); err != nil {
		return err
	}
	id, err := e.ServiceID(ctx, p.Get("sid"))
	if err != nil {
		return err
	}
	if typ := p.Get("type"); typ != "" && typ != id.Type {
		return fmt.Errorf("types does not match")
	}
	if p.Has("group") {
		if err := requireGroups(ctx, e.Query, "invalid parameter 'group'"); err != nil {
			return err
		}
	}
	if err := checkGuest(ctx, e.Query, id); err != nil {
		return err
	}
	if err := requireResourceKept(ctx, e.Query, p); err != nil {
		return err
	}
	values := p.Except("sid", "type")
	if err := checkSection(hacfg.ResourceSchema(), id.Type, string(id.SID), values); err != nil {
		return err
	}
	return cli.Change(ctx, e, "create resource failed", store.ResourcesFile, e.Resources, func(ctx context.Context, resources *hacfg.Resources) error {
		if err := resources.Add(id.SID, values); err != nil {
			return err
		}
		if err := checkCapacity(ctx, e.Query, resources, id.SID); err != nil {
			return err
		}
		if err := adoptUnit(ctx, e, id.SID); err != nil {
			return err
		}
		dropFromPolicies(ctx, e, id.SID) // first, so that no daemon applies old policies to the new resource
		return nil
	})
}

// checkGuest refuses a resource without a guest of its type.
func checkGuest(ctx context.Context, q *cli.Query, id cli.ServiceID) error {
	if hacfg.ResourceSchema().Type(id.Type) == nil {
		return fmt.Errorf("unknown section type '%s'", id.Type)
	}
	if _, err := hacfg.ResourceSchema().CheckHeader(id.Type, id.Name); err != nil || id.SID.Guestless() {
		return err
	}
	guests, err := q.Guests(ctx)
	if err != nil {
		return err
	}
	guest, ok := guests[id.Name]
	if !ok {
		return fmt.Errorf("resource '%s' does not exist in cluster", id.SID)
	}
	if doctor.ResourceTypes[guest.Type] != id.Type {
		what := "VM"
		if id.Type == "ct" {
			what = "container"
		}
		return platform.Errorf("resource '%s' - {guest} with ID %s is not a %s", id.SID, id.Name, what)
	}
	return nil
}

// setResource implements "set".
func setResource(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	id, err := e.ServiceID(ctx, p.Get("sid"))
	if err != nil {
		return err
	}
	if err := checkGroup(ctx, e.Query, p.Get("group")); err != nil {
		return err
	}
	if _, err := checkServiceState(ctx, e.Query, id.SID, p.Get("state")); err != nil {
		return err
	}
	if err := requireResourceKept(ctx, e.Query, p); err != nil {
		return err
	}
	return cli.Change(ctx, e, "update resources config failed", store.ResourcesFile, e.Resources, func(ctx context.Context, resources *hacfg.Resources) error {
		if err := cli.CheckDigest(resources.Digest, p); err != nil {
			return err
		}
		change := hacfg.Change{
			Set:    p.Except("sid", "delete", "digest"),
			Delete: cfgparse.SplitList(p.Get("delete")),
		}
		return changeResource(ctx, e, resources, id.SID, change)
	})
}

func changeResource(ctx context.Context, e *cli.Edit, resources *hacfg.Resources, sid ha.SID, change hacfg.Change) error {
	ignored := func() bool { return resources.ByID[sid] != nil && resources.ByID[sid].State == ha.RequestIgnored }
	wasIgnored := ignored()
	if err := resources.Change(sid, change); err != nil {
		return err
	}
	if wasIgnored && !ignored() {
		return adoptUnit(ctx, e, sid)
	}
	return nil
}

// checkGroup returns an error for a group that does not exist. "" and "0" mean no
// group.
func checkGroup(ctx context.Context, q *cli.Query, group string) error {
	if group == "" || group == "0" {
		return nil
	}
	if err := requireGroups(ctx, q, "invalid parameter 'group'"); err != nil {
		return err
	}
	groups, err := q.Groups(ctx)
	if err != nil {
		return err
	}
	if _, broken := groups.Broken[group]; groups.ByID[group] == nil || broken {
		return fmt.Errorf("HA group '%s' does not exist", group)
	}
	return nil
}

// removeResource implements "remove".
func removeResource(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	id, err := e.ServiceID(ctx, p.Get("sid"))
	if err != nil {
		return err
	}
	resources, err := e.Resources(ctx)
	if err != nil {
		return err
	}
	if resources.ByID[id.SID] == nil {
		return fmt.Errorf("cannot delete service '%s', not HA managed!", id.SID)
	}
	purge := !p.Has("purge") || p.Flag("purge")
	return e.Locked(ctx, "delete resource failed", func(ctx context.Context) error {
		resources, err := e.Resources(ctx)
		if err != nil {
			return err
		}
		resources.Remove(id.SID)
		// Both texts are created before the first file is changed, so that an error
		// changes neither file.
		kept, err := resources.Write()
		if err != nil {
			return err
		}
		rules, err := purgedRules(ctx, e.Query, id.SID, purge)
		if err != nil {
			return err
		}
		if err := e.Editor.Write(ctx, store.ResourcesFile, kept); err != nil {
			return err
		}
		defer dropFromPolicies(ctx, e, id.SID)
		defer dropUnit(ctx, e, id.SID)
		if rules == nil {
			return nil
		}
		return e.Editor.Write(ctx, store.RulesFile, rules)
	})
}

// purgedRules returns the text of rules.cfg without a resource, or nil if the file does
// not change. A file with invalid sections cannot be written, but this matters only if
// a rule contains the resource.
func purgedRules(ctx context.Context, q *cli.Query, sid ha.SID, purge bool) ([]byte, error) {
	if !purge {
		return nil, nil
	}
	rules, err := q.Rules(ctx)
	if err != nil {
		return nil, err
	}
	used := false
	for _, rule := range rules.ByID {
		used = used || rule.Resources[sid]
	}
	if len(rules.Broken) > 0 && !used {
		return nil, nil
	}
	rules.Purge(sid)
	data, err := rules.Write()
	if data == nil && err == nil {
		data = []byte{}
	}
	return data, err
}

// checkCapacity refuses a new resource that the master would leave queued, because its status is full.
func checkCapacity(ctx context.Context, q *cli.Query, resources *hacfg.Resources, added ha.SID) error {
	if resources.ByID[added].State == ha.RequestIgnored {
		return nil
	}
	nodes, err := q.Nodes(ctx)
	if err != nil {
		return err
	}
	capacity := ha.NewCapacity(ha.MaxStatusSize, nodes)
	for sid, resource := range resources.ByID {
		if sid != added && resource.State != ha.RequestIgnored {
			capacity.Add(sid)
		}
	}
	if capacity.Fits(added) {
		return nil
	}
	return fmt.Errorf("HA has %d resources, and room for %d", capacity.Services, capacity.Limit())
}

// checkServiceState reports whether the HA stack manages a resource: it is configured and not ignored, and
// the stack is not disarmed with resource mode "ignore". If so, it rejects every request for a service in
// state error, except to disable it.
func checkServiceState(ctx context.Context, q *cli.Query, sid ha.SID, asked string) (managed bool, err error) {
	resources, err := q.Resources(ctx)
	if err != nil || resources.ByID[sid] == nil || resources.ByID[sid].State == ha.RequestIgnored {
		return false, err
	}
	manager, err := q.ManagerStatus(ctx)
	if err != nil || manager.Disarm != nil && manager.Disarm.Mode == ha.DisarmIgnore {
		return false, err
	}
	if service := manager.ServiceStatus[sid]; service != nil && service.State == ha.Error && asked != string(ha.RequestDisabled) {
		return true, fmt.Errorf("service '%s' in error state, must be disabled and fixed first", sid)
	}
	return true, nil
}

// requireResourceKept refuses settings of a resource that an old node would drop.
func requireResourceKept(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	if !p.Has("auto-rebalance") {
		return nil
	}
	return q.RequireFeature(ctx, release.Exemption)
}

// adoptUnit is called before HA takes a service over: until then the administrator may have started it
// anywhere.
func adoptUnit(ctx context.Context, e *cli.Edit, sid ha.SID) error {
	if e.Units == nil || !sid.Guestless() {
		return nil
	}
	return e.Units.Adopt(ctx, sid.Name(), func(text string) { warnOfUnit(e, text) })
}

// dropUnit is called after a service has left resources.cfg. An owner that stays behind does no harm.
func dropUnit(ctx context.Context, e *cli.Edit, sid ha.SID) {
	if e.Units == nil || !sid.Guestless() {
		return
	}
	if err := e.Units.Drop(ctx, sid.Name()); err != nil {
		warnOfUnit(e, err.Error())
	}
}

func warnOfUnit(e *cli.Edit, text string) { fmt.Fprintf(e.Stdio.Err, "warning: %s\n", text) }
