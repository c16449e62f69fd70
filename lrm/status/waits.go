package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/lrm/view"
)

// Waits tells people of what waits for long: guests that are down although their services are started, and
// this node, if it needs others that are away.
type Waits struct {
	env   Alerts
	round *view.Round

	of      map[ha.SID]ha.Wait // as they are published
	tracked map[ha.SID]*trackedWait

	waiting ha.Epoch // since when this node waits for a person; 0: it does not
	alerted bool     // of that wait
}

// Alerts is the part of lrm.Env that [Waits] needs.
type Alerts interface {
	Now() ha.Epoch
	Monotonic() ha.Epoch
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	Alert(subject, text string)
	CallForHelp(subject, text string)
}

// NewWaits returns the waits of a node where nothing waits.
func NewWaits(env Alerts, round *view.Round) *Waits {
	return &Waits{env: env, round: round, tracked: map[ha.SID]*trackedWait{}}
}

// Guests returns what the status publishes.
func (w *Waits) Guests() map[ha.SID]ha.Wait { return w.of }

// trackedWait is what is remembered of a guest for as long as it waits for anything.
type trackedWait struct {
	since    ha.Epoch // by the wall clock
	began    ha.Epoch // by the monotonic clock
	logged   []ha.WaitKind
	notified bool
}

// logDelay is after how many seconds a wait is logged. Most holds last only a moment.
const logDelay = 15

// namedGuests is how many guests a message names.
const namedGuests = 3

// Update takes the current waits, with deadlines by the monotonic clock, and changes that map. It is the one
// place where waits are published, logged and notified.
func (w *Waits) Update(current map[ha.SID]ha.Wait, after map[ha.SID]ha.SID) {
	for sid, other := range after {
		current[sid] = ha.WaitGuest.UntilEvent(string(other))
	}
	maps.DeleteFunc(current, func(sid ha.SID, _ ha.Wait) bool {
		s := w.round.Services[sid]
		return s == nil || s.State != ha.Started || s.Node != w.round.Node || w.round.Runs(sid)
	})
	maps.DeleteFunc(w.tracked, func(sid ha.SID, _ *trackedWait) bool { return !current[sid].Holds() })
	if len(current) == 0 {
		w.of = current
		return
	}
	wall, now := w.env.Now(), w.env.Monotonic()
	sids := slices.Sorted(maps.Keys(current))
	published := map[ha.SID]ha.Wait{}
	for _, sid := range sids {
		if w.tracked[sid] == nil {
			w.tracked[sid] = &trackedWait{since: wall, began: now}
		}
		wait := current[sid]
		wait.Since = w.tracked[sid].since
		published[sid] = wait.ByWallClock(wall - now)
	}
	w.of = published
	w.log(sids, current, now)
	w.notify(sids, current, now)
}

// log writes one line for all guests that share a new reason. The reasons that concern a single guest are
// logged at once where they are found.
func (w *Waits) log(sids []ha.SID, current map[ha.SID]ha.Wait, now ha.Epoch) {
	var waits []ha.Wait
	guests := map[ha.Wait][]ha.SID{}
	for _, sid := range sids {
		wait, tracked := current[sid], w.tracked[sid]
		if wait.For.PerGuest() || now-tracked.began < logDelay || slices.Contains(tracked.logged, wait.For) {
			continue
		}
		tracked.logged = append(tracked.logged, wait.For)
		if guests[wait] == nil {
			waits = append(waits, wait)
		}
		guests[wait] = append(guests[wait], sid)
	}
	for _, wait := range waits {
		w.round.Logf(ha.LevelNotice, "", "%s: %s", ha.Some(guests[wait], namedGuests), wait.Describe(w.round.Node, now))
	}
}

// notify sends one message about all waits that have become long. [Waits.AlertOfAbsent] covers stale files.
func (w *Waits) notify(sids []ha.SID, current map[ha.SID]ha.Wait, now ha.Epoch) {
	var long []ha.SID
	var lines []string
	for _, sid := range sids {
		wait, tracked := current[sid], w.tracked[sid]
		if tracked.notified || now-tracked.began < ha.LongWait || wait.For == ha.WaitCurrent {
			continue
		}
		tracked.notified = true
		long = append(long, sid)
		lines = append(lines, fmt.Sprintf("%s is not started: it waits %s.", sid, wait))
	}
	if long != nil {
		subject := fmt.Sprintf("%s on %s: down and waiting for %s", ha.Some(long, namedGuests), w.round.Node, view.Duration(ha.LongWait))
		w.env.Alert(subject, strings.Join(lines, "\n"))
	}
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
		w.env.CallForHelp(fmt.Sprintf("HA needs a person: node '%s' starts no guest while '%s' is away", node, a.Awaits[0]),
			fmt.Sprintf("On node '%s' %s.", node, a.Wait()))
	}
}
