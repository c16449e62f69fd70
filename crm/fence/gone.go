package fence

import (
	"maps"

	"pveha/internal/ha"
)

// A node that rejoins briefly may refresh its lock without any other node seeing the refresh. The
// lock then expires before the node's watchdog does. The only trace of such a return is pmxcfs's
// counter of membership changes.

// changeCounter compares that counter with the changes that were observed. It survives
// [Watch.Forget], because pmxcfs keeps counting.
type changeCounter struct {
	members Members
	version MembersVersion
	gone    map[string]ha.Instant // by offline node: since when it cannot have been back
	until   ha.Instant
}

// countChanges is called after a sample at the members.
func (w *Watch) countChanges(now ha.Instant) {
	t := &w.changes
	maps.DeleteFunc(t.gone, func(node string, _ ha.Instant) bool { return w.away[node] == nil })
	if len(w.away) == 0 || !w.stable.known {
		return
	}
	expected := t.version
	if !maps.Equal(t.members, w.members) {
		expected.Changes++
	}
	unseenChange := w.stable.version != expected && w.stable.version != t.version
	if t.gone == nil || unseenChange {
		t.gone = map[string]ha.Instant{}
	}
	for node := range w.away {
		if _, known := t.gone[node]; !known {
			t.gone[node] = now
		}
	}
	t.members, t.version, t.until = w.members, w.stable.version, w.stable.until
}

// GoneSince returns since when an offline node cannot have been back, or 0 if that is not known.
func (w *Watch) GoneSince(node string) ha.Instant { return w.changes.gone[node] }

// MayHaveRejoined reports whether an offline node may have been back within so many seconds, too shortly to
// be seen. Unlike [Watch.StableInterval], it is not misled when another node is seen to join or leave.
func (w *Watch) MayHaveRejoined(node string, within ha.Seconds) bool {
	since, offline := w.changes.gone[node]
	return offline && w.changes.until.Sub(since) < within
}
