package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/lrm/internal/view"
)

// Waits tells people of what waits for long: guests that are down although their services are started, and
// this node, if it needs others that are away.
type Waits struct {
	env   Alerts
	round *view.Round

	of      map[ha.SID]ha.Wait // as they are published
	node    ha.Wait            // the same
	tracker ha.WaitTracker

	waiting ha.Epoch // since when this node waits for a person; 0: it does not
	alerted bool     // of that wait
}

// Alerts is the part of lrm.Env that [Waits] needs.
type Alerts interface {
	Now() ha.Epoch
	Monotonic() ha.Epoch
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	Alert(subject, text string)
	AlertFencing(subject, text string)
}

// NewWaits returns the waits of a node where nothing waits.
func NewWaits(env Alerts, round *view.Round) *Waits {
	return &Waits{env: env, round: round}
}

// Guests returns what the status publishes.
func (w *Waits) Guests() map[ha.SID]ha.Wait { return w.of }

// Node returns [ha.LRMStatus.NodeWait].
func (w *Waits) Node() ha.Wait { return w.node }

// Update takes the current waits of the node and of its services, with deadlines by the monotonic clock, and
// changes the map. It logs and notifies what is due.
func (w *Waits) Update(node ha.Wait, current map[ha.SID]ha.Wait) {
	maps.DeleteFunc(current, func(sid ha.SID, wait ha.Wait) bool { return !w.matters(sid, wait) })
	wall, now := w.env.Now(), w.env.Monotonic()
	node.Since = cmp.Or(w.node.Since, wall)
	w.node = ha.Wait{}
	if node.For == ha.WaitCurrent {
		w.node = node.Shifted(wall - now)
	}
	w.of = w.tracker.Update(current, wall, now)
	for _, line := range w.tracker.TakeLines(w.round.Node) {
		w.round.Logf(ha.LevelNotice, "", "%s", line)
	}
	w.notify()
}

// matters reports whether a wait keeps a guest down or a migration from beginning. An order for a guest
// that runs is only a check.
func (w *Waits) matters(sid ha.SID, wait ha.Wait) bool {
	s := w.round.Services[sid]
	switch {
	case s == nil || s.Node != w.round.Node:
		return false
	case wait.For == ha.WaitTarget || wait.For == ha.WaitMigration:
		return true
	case s.State == ha.Started && (wait.For.PerGuest() || !s.Running):
		return !w.round.IsRunning(sid)
	}
	return s.State.KeepsWatchdog() && w.round.IsStopped(sid)
}

// notify sends one message about all starts whose wait has become long.
func (w *Waits) notify() {
	const named = 3
	long := slices.DeleteFunc(w.tracker.TakeLong(), func(sid ha.SID) bool { return w.round.Services[sid].State != ha.Started })
	if len(long) == 0 {
		return
	}
	var lines []string
	for _, sid := range long {
		lines = append(lines, fmt.Sprintf("%s is not started: it waits %s.", sid, w.of[sid]))
	}
	subject := fmt.Sprintf("%s on %s: down and waiting for %s", ha.Some(long, named), w.round.Node, view.Duration(ha.LongWait))
	w.env.Alert(subject, strings.Join(lines, "\n"))
}

// alertDelay is after how many seconds people are notified that this node waits for others. Those of a
// cluster that boots have come by then.
const alertDelay = 90

// AlertOfAbsent notifies people once if this node has waited for long for one of them.
func (w *Waits) AlertOfAbsent(a ha.Answer) {
	now := w.env.Monotonic()
	switch {
	case a.Wait() == "" || a.Timed:
		w.waiting, w.alerted = 0, false
	case w.waiting == 0:
		w.waiting = now
	case !w.alerted && now-w.waiting >= alertDelay:
		if services, _, err := w.env.Services(); err == nil && len(services) == 0 {
			w.waiting = now // HA is not in use
			return
		}
		w.alerted = true
		node := w.round.Node
		w.env.AlertFencing(platform.Sprintf("HA needs a person: node '%s' starts no {guest} while '%s' is away", node, a.Awaits[0]),
			fmt.Sprintf("On node '%s' %s.", node, a.Wait()))
	}
}
