package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/internal/perljson"
	"pveha/internal/release"
	"pveha/internal/store"
)

// listGroups implements "groupconfig".
func listGroups(ctx context.Context, q *cli.Query, _ cmdline.Params) error {
	groups, err := q.Groups(ctx)
	if err != nil {
		return err
	}
	if err := requireGroups(ctx, q, "cannot index groups"); err != nil {
		return err
	}
	var b strings.Builder
	var rows []cmdline.Row
	for _, id := range slices.Sorted(maps.Keys(groups.ByID)) {
		g := groups.ByID[id]
		fmt.Fprintf(&b, "group: %s\n", id)
		var lines []string
		if g.Comment != "" {
			lines = append(lines, "comment "+g.Comment)
		}
		lines = append(lines, "nodes "+strings.Join(g.Nodes, ","))
		if g.NoFailback != nil {
			lines = append(lines, "nofailback "+perljson.Digit(*g.NoFailback))
		}
		if g.Restricted != nil {
			lines = append(lines, "restricted "+perljson.Digit(*g.Restricted))
		}
		rows = append(rows, addSettings(&b, cmdline.Row{"group": id, "type": "group", "digest": groups.Digest}, lines))
	}
	return q.Print(rows, b.String())
}

// requireGroups returns an error if groups have been replaced by rules. If the cluster
// has a node that is too old for rules, the first group can still be added, because all
// nodes understand groups.
func requireGroups(ctx context.Context, q *cli.Query, what string) error {
	inUse, err := hasManagedGroups(ctx, q)
	if err != nil || inUse {
		return err
	}
	nodes, err := q.Releases(ctx)
	if err != nil || len(nodes.Lack(release.Rules)) > 0 {
		return err
	}
	return errors.New(what + ": ha groups have been migrated to rules")
}

// addGroup implements "groupadd".
func addGroup(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	if err := requireGroups(ctx, e.Query, "cannot create group"); err != nil {
		return err
	}
	if err := e.Begin(ctx); err != nil {
		return err
	}
	id, values := p.Get("group"), p.Except("group", "type")
	if err := checkSection(hacfg.GroupSchema(), "group", id, values); err != nil {
		return err
	}
	return cli.Change(ctx, e, "create ha group failed", store.GroupsFile, e.Groups, func(_ context.Context, g *hacfg.Groups) error {
		return g.Add(id, values)
	})
}

// setGroup implements "groupset".
func setGroup(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	if err := requireGroups(ctx, e.Query, "cannot update group"); err != nil {
		return err
	}
	return cli.Change(ctx, e, "update ha group failed", store.GroupsFile, e.Groups, func(_ context.Context, g *hacfg.Groups) error {
		if err := cli.CheckDigest(g.Digest, p); err != nil {
			return err
		}
		return g.Change(p.Get("group"), hacfg.Change{
			Set:    p.Except("group", "delete", "digest"),
			Delete: cfgparse.SplitList(p.Get("delete")),
		})
	})
}

// removeGroup implements "groupremove".
func removeGroup(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	if err := requireGroups(ctx, e.Query, "cannot delete group"); err != nil {
		return err
	}
	return cli.Change(ctx, e, "delete ha group failed", store.GroupsFile, e.Groups, func(_ context.Context, g *hacfg.Groups) error {
		resources, err := e.Resources(ctx)
		if err != nil {
			return err
		}
		for _, sid := range slices.Sorted(maps.Keys(resources.ByID)) {
			if group := resources.ByID[sid].Group; group != "" && group == p.Get("group") {
				return fmt.Errorf("ha group is used by service '%s'", sid)
			}
		}
		g.Remove(p.Get("group"))
		return nil
	})
}

// groupsMigrated reports whether all groups have been migrated to rules.
func groupsMigrated(g *hacfg.Groups) bool { return len(g.ByID) == 0 && len(g.Broken) == 0 }

// hasManagedGroups reports whether groups are still in use.
func hasManagedGroups(ctx context.Context, q *cli.Query) (bool, error) {
	g, err := q.Groups(ctx)
	if err != nil {
		return false, err
	}
	return !groupsMigrated(g), nil
}

// checkSection rejects invalid values of a new section before the lock is taken.
func checkSection(schema *cfgparse.Schema, typ, id string, values map[string]string) error {
	_, err := schema.Create(typ, id, values)
	return err
}
