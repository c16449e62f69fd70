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

	asked   map[ha.SID]bool   // strays that were published before the last roll call
	wanted  map[ha.SID]wish   // starts for which the lists were read
	told    map[ha.SID]string // what the log has about a stray, or about a start that is held back
	holders map[ha.SID]string // the nodes because of which starts are held back
}

// wish is the order of a start, and when the lists were first read for it.
type wish struct {
	uid   string
	since ha.Epoch
}

// NewWarden returns a warden that has taken no census yet.
func NewWarden(env Env, round *view.Round, queue *orders.Queue, record history.Sink) *Warden {
	return &Warden{
		census: census{env: env, round: round, queue: queue, guests: map[ha.SID]ha.Presence{}, statuses: map[string]sighting{}},
		record: record, asked: map[ha.SID]bool{}, wanted: map[ha.SID]wish{}, told: map[ha.SID]string{}, holders: map[ha.SID]string{},
	}
}

// Guests returns the list that the status publishes. The caller must not change it.
func (w *Warden) Guests() map[ha.SID]ha.Presence { return w.guests }

// Holders returns the nodes because of which starts are held back. The caller must not change the map.
func (w *Warden) Holders() map[ha.SID]string { return w.holders }

// HasStrays reports whether the warden deals with a guest that runs here without its configuration.
func (w *Warden) HasStrays() bool { return len(w.asked) > 0 }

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
	if len(held) == 0 || !w.env.Listed() {
		return held
	}
	others, err := w.others()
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
		if holder == "" || w.guests[sid].Role != ha.RoleStarting { // else it has a process, and the order is a check
			delete(w.told, sid)
		} else if text := fmt.Sprintf("service '%s' is not started while node '%s' says that its guest may be there", sid, holder); w.news(sid, text) {
			w.round.Logf(ha.LevelWarning, sid, "%s", text)
		}
		return holder == ""
	})
}

func (w *Warden) news(sid ha.SID, text string) bool {
	last := w.told[sid]
	w.told[sid] = text
	return last != text
}

// Settle deals with the strays. It is called when they have been published.
//
// Nothing is done before all nodes have answered a later roll call. Then this node has all that was
// written before, and no other begins to start the guest.
func (w *Warden) Settle() {
	status := w.round.Manager
	w.endLeftovers()
	maps.DeleteFunc(w.holders, func(sid ha.SID, _ string) bool {
		s := status.ServiceStatus[sid]
		return s == nil || s.State != ha.Started || s.Node != w.round.Node
	})
	strays := w.strays()
	maps.DeleteFunc(w.asked, func(sid ha.SID, _ bool) bool { return !slices.Contains(strays, sid) })
	maps.DeleteFunc(w.wanted, func(sid ha.SID, _ wish) bool { return status.ServiceStatus[sid] == nil })
	maps.DeleteFunc(w.told, func(sid ha.SID, _ string) bool {
		s := status.ServiceStatus[sid]
		return !w.asked[sid] && (s == nil || s.Running)
	})
	if len(w.asked) < len(strays) {
		w.env.Ask()
		for _, sid := range strays {
			w.asked[sid] = true
		}
	}
	if len(strays) == 0 || !w.env.Current() || !w.env.Listed() {
		return
	}
	w.Take()
	others, err := w.others()
	for _, sid := range w.strays() {
		if err == nil && w.asked[sid] {
			w.carryOut(sid, stray.Guest{Here: w.round.Node, Owner: w.owners[sid], Migrated: w.migrated[sid]}, others[sid])
		}
	}
}

// endLeftovers ends the QEMUs that a migration has left here. They would fail the next one, and one that
// has the whole guest locks its disks.
func (w *Warden) endLeftovers() {
	if len(w.leftovers) == 0 || !w.env.Current() {
		return
	}
	for _, sid := range w.leftovers {
		text := fmt.Sprintf(action.LeftoverText, sid, w.guests[sid].State)
		if err := w.env.Kill(sid); err != nil {
			text += fmt.Sprintf(" has failed - %v", err)
		}
		w.round.Logf(ha.LevelWarning, sid, "%s", text)
	}
	w.leftovers = nil
}

func (w *Warden) carryOut(sid ha.SID, g stray.Guest, others []stray.Listing) {
	subject := fmt.Sprintf("%s runs on node '%s' but belongs to node '%s'", sid, g.Here, g.Owner)
	var text string
	var err error
	switch verdict, other := stray.Judge(g, others); verdict {
	case stray.Wait:
		subject += fmt.Sprintf(": waiting for node '%s'", other)
		text = fmt.Sprintf("It runs without its configuration. No node starts it meanwhile, and it is left alone until it is clear whether it runs on node '%s' too.", other)
	case stray.Reclaim:
		subject += ": moving its configuration here"
		text = "It ran without its configuration, and no other node runs it. The cluster file system may have lost other changes of that time too."
		err = w.env.Reclaim(sid, g.Owner)
	case stray.Stop:
		subject += ": stopping it here"
		if text = fmt.Sprintf("It runs on node '%s' too.", other); sid.Type() != ha.AddressType {
			text += " Check its disks: both copies may have written to them."
		}
		err = w.env.Kill(sid)
	}
	if err != nil {
		subject += fmt.Sprintf(" has failed - %v", err)
	}
	if w.news(sid, subject) {
		w.round.Logf(ha.LevelErr, sid, "%s", subject)
		w.record.Remark(sid, history.Remark{Subject: history.SubjectPlacement, Text: subject})
		w.env.Alert(subject, subject+".\n"+text)
	}
}
