package compare

import (
	"cmp"
	"maps"
	"slices"

	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// absences knows since when nodes are away, by the monotonic clock. It lacks those that were not seen to go.
type absences struct {
	counted map[string]ha.Epoch // the last round in which the master had the node as a member
	left    map[string]ha.Epoch // the first look without it, until its services are recovered
	members map[string]nodestate.Member

	master      string
	since, last ha.Epoch // the first and the last of its statuses in a row, while HA was armed
}

func (a *absences) see(l *look) {
	for node, m := range l.in.Nodes.Members {
		if m.Online {
			delete(a.left, node)
		} else if a.members[node].Online {
			decide.Set(&a.left, node, l.at)
		}
	}
	a.members = l.in.Nodes.Members
}

func (a *absences) noteStatus(l *look) {
	for node, m := range a.members {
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

// lost answers [decide.Lost]. Near the end of the fence delay, and for a master that is too new to have waited
// that long, the answer is that of the Perl master. The recoveries tell how much sooner ours would be.
func (a *absences) lost(node string, now *look, fenced bool) bool {
	counted, seen := a.counted[node]
	if away := now.at - counted; seen && away < nodestate.FenceDelay-slack {
		return false
	}
	return fenced || a.continues(now) && now.at-max(counted, a.since) > nodestate.FenceDelay+slack
}

// noticing is how soon a master of ours notices a proof, in seconds.
const noticing = 2

// recoveries returns the times for the nodes whose services were recovered, if they were seen to leave.
func (a *absences) recoveries(recovered map[string][]ha.SID, now *look, config fence.Config) (all []history.Recovery) {
	for _, node := range slices.Sorted(maps.Keys(recovered)) {
		if left, seen := a.left[node]; seen {
			ours := cmp.Or(config.Plan(node, ha.DefaultTimeouts).Silence, ha.LockLifetime) + noticing
			all = append(all, history.Recovery{Node: node, SIDs: slices.Sorted(slices.Values(recovered[node])), Perl: now.at - left, Ours: ours})
			delete(a.left, node)
		}
	}
	return all
}
