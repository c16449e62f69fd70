package ha

import (
	"encoding/json"
	"maps"
	"slices"

	"pveha/internal/perljson"
)

// An LRM status stores waits under two keys. "waits" has an entry for each guest, and only the kinds that
// release 0.18 knows. The other kinds often affect all guests of a node, so "wait_groups" stores each such
// wait once, with the names of its guests. The manager status has only groups.

// waitGroup is a wait and the services that share it.
type waitGroup struct {
	SIDs []SID `json:"sids"`
	Wait Wait  `json:"wait"`
}

// groupWaits returns the groups, sorted by their first service.
func groupWaits(waits map[SID]Wait) (groups []waitGroup) {
	index := map[Wait]int{}
	for _, sid := range slices.Sorted(maps.Keys(waits)) {
		wait := waits[sid]
		if _, known := index[wait]; !known {
			index[wait] = len(groups)
			groups = append(groups, waitGroup{Wait: wait})
		}
		group := &groups[index[wait]]
		group.SIDs = append(group.SIDs, sid)
	}
	return groups
}

// GroupedWaits are waits by service, which a file stores in groups.
type GroupedWaits map[SID]Wait

// UnmarshalJSON reads the groups. In an unknown form they count as missing, as no decision depends on them.
func (g *GroupedWaits) UnmarshalJSON(text []byte) error {
	var groups []waitGroup
	if json.Unmarshal(text, &groups) != nil {
		groups = nil
	}
	for _, group := range groups {
		for _, sid := range group.SIDs {
			if *g == nil {
				*g = GroupedWaits{}
			}
			(*g)[sid] = group.Wait
		}
	}
	return nil
}

func writeWaitGroups(w *perljson.Writer, waits map[SID]Wait) {
	if len(waits) > 0 {
		writeOwnKey(w, "wait_groups", groupWaits(waits))
	}
}

func (l *LRMStatus) writeWaits(w *perljson.Writer) {
	if l.NodeWait != (Wait{}) {
		writeOwnKey(w, "wait", l.NodeWait)
	}
	if len(l.Waits) == 0 {
		return
	}
	single, shared := map[SID]Wait{}, map[SID]Wait{}
	for sid, wait := range l.Waits {
		if wait.For.has(knownTo018) {
			single[sid] = wait
		} else {
			shared[sid] = wait
		}
	}
	writeWaitGroups(w, shared)
	writeOwnMap(w, "waits", single)
}

func (l *LRMStatus) addWaits(waits map[SID]Wait) {
	if l.Waits == nil {
		l.Waits = waits
		return
	}
	maps.Copy(l.Waits, waits)
}
