package timeline

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
)

// decided holds a decision back until the status shows it. A decision that was never written is not
// reported. Recoveries are the exception, because they are recorded only after the guest's configuration
// has moved.
func (r *reader) decided(e *history.Event) {
	switch cause := e.Reason.Cause; {
	case cause == history.CauseFound:
		r.found[e.SID] = e.Node
	case cause != history.CauseRecovery:
		r.decisions[e.SID] = e
	case e.Reason.From != e.Node:
		stolen := *e
		stolen.Stamp = ha.Epoch(e.Time / second) // the source is the master
		stolen.ServiceChange = &history.ServiceChange{}
		a := r.service(&stolen, Moved, e.Node, "moved")
		a.From = e.Reason.From
		a.unwritten = true
		a.state(e.Reason)
		r.recovered[e.SID] = a
	}
}

// reasonFor returns why this source has ordered the move that a change begins, or nil.
func (r *reader) reasonFor(e *history.Event) *history.Reason {
	c := e.ServiceChange
	if c.ToUID != "" {
		return c.Reason
	}
	// Releases before 0.19 record the reason only in the decision that precedes the change.
	d := r.decisions[e.SID]
	if d == nil || d.Node != c.To.Target {
		return nil
	}
	delete(r.decisions, e.SID)
	return d.Reason
}

// service adds an account about a service on a node.
func (r *reader) service(e *history.Event, what What, node, format string, args ...any) *account {
	a := r.report(e, what, "%s %s", e.SID, fmt.Sprintf(format, args...))
	a.Node = node
	return a
}

// serviceChanged reports the differences between two status entries of a service. link fills in the
// texts of moves.
func (r *reader) serviceChanged(e *history.Event) {
	from, to := e.ServiceChange.From, e.ServiceChange.To
	if to.State == "" {
		delete(r.places, e.SID)
		r.service(e, Removed, from.Node, "is no longer managed")
		return
	}
	r.places[e.SID] = to
	arrived := from.Node != "" && to.Node != "" && from.Node != to.Node
	if from.Moving() && from.State == to.State && from.Target != "" && to.Target == "" && !arrived {
		return // a disarm has suspended the command, and the move may still succeed
	}
	goesOn := !e.ServiceChange.Again && to.Moving() && from.State == to.State && from.Target == to.Target && !arrived
	switch {
	case from.State == "":
		r.service(e, Added, to.Node, "is managed from now on, on %s", to.Node)
	case arrived:
		r.arrived(e)
	case from.Moving() && !goesOn && to.State != ha.Error && from.Target != "" && from.Target != to.Node:
		a := r.service(e, MoveFailed, from.Target, "was not moved to %s, and stays on %s", from.Target, to.Node)
		a.From = to.Node
		a.CommandUID = e.ServiceChange.FromUID
	}
	switch {
	case to.Moving() && to.Target == to.Node: // the master found the guest already on the target
	case e.ServiceChange.Suspended: // this source has missed the command, and cannot know its target
	case to.Moving() && !goesOn, e.ServiceChange.CommandsMove():
		r.leaves(e)
	case to.State == from.State && !arrived:
	case to.State == ha.Error:
		r.service(e, Error, to.Node, "is in state error on %s%s", to.Node, errorText(from, to))
	case to.State == ha.Recovery:
		r.service(e, Waiting, to.Node, "cannot be recovered from %s yet: no node can take it", to.Node).detail = "node"
	case to.State == ha.Freeze:
		r.service(e, Frozen, to.Node, "is frozen on %s", to.Node)
	case from.State == ha.Freeze && to.State != ha.Fence && !arrived:
		r.service(e, Thawed, to.Node, "is no longer frozen on %s", to.Node)
	case to.State == ha.Stopped && from.State != ha.Stopped:
		r.service(e, Stopped, to.Node, "is stopped on %s", to.Node)
	}
	if to.Running && (!from.Running || arrived) {
		r.service(e, Started, to.Node, "runs on %s", to.Node)
	}
}

func errorText(from, to history.Entry) string {
	switch {
	case from.Moving():
		return platform.Text(": its {guest} was not where it should be")
	case from.State == ha.RequestStop:
		return ": it could not be stopped"
	case to.FailedNodes != "":
		return ": it did not start on " + strings.ReplaceAll(to.FailedNodes, ",", ", ")
	}
	return ""
}

