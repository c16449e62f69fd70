// Package hang finds the members of the cluster whose pmxcfs hangs, and tells the administrator. It never acts on them.
//
// After each change of the membership, pmxcfs accepts no write until every member has sent its state (dfsm.c). A member
// that hangs therefore blocks all others, until their watchdogs reset them. Before that change, pmxcfs and corosync show
// the other nodes nothing but silence, which has harmless causes too.
//
// The daemons of the affected node do see the hang. They report it by joining a process group of corosync, which needs
// neither pmxcfs nor a disk, and which they leave at the latest when they or their node end.
package hang

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"pveha/internal/store"
)

const (
	// reportGroup has the daemons whose own pmxcfs hangs.
	reportGroup = "pve-ha-go/hung"
	// filesGroup has each pmxcfs that receives the changes of files. It leaves after an error of its database, but
	// remains online, which depends on another group.
	filesGroup = "pve_dcdb_v1\x00"
)

// witnessGroup has the LRMs that know of the condition of a node.
func witnessGroup(c Condition, id int) string { return fmt.Sprintf("pve-ha-go/%s/%d", c, id) }

// Lister lists the process groups of corosync, as a *cpg.Client does.
type Lister interface {
	Nodes(ctx context.Context, group string) ([]int, error)
}

// Survey returns the condition of each online member whose pmxcfs is known not to work.
func Survey(ctx context.Context, groups Lister, members store.Members) (map[string]Condition, error) {
	hung, err := groups.Nodes(ctx, reportGroup)
	if err != nil {
		return nil, err
	}
	attached, err := groups.Nodes(ctx, filesGroup)
	if err != nil {
		return nil, err
	}
	found := map[string]Condition{}
	for _, node := range onlineNodes(members) {
		id := members.Nodes[node].ID
		witnesses, err := groups.Nodes(ctx, witnessGroup(Suspected, id))
		switch {
		case err != nil:
			return nil, err
		case slices.Contains(hung, id):
			found[node] = Hung
		case len(attached) > 0 && !slices.Contains(attached, id):
			found[node] = Detached
		case len(witnesses) > 0:
			found[node] = Suspected
		}
	}
	return found, nil
}

func onlineNodes(members store.Members) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(members.Nodes)), func(node string) bool { return !members.Nodes[node].Online })
}
