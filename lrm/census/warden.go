package census

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm/action"
	"pveha/lrm/orders"
	"pveha/lrm/stray"
	"pveha/lrm/view"
)

// Warden holds back what could make a guest run twice, and deals with guests that run without their configuration.
type Warden struct {
	census
	record history.Sink

	asked    map[ha.SID]doubt // the doubts that were published before the last roll call
	evidence map[ha.SID]*stray.Evidence
	listWait listWait
	wanted   map[ha.SID]wish   // starts for which the lists were read
	told     map[ha.SID]string // what the log has about a stray, or about a start that is held back
	holders  map[ha.SID]string // the nodes because of which starts are held back
}

// wish is the order of a start, and when the lists were first read for it.
type wish struct {
	uid   string
	since ha.Epoch
}

// NewWarden returns a warden that has taken no census yet.
func NewWarden(env Env, round *view.Round, queue *orders.Queue, migrations Migrations, record history.Sink) *Warden {
	return &Warden{
		census: census{env: env, round: round, queue: queue, migrations: migrations, guests: map[ha.SID]ha.Presence{}, statuses: map[string]sighting{}},
		record: record, evidence: map[ha.SID]*stray.Evidence{}, wanted: map[ha.SID]wish{}, told: map[ha.SID]string{}, holders: map[ha.SID]string{},
	}
}

// Guests returns the list that the status publishes. The caller must not change it.
func (w *Warden) Guests() map[ha.SID]ha.Presence { return w.guests }

// Holders returns the nodes because of which starts are held back. The caller must not change the map.
func (w *Warden) Holders() map[ha.SID]string { return w.holders }

// HasStrays reports whether the warden deals with a guest that runs here without its configuration.
func (w *Warden) HasStrays() bool {
	for _, d := range w.asked {
		if d.kind == strayGuest {
			return true
		}
	}
	return false
}

// HasDoubts reports whether any process waits for a verdict.
func (w *Warden) HasDoubts() bool { return len(w.asked) > 0 }

// Holds returns which of the orders must wait. On old files no order is carried out, except for the
// check of a guest that runs here. It changes the list.
func (w *Warden) Holds(held []action.Order) []action.Order {
	held = slices.DeleteFunc(held, func(o action.Order) bool {
		if o.State != ha.Started {
			return o.UID == ""
		}
		return w.round.Runs(o.SID) && o.Migration.From == "" // else it may be resumed
	})
	if len(held) == 0 || !w.env.Current() {
		return held
	}
	held = slices.DeleteFunc(held, func(o action.Order) bool { return o.State != ha.Started || w.round.Runs(o.SID) })
	if len(held) == 0 || !w.awaitLists() {
		return held
	}
	others, err := w.others(nil)
	if err != nil {
		return held
	}
	return slices.DeleteFunc(held, func(o action.Order) bool {
		sid := o.SID
		if w.wanted[sid].uid != o.UID {
			w.wanted[sid] = wish{o.UID, w.env.Monotonic()}
		}
		holder := stray.Holder(others[sid], w.wanted[sid].since)
		if w.holders[sid] = holder; holder == "" {
			delete(w.holders, sid)
		}
		if _, hasProcess := w.origins[sid]; holder == "" || hasProcess { // with a process the order is only a check
			delete(w.told, sid)
		} else {
			w.explainHold(sid, holder, others[sid])
		}
		return holder == ""
	})
}

func (w *Warden) news(sid ha.SID, text string) bool {
	last := w.told[sid]
	w.told[sid] = text
	return last != text
}

// forgetFinished drops what is remembered of starts and doubts that are over.
func (w *Warden) forgetFinished() {
	services := w.round.Manager.ServiceStatus
	maps.DeleteFunc(w.holders, func(sid ha.SID, _ string) bool {
		s := services[sid]
		return s == nil || s.State != ha.Started || s.Node != w.round.Node
	})
	maps.DeleteFunc(w.wanted, func(sid ha.SID, _ wish) bool { return services[sid] == nil })
	maps.DeleteFunc(w.told, func(sid ha.SID, _ string) bool {
		_, doubted := w.doubts[sid]
		return !doubted && w.holders[sid] == ""
	})
}

// explainHold logs once why a start is held back, and notifies the administrator if the wait does not end
// by itself.
func (w *Warden) explainHold(sid ha.SID, holder string, listings []stray.Listing) {
	text := fmt.Sprintf("service '%s' is not started while node '%s' says that its guest may be there", sid, holder)
	needsHelp := slices.ContainsFunc(listings, func(l stray.Listing) bool { return l.Node == holder && l.Unprotected && !l.Online })
	if needsHelp {
		text = fmt.Sprintf("service '%s' is not started: node '%s' is lost, and has reported that the guest runs there without a watchdog. "+
			"Bring the node back, or switch it off and run '%s'", sid, holder, ha.ConfirmCommand(holder))
	}
	if !w.news(sid, text) {
		return
	}
	w.round.Logf(ha.LevelWarning, sid, "%s", text)
	if needsHelp {
		w.env.CallForHelp(fmt.Sprintf("HA needs a person: %s may still run on lost node '%s'", sid, holder), text+".")
	}
}

// listWaitNotice is after how many seconds the log says that starts wait for guest lists.
const listWaitNotice = 15

// awaitLists reports whether the lists can be trusted, and logs a long wait for them once.
func (w *Warden) awaitLists() bool {
	if w.env.Listed() {
		w.listWait = listWait{}
		return true
	}
	now := w.env.Monotonic()
	if w.listWait.since == 0 {
		w.listWait.since = now
	}
	if now-w.listWait.since >= listWaitNotice && !w.listWait.logged {
		w.listWait.logged = true
		w.round.Logf(ha.LevelNotice, "", "starts are delayed until each node has listed its guests, or has had %d seconds to fence itself", ha.LockLifetime)
	}
	return false
}

// listWait is the current wait of starts for guest lists.
type listWait struct {
	since  ha.Epoch // 0: there is none
	logged bool
}
