package snapshot

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// DelayGroup is the services of a node that wait for the same.
type DelayGroup struct {
	Delay // of the one that has waited longest
	SIDs  []ha.SID
}

// GroupDelays sums up the delays that pass a test. The groups are sorted by their first service.
func GroupDelays(delays map[ha.SID]Delay, test func(Delay) bool) (groups []DelayGroup) {
	type key struct {
		node, what  string
		kind        ha.WaitKind
		admin, down bool
	}
	index := map[key]int{}
	for _, sid := range slices.Sorted(maps.Keys(delays)) {
		d := delays[sid]
		if !test(d) {
			continue
		}
		k := key{d.Node, d.What, d.For, d.Admin, d.Down}
		if _, known := index[k]; !known {
			index[k] = len(groups)
			groups = append(groups, DelayGroup{Delay: d})
		}
		g := &groups[index[k]]
		g.SIDs = append(g.SIDs, sid)
		if d.Seconds > g.Seconds {
			g.Delay = d
		}
	}
	return groups
}

// NeedsLine reports whether a summary of the cluster has to mention the delay. It need not if the guest may be
// running, or if the summary shows the cause and the remedy anyway.
func (d Delay) NeedsLine() bool {
	shownAnyway := []ha.WaitKind{ha.WaitError, ha.WaitDisarmed, ha.WaitClusterOff, ha.WaitClusterStart}
	asksForConfirmation := d.Admin && (d.For == ha.WaitConfirmation || d.For == ha.WaitCurrent)
	ordinaryMove := d.For == ha.WaitTask && d.Since == 0
	return !d.IfDown && !ordinaryMove && !asksForConfirmation && !slices.Contains(shownAnyway, d.For)
}
