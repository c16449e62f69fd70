package timeline

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
)

// viewChanged reports changes of quorum, and the nodes that have left or joined. Only the view of a
// quorate node is trusted for the latter.
func (r *reader) viewChanged(e *history.Event) {
	old, now, self := r.view, e.View, r.by.Node()
	r.view = now
	if old != nil && old.Quorate && now.Quorate {
		r.compareNodeLists(e, old)
	}
	var away []string
	for _, node := range slices.Sorted(maps.Keys(now.Nodes)) {
		online := now.Nodes[node].Online
		if !online && node != self {
			away = append(away, node)
		}
		if old == nil || !old.Quorate || !now.Quorate || node == self || old.Nodes[node].Online == online {
			continue
		}
		if online {
			r.report(e, Joined, "%s joins", node).Node = node
		} else {
			a := r.report(e, Lost, "%s lost", node)
			a.Node, a.Cause = node, history.CauseUnknown
		}
	}
	switch {
	case old == nil:
	case old.Files && !now.Files:
		r.own(e, Quorum, platform.Text("{the cluster file system} of %s does not answer"), self).detail = "files"
		r.filesEnded = e.Time
	case old.Quorate && !now.Quorate:
		r.own(e, Quorum, "%s has no quorum%s", self, either(away != nil, ": it does not see "+strings.Join(away, ", "), "")).detail = "lost"
	case !old.Quorate && now.Quorate:
		r.own(e, Quorum, "%s has quorum%s", self, either(away != nil, ", without "+strings.Join(away, ", "), ""))
		if r.filesEnded != 0 && e.Time-r.filesEnded <= apart {
			r.restarts = append(r.restarts, stretch{r.filesEnded, e.Time})
		}
	}
	if old == nil || now.Quorate {
		r.filesEnded = 0
	}
}

// compareNodeLists reports the nodes that have been deleted since an earlier view.
func (r *reader) compareNodeLists(e *history.Event, old *history.View) {
	if len(e.View.Nodes) == 0 {
		return // pmxcfs in local mode has no node list
	}
	for _, node := range slices.Sorted(maps.Keys(old.Nodes)) {
		if _, listed := e.View.Nodes[node]; !listed {
			r.nodeRemoved(e, node)
		}
	}
	for node := range e.View.Nodes {
		delete(r.removed, node)
	}
}

// nodeRemoved reports the deletion of a node once. The membership shows it at once, and the manager status only
// when a fencing of that node has ended.
func (r *reader) nodeRemoved(e *history.Event, node string) {
	if !r.removed[node] {
		r.report(e, Removed, "%s was removed from the cluster", node).Node = node
	}
	r.removed[node] = true
}

// stretch is the period between two events.
type stretch struct{ from, until history.Time }

// explainRestarts reports the brief loss of a node as a restart of pmxcfs if only pmxcfs was down.
func explainRestarts(accounts []*account, sources []*reader) {
	restarts := map[string][]stretch{}
	for _, r := range sources {
		restarts[r.by.Node()] = append(restarts[r.by.Node()], r.restarts...)
	}
	for _, a := range accounts {
		during := func(s stretch) bool { return s.from-skew <= a.at && a.at <= s.until+skew }
		if a.What == Lost && slices.ContainsFunc(restarts[a.Node], during) {
			a.Text = a.Node + " has left, probably for a restart of its cluster file system"
			a.infer(CauseRestart)
		}
	}
}

func (r *reader) nodeChanged(e *history.Event) {
	c := e.NodeChange
	switch {
	case c.From == ha.NodeFence && c.ByLock:
		a := r.report(e, Fenced, "%s fenced by %s", e.Node, fence.ByLock.Name())
		a.Cause, a.certainty = history.Cause(fence.ByLock), inferred
	case c.From == ha.NodeFence && (c.To == ha.NodeOnline || c.To == ha.NodeMaintenance):
		// The fencing was withdrawn, or this source has missed its end, which a pve-ha-go master records itself.
	case c.From == ha.NodeFence:
		r.report(e, Fenced, "%s fenced; the fencing method is not known", e.Node).Cause = history.CauseUnknown
	case c.From == ha.NodeMaintenance && c.To == ha.NodeOnline:
		r.report(e, Maintenance, "%s is back from maintenance", e.Node).detail = "over"
	}
	switch c.To {
	case ha.NodeFence:
		r.report(e, Fencing, "%s is to be fenced", e.Node)
	case ha.NodeMaintenance:
		r.report(e, Maintenance, "%s is in maintenance", e.Node)
	case ha.NodeGone:
		r.nodeRemoved(e, e.Node)
	case ha.NodeOnline, ha.NodeUnknown: // already reported as a membership change
	}
}

