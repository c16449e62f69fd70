package hactl

import (
	"context"
	"maps"
	"slices"
)

// The kinds of values that completion can propose.
const (
	completeSID       = "resource"
	completeNewSID    = "guest without HA"
	completeGroup     = "group"
	completeRule      = "rule"
	completePolicy    = "policy"
	completeTag       = "registered tag"
	completeNode      = "node"
	completeOtherNode = "other node"
	completeSubject   = "resource or node"
)

// complete returns the proposals of a kind, sorted. A file that cannot be read gives no
// proposals, and its problems are not printed, because they would disturb the line in
// the shell.
func (q *Query) complete(ctx context.Context, kind string) []string {
	q = q.quietly()
	switch kind {
	case completeSID:
		if resources, err := q.resources(ctx); err == nil {
			return sortedKeys(resources.ByID)
		}
	case completeSubject:
		return append(q.complete(ctx, completeNode), q.complete(ctx, completeSID)...)
	case completeNewSID:
		return q.newSIDs(ctx)
	case completeGroup:
		if groups, err := q.groups(ctx); err == nil {
			return sortedKeys(groups.ByID)
		}
	case completeRule:
		if rules, err := q.rules(ctx); err == nil {
			return sortedKeys(rules.ByID)
		}
	case completePolicy:
		var ids []string
		if file, err := q.policies(ctx); err == nil {
			for _, p := range file.List {
				ids = append(ids, p.ID)
			}
		}
		return slices.Sorted(slices.Values(ids))
	case completeTag:
		tags, _ := q.registeredTags(ctx)
		return slices.Sorted(slices.Values(tags))
	case completeNode, completeOtherNode:
		nodes, _ := q.Cluster.Nodes(ctx)
		return slices.DeleteFunc(nodes, func(node string) bool {
			return kind == completeOtherNode && node == q.Host.Node()
		})
	}
	return nil
}

// newSIDs returns the IDs of the guests that are not under HA.
func (q *Query) newSIDs(ctx context.Context) []string {
	guests, err := q.Cluster.Guests(ctx)
	if err != nil {
		return nil
	}
	resources, err := q.resources(ctx)
	if err != nil {
		return nil
	}
	configured := sortedKeys(resources.ByID)
	var sids []string
	for id, guest := range guests {
		typ, err := resourceType(guest.Type)
		if sid := typ + ":" + id; err == nil && !slices.Contains(configured, sid) {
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
