package compare

import (
	"pveha/crm/decide"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// absences tracks since when each node is offline, on the monotonic clock. It omits nodes whose departure
// was not observed.
type absences struct {
	counted map[string]ha.Epoch // the last round in which the master had the node as a member

	master      string
	since, last ha.Epoch // the first and the last of its statuses in a row, while HA was armed
}

func (a *absences) noteStatus(l *look) {
	for node, m := range l.in.Nodes.Members {
		if m.Online {
			decide.Set(&a.counted, node, l.at)
		}
	}
	if !a.continues(l) || l.status.Disarm != nil {
		a.since = l.at
	}
	a.master, a.last = l.status.MasterNode, l.at
}

// continues reports whether a status is from the same term of a master as the last.
func (a *absences) continues(l *look) bool {
	return a.master == l.status.MasterNode && l.at-a.last <= 2*slack
}

// slack is how much the fence delay may seem to be off, in seconds: a round of the master.
const slack = 15

// lost stands for [decide.Reader.NodeLost]. Near the end of the fence delay, and for a master that is too new to have waited
// that long, the answer is that of the Perl master. Package forecast reports when pve-ha-go would fence.
func (a *absences) lost(node string, now *look, fenced bool) bool {
	counted, seen := a.counted[node]
	if away := now.at - counted; seen && away < nodestate.FenceDelay-slack {
		return false
	}
	return fenced || a.continues(now) && now.at-max(counted, a.since) > nodestate.FenceDelay+slack
}
