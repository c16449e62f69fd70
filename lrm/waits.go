package lrm

import (
	"cmp"
	"fmt"
	"maps"

	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/lrm/internal/view"
)

// updateWaits collects from all components why services of this node are delayed.
func (l *LRM) updateWaits() {
	waits := l.runner.collectWaits()
	maps.Copy(waits, l.startOrder.Waits())
	if l.startsNoMoreGuests() {
		maps.DeleteFunc(waits, l.isObstacleToStart)
	}
	node := l.nodeWait()
	if node.Holds() {
		for sid, s := range l.round.LocalServices {
			if s.Node == l.round.Node && !waits[sid].For.PerGuest() {
				waits[sid] = node
			}
		}
	}
	for sid := range l.migrations.All() {
		if l.awaitsRepair(sid) {
			waits[sid] = ha.WaitMigration.UntilEvent()
		}
	}
	l.waits.update(node, waits)
	l.file.setNodeWait(l.waits.node)
}

// startsNoMoreGuests reports whether the LRM is about to exit. It then no longer checks whether an obstacle to a start
// is still there, and the guest waits for the next LRM.
func (l *LRM) startsNoMoreGuests() bool {
	mode := l.Mode()
	return mode == ha.ModeRestart || mode == ha.ModeShutdown
}

func (l *LRM) isObstacleToStart(sid ha.SID, wait ha.Wait) bool {
	s := l.round.Services[sid]
	return s != nil && s.State == ha.Started && wait.For.PerGuest()
}

// nodeWait returns why this LRM executes no commands at all, or the zero value.
func (l *LRM) nodeWait() ha.Wait {
	answer := l.file.answer
	switch {
	case l.lock.HoldsLock() || l.round.FenceRequested(): // the master explains a fencing
		return ha.Wait{}
	case answer.Awaits != nil, answer.Echo != "" && !answer.Current:
		return l.env.ExplainNotCurrent()
	case !l.servicesNeedLock():
		return ha.Wait{}
	}
	if why := l.fitness.current.Unfit().Fault; why != "" {
		return ha.WaitUnfit.UntilEvent(why)
	}
	return ha.WaitAgentLock.UntilEvent()
}

// awaitsRepair reports whether an interrupted migration has left a QEMU process that does not run its guest.
func (l *LRM) awaitsRepair(sid ha.SID) bool {
	s := l.round.Services[sid]
	if s == nil || !s.State.KeepsWatchdog() || s.Node != l.round.Node || !l.round.IsRunning(sid) {
		return false
	}
	if record := l.migrations.Of(sid); record.Paused && !record.Void {
		return false
	}
	state := l.env.RunState(sid)
	leftByMigration := ha.Presence{State: state}.HoldsNoGuest() || state == ha.RunStatePaused
	// A QEMU that is being stopped, or whose storage hangs, does not answer either.
	silentInMigration := state == ha.RunStateUnknown && s.State != ha.Relocate && !l.runner.retries.isUnverified(sid)
	return leftByMigration || silentInMigration
}

// waitReporter publishes why guests that should run are down, and why this node is waiting for absent nodes. It
// notifies the administrator of a long wait for such nodes.
type waitReporter struct {
	env   Env
	round *view.Round

	of      map[ha.SID]ha.Wait // the published waits of guests
	node    ha.Wait            // the published wait of the node
	tracker ha.WaitTracker

	waiting ha.Instant // since when the node has needed the administrator, or 0
	alerted bool       // the administrator has been notified of that
}

// newWaitReporter returns a reporter without any waits.
func newWaitReporter(env Env, round *view.Round) *waitReporter {
	return &waitReporter{env: env, round: round}
}

// guests returns the value for [ha.LRMStatus.Waits].
func (w *waitReporter) guests() map[ha.SID]ha.Wait { return w.of }

// update records the current waits of the node and its services, and logs them as necessary. The deadlines
// are on the monotonic clock. It modifies current.
func (w *waitReporter) update(node ha.Wait, current map[ha.SID]ha.Wait) {
	maps.DeleteFunc(current, func(sid ha.SID, wait ha.Wait) bool { return !w.matters(sid, wait) })
	wall, now := w.env.Now(), w.env.Monotonic()
	node.Since = cmp.Or(w.node.Since, wall)
	w.node = ha.Wait{}
	if node.For == ha.WaitCurrent {
		w.node = node.Published(wall, now)
	}
	w.of = w.tracker.Update(current, wall, now)
	for _, line := range w.tracker.TakeLines(w.round.Node) {
		w.round.Logf(ha.LevelNotice, "", "%s", line)
	}
}

// matters reports whether a wait keeps a guest down, or a migration or a stop from beginning. The start of a guest
// that runs is only a check.
func (w *waitReporter) matters(sid ha.SID, wait ha.Wait) bool {
	s := w.round.Services[sid]
	switch {
	case s == nil || s.Node != w.round.Node:
		return false
	case wait.For.EvenIfRunning():
		return true
	case (s.State.Moves() || s.State == ha.RequestStop) && wait.For.PerGuest():
		return true // even if the guest has a process, which an earlier migration may have left paused
	case s.State == ha.Started && (wait.For.PerGuest() || !s.Running):
		return !w.round.IsRunning(sid)
	}
	return s.State.KeepsWatchdog() && w.round.IsStopped(sid)
}

// alertDelay is how many seconds this node waits for absent nodes before it notifies the administrator. It leaves
// the other nodes time to come up when the whole cluster boots.
const alertDelay = 90

// resetAlert is called while the node has no quorum. It waits for no particular node then, and a later wait is a new one.
func (w *waitReporter) resetAlert() { w.waiting = 0 }

// alertOfAbsent sends one notification if this node has spent alertDelay in a wait for absent nodes that has no
// deadline.
func (w *waitReporter) alertOfAbsent(a ha.Answer) {
	now := w.env.Monotonic()
	switch {
	case a.Wait() == "" || a.Timed:
		w.waiting, w.alerted = 0, false
	case w.waiting == 0:
		w.waiting = now
	case !w.alerted && now.Sub(w.waiting) >= alertDelay:
		if services, _, err := w.env.Services(); err == nil && len(services) == 0 {
			w.waiting = now // HA is not in use
			return
		}
		w.alerted = true
		node := w.round.Node
		w.env.AlertFencing(platform.Sprintf("HA needs the administrator: node '%s' starts no {guest} while '%s' is away", node, a.Awaits[0]),
			fmt.Sprintf("On node '%s' %s.", node, a.Wait()))
	}
}
