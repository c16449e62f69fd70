package crm

import (
	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// lrmWatch follows the statuses of the LRMs while the master is offline, for a CRM that may replace it.
//
// A master sends no service to a node whose LRM is silent. Until it has seen a status change, it can only compare the
// timestamp with its own clock. A node whose clock is behind would therefore take no recovered service until its
// LRM writes again.
type lrmWatch struct {
	env     Env
	tracker *nodestate.Tracker // nil unless the master is offline
	readAt  ha.Instant
}

// update reads the statuses of the online nodes, at most as often as a master does.
func (w *lrmWatch) update(master string, members map[string]nodestate.Member) {
	if member, configured := members[master]; member.Online || !configured {
		w.tracker = nil
		return
	}
	if !w.isRecent() {
		w.tracker = nodestate.NewTracker(nil)
	} else if w.env.Monotonic().Sub(w.readAt) < masterRoundTime {
		return
	}
	w.readAt = w.env.Monotonic()
	if readings, err := gather.LRMs(w.env, nil, members, func(*ha.Entry) {}); err == nil {
		w.tracker.View(nil, members, readings, w.env.Monotonic())
	}
}

// isRecent reports whether the statuses were read lately. A change since an older reading may be old itself.
func (w *lrmWatch) isRecent() bool {
	return w.tracker != nil && w.env.Monotonic().Sub(w.readAt) <= maxSeenGap
}

// handOver passes what was seen to the tracker of a new master.
func (w *lrmWatch) handOver(to *nodestate.Tracker) {
	if w.isRecent() {
		to.InheritLRMs(w.tracker)
	}
	w.tracker = nil
}
