package hactl

import (
	"context"
	"maps"
	"slices"

	"pveha/hactl/doctor"
	"pveha/hactl/fenceconfig"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// complete returns the proposals of a kind, sorted. A file that cannot be read gives no
// proposals, and its problems are not printed, because they would disturb the line in
// the shell.
func complete(ctx context.Context, q *cli.Query, kind string) []string {
	q = q.Quietly()
	switch kind {
	case cli.CompleteSID:
		if resources, err := q.Resources(ctx); err == nil {
			return sortedKeys(resources.ByID)
		}
	case cli.CompleteSubject:
		return append(complete(ctx, q, cli.CompleteNode), complete(ctx, q, cli.CompleteSID)...)
	case cli.CompleteNewSID:
		return newSIDs(ctx, q)
	case cli.CompleteGroup:
		if groups, err := q.Groups(ctx); err == nil {
			return sortedKeys(groups.ByID)
		}
	case cli.CompleteRule:
		if rules, err := q.Rules(ctx); err == nil {
			return sortedKeys(rules.ByID)
		}
	case cli.CompletePolicy:
		var ids []string
		if file, err := q.Policies(ctx); err == nil {
			for _, p := range file.List {
				ids = append(ids, p.ID)
			}
		}
		return slices.Sorted(slices.Values(ids))
	case cli.CompleteDevice:
		raw, _ := q.Read(ctx, store.FenceFile)
		return slices.Sorted(slices.Values(fenceconfig.Parse(raw).Names()))
	case cli.CompleteAgent:
		return q.Agents.Installed()
	case cli.CompleteTag:
		tags, _ := q.RegisteredTags(ctx)
		return slices.Sorted(slices.Values(tags))
	case cli.CompleteNode, cli.CompleteOtherNode:
		nodes, _ := q.Nodes(ctx)
		return slices.DeleteFunc(nodes, func(node string) bool {
			return kind == cli.CompleteOtherNode && node == q.Host.Node()
		})
	}
	return nil
}

// newSIDs returns the IDs of the guests that are not under HA.
func newSIDs(ctx context.Context, q *cli.Query) []string {
	guests, err := q.Guests(ctx)
	if err != nil {
		return nil
	}
	resources, err := q.Resources(ctx)
	if err != nil {
		return nil
	}
	var sids []string
	for id, guest := range guests {
		typ, known := doctor.ResourceTypes[guest.Type]
		if sid := typ + ":" + id; known && resources.ByID[ha.SID(sid)] == nil {
			sids = append(sids, sid)
		}
	}
	slices.Sort(sids)
	return sids
}

func sortedKeys[K ~string, V any](m map[K]V) []string {
	var keys []string
	for _, key := range slices.Sorted(maps.Keys(m)) {
		keys = append(keys, string(key))
	}
	return keys
}
