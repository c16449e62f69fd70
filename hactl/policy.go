package hactl

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/hactl/cmdline"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// The commands that change policies.

func (q *Query) policies(ctx context.Context) (*hacfg.Policies, error) {
	return config(ctx, q, pmxcfsio.PoliciesFile, hacfg.ParsePolicies)
}

func (q *Query) registeredTags(ctx context.Context) ([]string, error) {
	dc, err := config(ctx, q.quietly(), pmxcfsio.DatacenterFile, hacfg.ParseDatacenter)
	if err != nil {
		return nil, err
	}
	return dc.RegisteredTags, nil
}

// addPolicy is the command "policy add".
func addPolicy(ctx context.Context, e *Edit, p params) error {
	return e.editPolicies(ctx, "create policy failed", p, func(ctx context.Context, file *hacfg.Policies) error {
		values, err := e.policyValues(ctx, p)
		if err != nil {
			return err
		}
		return file.Add(p.Get("policy"), hacfg.PolicyType(p.Get("type")), values)
	})
}

// setPolicy is the command "policy set".
func setPolicy(ctx context.Context, e *Edit, p params) error {
	return e.editPolicies(ctx, "update policy failed", p, func(ctx context.Context, file *hacfg.Policies) error {
		if _, err := file.Find(p.Get("policy")); err != nil {
			return err
		}
		values, err := e.policyValues(ctx, p)
		if err != nil {
			return err
		}
		return file.Change(p.Get("policy"), hacfg.Change{Set: values, Delete: cfgparse.SplitList(p.Get("delete"))})
	})
}

// removePolicy is the command "policy remove".
func removePolicy(ctx context.Context, e *Edit, p params) error {
	return e.editPolicies(ctx, "delete policy failed", p, func(_ context.Context, file *hacfg.Policies) error {
		_, err := file.Find(p.Get("policy"))
		file.Remove(p.Get("policy"))
		return err
	})
}

// editPolicies changes the policy file under the lock of the HA domain, and then warns of what has no
// effect in the policy of the call.
func (e *Edit) editPolicies(ctx context.Context, prefix string, p params, edit func(context.Context, *hacfg.Policies) error) error {
	planned := *e.Query
	d := draft{e.Cluster, map[string][]byte{}}
	planned.Cluster = d
	if p.Flag("dry-run") {
		e = &Edit{Query: e.Query, Editor: draft{e.Cluster, map[string][]byte{}}}
	}
	if err := e.begin(ctx); err != nil {
		return err
	}
	var notes []policy.Note
	err := e.locked(ctx, prefix, func(ctx context.Context) error {
		text, err := e.editedPolicies(ctx, p, edit)
		if err != nil {
			return err
		}
		d.files[pmxcfsio.PoliciesFile] = text
		after := planned.examine(ctx).Policies
		if after.File.Lookup(p.Get("policy")) != nil { // a removal needs no check, and must work whatever else is wrong
			if after.Err != nil {
				return after.Err
			}
			if err := e.refuseCircles(ctx, after.Plan.Circles); err != nil {
				return err
			}
		}
		notes = after.Findings
		return e.Editor.Write(ctx, pmxcfsio.PoliciesFile, text)
	})
	if err != nil {
		return err
	}
	if p.Flag("dry-run") {
		return listPolicies(ctx, &planned, params{})
	}
	for _, n := range notes {
		if n.Policy == p.Get("policy") {
			fmt.Fprint(e.Stdio.Err, cmdline.Fill("warning: ", "  ", n.Text, cmdline.Columns))
		}
	}
	return nil
}

// editedPolicies returns the new text of the file.
func (q *Query) editedPolicies(ctx context.Context, p params, edit func(context.Context, *hacfg.Policies) error) ([]byte, error) {
	file, err := q.policies(ctx)
	if err != nil {
		return nil, err
	}
	if err := checkDigest(file.Digest, p); err != nil {
		return nil, err
	}
	if err := edit(ctx, file); err != nil {
		return nil, err
	}
	text, err := file.Write()
	if len(text) > pmxcfsio.MaxFileSize {
		return nil, fmt.Errorf("%s would have %d bytes, and pmxcfs allows %d: use a tag in place of long lists",
			path(pmxcfsio.PoliciesFile), len(text), pmxcfsio.MaxFileSize)
	}
	return text, err
}

