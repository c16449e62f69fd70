package ha

import (
	"maps"
	"slices"

	"pveha/internal/perljson"
)

// An LRM status stores waits under two keys. "waits" has an entry for each guest, and only the kinds that
// release 0.18 knows. The other kinds often affect all guests of a node, so "wait_groups" stores each such
// wait once, with the names of its guests.

// waitGroup is a wait and the services that share it.
type waitGroup struct {
	SIDs []SID `json:"sids"`
	Wait Wait  `json:"wait"`
}

// PerGuest reports whether the kind is one of the four that have their cause in a single guest's start.
func (k WaitKind) PerGuest() bool {
	return k == WaitLock || k == WaitAPI || k == WaitGuest || k == WaitNode
}

func writeWaits(w *perljson.Writer, waits map[SID]Wait) {
	if len(waits) == 0 {
		return
	}
	single := map[SID]Wait{}
	index := map[Wait]int{}
	var groups []waitGroup
	for _, sid := range slices.Sorted(maps.Keys(waits)) {
		wait := waits[sid]
		if wait.For.PerGuest() {
			single[sid] = wait
			continue
		}
		if _, known := index[wait]; !known {
			index[wait] = len(groups)
			groups = append(groups, waitGroup{Wait: wait})
		}
		group := &groups[index[wait]]
		group.SIDs = append(group.SIDs, sid)
	}
	if groups != nil {
		writeOwnKey(w, "wait_groups", groups)
	}
	writeOwnMap(w, "waits", single)
}

func (l *LRMStatus) addWait(wait Wait, sids ...SID) {
	for _, sid := range sids {
		if l.Waits == nil {
			l.Waits = map[SID]Wait{}
		}
		l.Waits[sid] = wait
	}
}
