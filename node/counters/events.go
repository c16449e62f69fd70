package counters

import (
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// maxGuests limits the number of guests per counter, so that the file stays small.
const maxGuests = 10_000

// counter turns events into counts.
type counter struct {
	*Counts
	node string

	online map[string]bool          // in the last view with quorum
	left   map[string]time.Duration // when a node was last seen to leave
	// lost maps each service that awaits recovery to the time at which its node left, or to unseen.
	lost map[ha.SID]time.Duration
}

const unseen = time.Duration(-1)

func newCounter(node string) counter {
	return counter{Counts: NewCounts(), node: node, online: map[string]bool{}, left: map[string]time.Duration{}, lost: map[ha.SID]time.Duration{}}
}

// count takes an event at a time of the monotonic clock, and reports whether a count has changed.
func (c *counter) count(e history.Event, now time.Duration) bool {
	switch {
	case e.Kind == history.KindFence && e.Fence != nil:
		if c.Fences[e.Node] == nil {
			c.Fences[e.Node] = map[string]uint64{}
		}
		c.Fences[e.Node][e.Fence.Method]++
		return true
	case e.Kind == history.KindDecision && e.Reason != nil && e.Reason.Cause != history.CauseFound:
		c.Moves[e.Reason.Cause]++
		return true
	case e.Kind == history.KindAction && e.Action != nil && e.Action.Command == ha.Started:
		restarted := e.Action.Again && e.Action.Code != ha.ExitTryAgain && countGuest(c.Restarts, e.SID)
		failed := e.Action.Code == ha.ExitError && countGuest(c.FailedStarts, e.SID)
		return restarted || failed
	case e.Kind == history.KindService && e.ServiceChange != nil && e.ServiceChange.To.State == "":
		return c.forget(e.SID)
	case e.Kind == history.KindService && e.ServiceChange != nil:
		return c.follow(e.SID, e.ServiceChange, now)
	case e.Kind == history.KindView && e.View != nil:
		c.observeView(e.View, now)
	case e.Kind == history.KindPlaces: // changes were missed
		clear(c.lost)
	}
	return false
}

// forget drops a service that has left HA, and reports whether it had a count.
func (c *counter) forget(sid ha.SID) bool {
	wasCounted := c.Restarts[sid]+c.FailedStarts[sid] > 0
	delete(c.Restarts, sid)
	delete(c.FailedStarts, sid)
	delete(c.lost, sid)
	return wasCounted
}

func countGuest(counts map[ha.SID]uint64, sid ha.SID) bool {
	if counts[sid] == 0 && len(counts) >= maxGuests {
		return false
	}
	counts[sid]++
	return true
}

// observeView records which nodes have left. Without quorum it forgets them, because this node may be the one that has
// left.
func (c *counter) observeView(view *history.View, now time.Duration) {
	if !view.Quorate {
		clear(c.online)
		clear(c.left)
		return
	}
	for node, member := range view.Nodes {
		if c.online[node] && !member.Online {
			c.left[node] = now
		}
		c.online[node] = member.Online
	}
}

// follow tracks a service from the loss of its node until it runs again. Every node tracks it, but only its new
// node counts the recovery. The intermediate states may never be visible, because the master can pass through all
// of them between two writes.
func (c *counter) follow(sid ha.SID, change *history.ServiceChange, now time.Duration) bool {
	from, to := change.From, change.To
	stranded := func(e history.Entry) bool { return e.State == ha.Fence || e.State == ha.Recovery }
	taken := from.Node != "" && to.Node != from.Node && !from.Moving() && (change.Host == ha.NodeUnknown || change.Host == ha.NodeFence)
	since, lost := c.lost[sid]
	if !lost && (stranded(from) || stranded(to) || taken) {
		since, lost = c.left[from.Node]
		if !lost {
			since, lost = unseen, true
		}
		c.lost[sid] = since
	}
	runs := to.State == ha.Started && to.Running
	if runs || to.State == ha.Stopped || to.State == ha.RequestStop || to.State == ha.Error {
		delete(c.lost, sid)
	}
	if !lost || !runs || to.Node != c.node {
		return false
	}
	c.Recoveries++
	if since != unseen {
		c.RecoveryTimes.observe(now - since)
	}
	return true
}