func (r *reader) lockBroken(e *history.Event) {
	method := "by " + fence.Method(e.Fence.Method).Name()
	var a *account
	if e.Kind == history.KindTakeover {
		a = r.report(e, Takeover, "%s replaces the lost master %s, which is fenced %s", r.by.Node(), e.Node, method)
	} else {
		a = r.report(e, Fenced, "%s fenced %s", e.Node, method)
	}
	a.Cause, a.certainty = history.Cause(e.Fence.Method), done
}

func (r *reader) deviceStep(e *history.Event) {
	d := e.Device
	if r.steps[e.Node] == *d {
		return // a CRM has recorded it as a standby CRM, and again in its first status
	}
	r.steps[e.Node] = *d
	if d.Step == ha.FenceAsking || d.Step == ha.FenceConfirming || d.Step == ha.FenceSwitchingOn {
		return // the next step reports the outcome
	}
	a := r.report(e, Device, "fence device '%s' of %s: %s%s", d.Device, e.Node, d.Step, either(d.Error != "", " (last error: "+d.Error+")", ""))
	a.detail = fmt.Sprint(d.Device, d.Step, d.Time)
}

// modeChanged reports the mode that an LRM has announced. An LRM also uses the mode "restart" for a
// reboot.
func (r *reader) modeChanged(e *history.Event) {
	switch e.Mode {
	case ha.ModeShutdown:
		r.report(e, Shutdown, "%s shuts down", e.Node).Cause = CauseShutdown
	case ha.ModeRestart:
		r.report(e, Shutdown, "%s restarts its LRM, or reboots", e.Node).Cause = history.CauseUnknown
	case ha.ModeActive, ha.ModeMaintenance, ha.ModeDisarm, ha.ModeUnknown: // the manager status shows these
	}
}

// endedWithoutExitRecord handles the start of a daemon whose previous run did not record its exit.
func (r *reader) endedWithoutExitRecord(e *history.Event) {
	switch {
	case r.boot == "" || e.Start.Boot == "":
	case r.boot == e.Start.Boot:
		r.own(e, Daemon, "pve-ha-%s on %s had died, and starts again", r.by.Program(), r.by.Node()).detail = string(r.by)
	default:
		r.bootedWithoutExitRecord(e)
	}
}

// fencedUnseen reports a fencing that no status shows. If the lock is free at once, a master of the Perl stack
// takes it and recovers the services within one round.
func (r *reader) fencedUnseen(e *history.Event) {
	c := e.ServiceChange
	node := c.From.Node
	if !c.ByLock || !r.inOneRound(e) || c.From.State != ha.Started || r.fenced[node] == e.Stamp {
		return
	}
	r.fenced[node] = e.Stamp
	a := r.report(e, Fenced, "%s was probably fenced by %s", node, fence.ByLock.Name())
	a.SID, a.Node = "", node
	a.infer(history.Cause(fence.ByLock))
}

// wrongClock is the largest offset from the master's clock that is not reported.
const wrongClock = 60 * second

// compareClock reports a node whose clock differs from the master's by more than wrongClock.
func (r *reader) compareClock(e *history.Event) {
	ahead := e.Time - history.Time(e.Stamp)*second
	if e.Stamp == 0 || !r.by.Program().IsWitness() || max(ahead-r.ahead, r.ahead-ahead) <= wrongClock {
		return
	}
	r.ahead = ahead
	if max(ahead, -ahead) > wrongClock {
		a := r.own(e, Clock, "the clock of %s is %s %s the time in the master's status, so its lines may be out of order",
			r.by.Node(), span(max(ahead, -ahead)), either(ahead > 0, "ahead of", "behind"))
		a.SID = ""
	}
}
