package fence

import "pveha/internal/ha"

// fencingLoopWindow is how soon after fencing another node this one must have been fenced for the
// two events to count as a fencing loop, in seconds.
const fencingLoopWindow = 3600

// Inhibit returns why this node must not switch off another one now, or "". An inhibit prevents
// a fence race. While one holds, self-fencing and the expiry of the lock still count.
func (c Config) Inhibit(node string, w *Watch, records map[string]ha.FenceRecord, now ha.Instant) string {
	self, veto := w.self, c.QuorumInhibit(w.Members())
	booting := now.Sub(w.started) < c.BootDelay
	switch _, away := w.Absent(node); {
	case node == self:
		return "it is this node"
	case !away:
		return "it is not known to be offline" // the quorum may depend on it
	case veto != "":
		return veto
	case booting && !w.seenOnline[node]:
		return "this CRM has just started and has not seen it online yet"
	case booting && fencedInTurn(self, records):
		return "this node has fenced another, was fenced in turn, and has just started"
	}
	return ""
}

// fencedInTurn reports whether devices were used on a node soon after it used them on
// another.
func fencedInTurn(self string, records map[string]ha.FenceRecord) bool {
	own, fenced := records[self]
	for _, r := range records {
		shortlyBefore := r.Time <= own.Time && own.Time.Sub(r.Time) <= fencingLoopWindow
		if fenced && r.By == self && shortlyBefore {
			return true
		}
	}
	return false
}
