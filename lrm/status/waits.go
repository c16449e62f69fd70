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

	of map[ha.SID]ha.Wait // as they are published
	// began is since when each has waited for anything, by the monotonic clock.
	began map[ha.SID]ha.Epoch
	told  map[ha.SID]bool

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
	return &Waits{env: env, round: round, began: map[ha.SID]ha.Epoch{}, told: map[ha.SID]bool{}}
}

// Guests returns what the status publishes.
func (w *Waits) Guests() map[ha.SID]ha.Wait { return w.of }

// Update takes what starts wait for now: current without the times, which it changes, the nodes that hold
// guests, and the guests that come first. It notifies once of each wait that lasts, and of all such in one message.
func (w *Waits) Update(current map[ha.SID]ha.Wait, holders map[ha.SID]string, after map[ha.SID]ha.SID) {
	for sid, node := range holders {
		current[sid] = ha.Wait{For: ha.WaitNode, What: node}
	}
	for sid, other := range after {
		current[sid] = ha.Wait{For: ha.WaitGuest, What: string(other)}
	}
	maps.DeleteFunc(current, func(sid ha.SID, _ ha.Wait) bool {
		s := w.round.Services[sid]
		return s == nil || s.State != ha.Started || s.Node != w.round.Node || w.round.Runs(sid)
	})
	maps.DeleteFunc(w.began, func(sid ha.SID, _ ha.Epoch) bool { return current[sid].For == "" })
	maps.DeleteFunc(w.told, func(sid ha.SID, _ bool) bool { return current[sid].For == "" })
	var long []ha.SID
	var lines []string
	for _, sid := range slices.Sorted(maps.Keys(current)) {
		wait := current[sid]
		if wait.Since = w.of[sid].Since; wait.Since == 0 {
			wait.Since, w.began[sid] = w.env.Now(), w.env.Monotonic()
		}
		if current[sid] = wait; !w.told[sid] && w.env.Monotonic()-w.began[sid] >= ha.LongWait {
			w.told[sid], long = true, append(long, sid)
			lines = append(lines, fmt.Sprintf("%s is not started: it waits %s.", sid, wait))
		}
	}
	if w.of = current; long != nil {
		const named = 3
		w.env.Alert(fmt.Sprintf("%s on %s: down and waiting for %s", ha.Some(long, named), w.round.Node, view.Duration(ha.LongWait)), strings.Join(lines, "\n"))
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
