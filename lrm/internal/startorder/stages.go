package startorder

import (
	"pveha/internal/ha"
	"pveha/internal/order"
)

// stages looks up the start or stop stage of guests on any node.
type stages struct {
	*Sequencer
	statuses map[string]*ha.LRMStatus // a cache; nil for a status that cannot be trusted
}

// published returns what the LRM of a node says about a guest, and whether it can be trusted. After a
// power cut the files say that all guests run, so a status counts only if it is newer than this LRM.
func (v stages) published(sid ha.SID, node string) (turn ha.Turn, trusted bool) {
	if node == v.round.Node {
		if other := v.held[sid]; other != "" {
			return ha.Turn{Stage: ha.StageWaiting, For: other}, true
		}
		return v.own[sid], true
	}
	status, read := v.statuses[node]
	if !read {
		state := v.round.Manager.NodeStatus[node]
		if s, err := v.env.ReadLRMStatus(node); err == nil && s.Timestamp >= v.began && (state == ha.NodeOnline || state == ha.NodeMaintenance) {
			status = s
		}
		v.statuses[node] = status
	}
	if status == nil {
		return ha.Turn{}, false
	}
	return status.Order[sid], true
}

// up returns the startup stage of a guest, or "" if there is no need to wait for it because it is ready, has failed
// or is not meant to run.
func (v stages) up(sid ha.SID) ha.Stage {
	s := v.round.Services[sid]
	if s == nil {
		return ""
	}
	switch s.State {
	case ha.Started:
		turn, trusted := v.published(sid, s.Node)
		if turn.Stage == "" && (!trusted || !s.Running && s.Node != v.round.Node) {
			return ha.StageStarting
		}
		return turn.Stage
	case ha.Migrate, ha.Relocate:
		turn, _ := v.published(sid, s.Node)
		if turn.Stage == "" && stops(sid, s) && v.wanted[sid].State == ha.RequestStarted {
			return ha.StageStarting
		}
		return turn.Stage
	case ha.RequestStart, ha.RequestStartBalance, ha.Fence, ha.Recovery, ha.Freeze:
		if v.wanted[sid].State == ha.RequestStarted {
			return ha.StageStarting
		}
	case ha.RequestStop, ha.Stopped, ha.Error:
	}
	return ""
}

// down returns the stop stage of a guest, or "" if it has no command that stops it.
func (v stages) down(sid ha.SID) ha.Stage {
	s := v.round.Services[sid]
	if s == nil || !stops(sid, s) || v.round.Manager.NodeStatus[s.Node] != ha.NodeOnline && v.round.Manager.NodeStatus[s.Node] != ha.NodeMaintenance {
		return ""
	}
	if j, _ := v.queue.Job(sid); s.Node == v.round.Node && v.round.IsStopped(sid) && j.Command.State != ha.Started {
		return "" // the master learns that later
	}
	if turn, _ := v.published(sid, s.Node); turn.Stage == ha.StageWaiting {
		return turn.Stage
	}
	return ha.StageStopping
}

// waitLifetime is how many seconds the waits of an update stay valid. An LRM that executes commands updates them at
// least every ten seconds. In any other, such as one that is exiting, the start order is not what delays a guest.
const waitLifetime = 15

// Waits returns why starts are held back. The caller must not change the map.
func (t *Sequencer) Waits() map[ha.SID]ha.Wait {
	if t.env.Monotonic().Sub(t.decided) > waitLifetime {
		return nil
	}
	return t.waits
}

// waitFor describes the wait of a start for another guest. The wait has a deadline only while the policy's timeout
// is counting, which it is not while the other guest is itself waiting or in its start delay.
func (v stages) waitFor(sid, other ha.SID) ha.Wait {
	g, _ := v.plan.Guest(sid)
	left := g.Timeout - v.queues[order.Up].Waited(other)
	stage := v.up(other)
	if left <= 0 || sid.Guestless() || stage != ha.StageStarting && stage != ha.StageAgent {
		return ha.WaitGuest.UntilEvent(string(other))
	}
	return ha.WaitGuest.Until(v.env.Monotonic().Add(left), string(other))
}