// refuseCircles fails for a circle that the file does not have yet. One that it has, from an editor or a
// new tag, must not stand in the way of the changes that undo it.
func (q *Query) refuseCircles(ctx context.Context, circles [][]ha.SID) error {
	if len(circles) == 0 {
		return nil
	}
	known := map[ha.SID]int{}
	for i, circle := range q.examine(ctx).Policies.Plan.Circles {
		for _, sid := range circle {
			known[sid] = i + 1
		}
	}
	for _, circle := range circles {
		switch {
		case !slices.ContainsFunc(circle, func(sid ha.SID) bool { return known[sid] == 0 || known[sid] != known[circle[0]] }):
		case len(circle) == 1:
			return fmt.Errorf("that would be a circle: %s would wait for itself", circle[0])
		default:
			return fmt.Errorf("that would be a circle: %s would wait for each other", ha.Some(circle, maxListed))
		}
	}
	return nil
}

// policyValues returns the properties of a call, with the marks of the guests in its lists.
func (q *Query) policyValues(ctx context.Context, p params) (map[string]string, error) {
	values := p.Except("policy", "type", "delete", "digest", "dry-run")
	for _, key := range []string{"services", "after"} {
		if values[key] == "" {
			continue
		}
		var err error
		if values[key], err = q.markedList(ctx, values[key]); err != nil {
			return nil, err
		}
	}
	tag := values["tag"]
	if tag == "" {
		return values, nil
	}
	registered, err := q.registeredTags(ctx)
	if err != nil || slices.Contains(registered, tag) {
		return values, err
	}
	if err := hacfg.PolicySchema(hacfg.OrderPolicy).Property("tag").Verify(tag); err != nil {
		return nil, fmt.Errorf("'%s' is not one tag", tag)
	}
	return nil, fmt.Errorf("the tag '%s' is not registered, so anybody who may edit a guest could set it. Register it under"+
		" Datacenter, Options, Registered Tags, or with:\n  pvesh set /cluster/options --registered-tags '%s'", tag, strings.Join(append(registered, tag), ";"))
}

// markedList returns a list of resources or VMIDs as the file has it.
func (q *Query) markedList(ctx context.Context, list string) (string, error) {
	resources, err := q.resources(ctx)
	if err != nil {
		return "", err
	}
	guests, err := q.Cluster.Guests(ctx)
	if err != nil {
		return "", fmt.Errorf("cannot list the guests: %w", err)
	}
	named := map[ha.SID]string{}
	for _, item := range cfgparse.SplitList(list) {
		sid := ha.SID(item)
		if patternNumber.MatchString(item) {
			typ, err := resourceType(guests[item].Type)
			if err != nil {
				return "", fmt.Errorf("unable to detect SID from VMID - VM/CT %s does not exist", item)
			}
			sid = ha.SID(typ + ":" + item)
		}
		if resources.ByID[sid] == nil {
			return "", fmt.Errorf("%s is no HA resource: see 'ha-manager config', and 'ha-manager add'", sid)
		}
		traits, err := q.traits(ctx, sid, guests[sid.Name()])
		if err != nil {
			return "", err
		}
		named[sid] = hacfg.Named{SID: sid, Mark: traits.Mark}.String()
	}
	items := sortedKeys(named)
	for i, sid := range items {
		items[i] = named[ha.SID(sid)]
	}
	return strings.Join(items, ","), nil
}

// traits reads the configuration of a service's guest.
func (q *Query) traits(ctx context.Context, sid ha.SID, g Guest) (guest.Traits, error) {
	typ, _ := resourceType(g.Type) // then there is no name
	name, err := guest.ConfigName(ha.SID(typ+":"+sid.Name()), g.Node)
	if err != nil {
		return guest.Traits{}, fmt.Errorf("resource '%s' has no guest", sid)
	}
	raw, err := q.Cluster.Read(ctx, name)
	if err != nil {
		return guest.Traits{}, fmt.Errorf("cannot read %s: %w", path(name), err)
	}
	return guest.ParseTraits(raw), nil
}

// dropFromPolicies takes a service out of the policies, so that a new guest with its ID inherits nothing
// even if it has no mark. It is a part of "add" and "remove", which other packages run and which must
// not depend on this file. So it is silent: what stays behind has its mark, or is reported by "lint".
func (e *Edit) dropFromPolicies(ctx context.Context, sid ha.SID) {
	if file, err := e.quietly().policies(ctx); err == nil && file.Purge(sid) {
		_ = e.write(ctx, pmxcfsio.PoliciesFile, file.Write)
	}
}
