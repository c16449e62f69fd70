package compare

import (
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// absences tracks since when each node is offline, on the monotonic clock. It omits nodes whose departure
// was not observed.
type absences struct {
	counted map[string]ha.Instant // by node: the time of the last status at which the node was online

	master      string
	since, last ha.Instant // the first and last status of the master's current uninterrupted series with HA armed
}

func (a *absences) noteStatus(l *clusterSample) {
	for node, m := range l.in.Nodes.Members {
		if m.Online {
			lazymap.Set(&a.counted, node, l.at)
		}
	}
	if !a.continues(l) || l.status.Disarm != nil {
		a.since = l.at
	}
	a.master, a.last = l.status.MasterNode, l.at
}

// continues reports whether a status comes from the same master as the previous one, without an
// interruption.
func (a *absences) continues(l *clusterSample) bool {
	return a.master == l.status.MasterNode && l.at.Sub(a.last) <= 2*slack
}

// slack is the tolerance, in seconds, with which the fence delay can be observed. It covers one
// round of the master.
const slack = 15

// lost provides the answer for [decide.Reader.NodeLost]. Near the end of the fence delay, and if
// the master is too new to have waited that long, it adopts the Perl master's decision, given as
// fenced. Package forecast reports when pve-ha-go would fence.
func (a *absences) lost(node string, now *clusterSample, fenced bool) bool {
	counted, seen := a.counted[node]
	if away := now.at.Sub(counted); seen && away < nodestate.FenceDelay-slack {
		return false
	}
	return fenced || a.continues(now) && now.at.Sub(max(counted, a.since)) > nodestate.FenceDelay+slack
}