// arrived reports that the node of a service has changed.
func (r *reader) arrived(e *history.Event) {
	c := e.ServiceChange
	found, recovery := r.found[e.SID] == c.To.Node, r.recovered[e.SID]
	delete(r.found, e.SID)
	delete(r.recovered, e.SID)
	if recovery != nil && recovery.Node == c.To.Node {
		recovery.event = e // this event has the timestamp and UIDs by which other sources are matched
		recovery.unwritten = false
		return
	}
	rolledBack := r.followRollback(e)
	if !rolledBack {
		r.fencedUnseen(e)
	}
	a := r.service(e, Moved, c.To.Node, "moved")
	a.From, a.Cause = c.From.Node, history.CauseUnknown
	switch {
	case rolledBack:
		a.rolledBack = true
	case a.endsMove():
		a.CommandUID = c.FromUID
		a.certainty = inferred // the cause is copied from the beginning of the move
	case found:
		a.state(&history.Reason{Cause: history.CauseFound})
	case c.From.State == ha.Fence || c.From.State == ha.Recovery || r.inOneRound(e):
		a.infer(history.CauseRecovery)
		a.certainty = inferred
	}
}

// inOneRound reports whether a master fenced the node of a service and recovered the service
// between two statuses. The first status of a new master is excluded: a new master waits before it
// fences, and may have started from a different status than this source last saw. So is a service that
// has yet to be fenced on its new node: a stale replica has put it back there.
func (r *reader) inOneRound(e *history.Event) bool {
	c := e.ServiceChange
	isHostLost := c.Host == ha.NodeUnknown || c.Host == ha.NodeGone
	return isHostLost && c.To.State != ha.Fence && e.Stamp != r.tookOver && !r.isRolledBack(e)
}

// isRolledBack reports whether a status is older than the previous one of the same master, as when a stale replica has
// won a join. The times of two masters cannot be compared.
func (r *reader) isRolledBack(e *history.Event) bool {
	return e.Stamp < e.Previous && e.Stamp != r.tookOver
}

// followRollback reports whether a service has changed its node only because a stale status has replaced the current
// one, or because the master has then written its own again. A master records neither.
func (r *reader) followRollback(e *history.Event) bool {
	if r.by.Program() == history.CRM {
		return false
	}
	if r.isRolledBack(e) {
		r.rollbacks[e.SID] = e
		return true
	}
	rollback := r.rollbacks[e.SID]
	delete(r.rollbacks, e.SID)
	if rollback == nil {
		return false
	}
	isNextStatus := e.Previous == rollback.Stamp && e.Stamp != r.tookOver
	return isNextStatus && e.ServiceChange.To.Node == rollback.ServiceChange.From.Node
}

// leaves reports a move command.
func (r *reader) leaves(e *history.Event) {
	c := e.ServiceChange
	a := r.service(e, Moving, c.To.Target, "moves")
	a.From, a.detail = c.To.Node, c.To.Node
	a.CommandUID = c.ToUID
	if reason := r.reasonFor(e); reason != nil {
		a.state(reason)
		return
	}
	if c.CommandsMove() && !c.Again && c.From.State == c.To.State && c.From.Target == c.To.Target {
		a.renews = c.FromUID
		a.Cause = history.CauseUnknown // until linkCommands finds the first command
		if r.by.Program() == history.CRM {
			a.certainty = done
		}
		return
	}
	a.infer(apparentCause(c))
	if c.Resource != nil {
		r.ruleEvaluator.judge(a, r.places)
	}
	if a.Cause != history.CauseUnknown {
		a.certainty = inferred
	}
}

// apparentCause returns the cause that the two entries suggest for the move that begins between them.
func apparentCause(c *history.ServiceChange) history.Cause {
	switch from, to := c.From, c.To; {
	case to.State == ha.RequestStartBalance:
		return history.CauseStart
	case commandWaited(c):
		return history.CauseCommand // the command was pending in the entry, which a rebalancing move never is
	case startFailedOnSource(c):
		return history.CauseFailedStart
	case from.State == ha.Stopped && from.MaintenanceNode == from.Node:
		return history.CauseUnknown // the stopped service had stayed despite the maintenance, so a command may be the cause
	case from.Cmd == "" && to.MaintenanceNode == to.Node && to.Node == from.Node && c.Host == ha.NodeMaintenance:
		return history.CauseMaintenance
	case from.MaintenanceNode == to.Target && to.MaintenanceNode == "":
		return history.CauseReturn
	}
	return history.CauseUnknown
}

// startFailedOnSource reports whether the new entry records a failed start on the node that the service leaves. A
// failure on another node belongs to an earlier move, whose entries were not seen.
func startFailedOnSource(c *history.ServiceChange) bool {
	hasNewFailure := len(c.To.FailedNodes) > len(c.From.FailedNodes)
	failed := strings.Split(c.To.FailedNodes, ",")
	return hasNewFailure && failed[len(failed)-1] == c.To.Node
}

// comparePlaces reports the services whose node changed during a gap.
func (r *reader) comparePlaces(e *history.Event) {
	since := r.placesAt
	if gap := r.lastGap(); gap != nil {
		since = min(since, gap.from)
	}
	for _, sid := range slices.Sorted(maps.Keys(e.Places)) {
		if last, now := r.places[sid].Node, e.Places[sid]; last != "" && now != "" && last != now {
			a := r.report(e, Moved, "%s is on %s, and was on %s before the gap; cause unknown", sid, now, last)
			a.SID, a.Node, a.From, a.Cause, a.since = sid, now, last, history.CauseUnknown, max(since, 1)
		}
	}
	clear(r.places)
	for sid, node := range e.Places {
		r.places[sid] = history.Entry{State: ha.Started, Node: node}
	}
}

// acted reports what an LRM has done to a guest. Successful moves are omitted, because the manager
// status shows them.
func (r *reader) acted(e *history.Event) {
	act, node := e.Action, r.by.Node()
	ok, move := act.Code == ha.ExitSuccess, history.Entry{State: act.Command}.Moving()
	start := act.Command == ha.Started
	stop := act.Command == ha.RequestStop || act.Command == ha.Stopped
	var a *account
	switch {
	case act.Remains != "":
		a = r.service(e, Waiting, node, "waits on %s, as it has not stopped completely (%s)", node, act.Remains)
		a.detail = "stop"
	case act.Lock != "":
		a = r.service(e, Waiting, node, platform.Text("waits on %s, as its {guest} is locked (%s)"), node, act.Lock)
		a.detail = "lock"
	case ok && move && act.TaskError != "":
		a = r.service(e, TaskFailed, act.Target, "is on %s, but its migration from %s has failed: %s", act.Target, node, act.TaskError)
		a.From = node
	case act.Code == ha.ExitTryAgain || act.Code == ha.ExitIgnored || ok && move:
		return
	case act.Code == ha.ExitUnknownService: // the service was removed from HA, so nothing was attempted
		return
	case ok && start && act.Again && r.ran != nil && !r.ran[e.SID]:
		a = r.service(e, Started, node, "started on %s, which has booted", node)
	case ok && start && act.Again:
		a = r.service(e, Restarted, node, "had ended on %s, and was started again", node)
	case ok && start:
		a = r.service(e, Started, node, "started on %s", node)
	case ok && stop:
		a = r.service(e, Stopped, node, "stopped on %s%s", node, either(act.Own, ", which goes down", ""))
	case start:
		a = r.service(e, StartFailed, node, "failed to start on %s%s", node, codeText(act.Code))
	case stop:
		a = r.service(e, StopFailed, node, "failed to stop on %s%s", node, codeText(act.Code))
	case move:
		why := either(act.TaskError != "", ": "+act.TaskError, codeText(act.Code))
		a = r.service(e, MoveFailed, act.Target, "failed to move from %s to %s%s", node, act.Target, why)
		a.From = node
	default:
		return
	}
	a.certainty = done
	if ok && start && r.ran != nil {
		r.ran[e.SID] = true
	}
}

// followGuests maintains [reader.ran], which distinguishes a start after a boot from a restart.
// After a short power outage the manager status still lists the guests as running, so the LRM
// records each start as if the guest had ended by itself.
func (r *reader) followGuests(e *history.Event) {
	switch k, c := e.Kind, e.ServiceChange; {
	case k == history.KindStart && e.Start != nil && e.Start.Boot != "" && r.boot != "" && e.Start.Boot != r.boot,
		k == history.KindReset && r.ran == nil:
		r.ran = map[ha.SID]bool{}
	case k == history.KindLoss:
		r.ran = nil
	case k == history.KindService && c != nil && r.ran != nil && c.To.Node == r.by.Node():
		r.ran[e.SID] = r.ran[e.SID] || c.From.Node != c.To.Node || c.To.Running && !c.From.Running
	}
}

func codeText(code ha.ExitCode) string {
	if code == ha.ExitWrongNode {
		return platform.Text(": its {guest} is not there")
	}
	if code == ha.ExitNotRun {
		return ": the worker ended without a result"
	}
	return ""
}
