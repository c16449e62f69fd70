package inventory

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/lrm/action"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// Inventory holds back what could make a guest run twice, and deals with guests that run without their configuration.
type Inventory struct {
	census
	record history.Sink

	announced map[ha.SID]conflict // the doubts that were published before the last roll call
	evidence  map[ha.SID]*action.Evidence
	starts    map[ha.SID]pendingStart // starts for which the lists were read
	logged    map[ha.SID]string       // what the log has about a stray, or about a start that is held back
	holders   map[ha.SID]ha.Wait      // of the starts that are held back because of another node
}

// pendingStart is the order of a start, and when the lists were first read for it.
type pendingStart struct {
	uid   string
	since ha.Epoch
}

// New returns a warden that has taken no census yet.
func New(env Env, round *view.Round, queue *queue.Queue, migrations *Migrations, record history.Sink) *Inventory {
	w := &Inventory{
		census: census{env: env, round: round, queue: queue, migrations: migrations, guests: map[ha.SID]ha.Presence{}, statuses: map[string]seenStatus{}},
		record: record, evidence: map[ha.SID]*action.Evidence{}, starts: map[ha.SID]pendingStart{}, logged: map[ha.SID]string{}, holders: map[ha.SID]ha.Wait{},
	}
	w.exclusive = map[ha.SID]bool{}
	round.OnRead(w.dropExclusive)
	return w
}

// Guests returns the list that the status publishes. The caller must not change it.
func (w *Inventory) Guests() map[ha.SID]ha.Presence { return w.guests }

// HasStrays reports whether the warden deals with a guest that runs here without its configuration.
func (w *Inventory) HasStrays() bool {
	for _, d := range w.announced {
		if d.kind == strayGuest {
			return true
		}
	}
	return false
}

// HasConflicts reports whether any process waits for a verdict.
func (w *Inventory) HasConflicts() bool { return len(w.announced) > 0 }

// HoldBack returns which of the orders must wait, and why. On old files no order is carried out, except for the
// check of a guest that runs here. It changes the list.
func (w *Inventory) HoldBack(held []action.Command) []queue.Hold {
	held = slices.DeleteFunc(held, func(o action.Command) bool {
		if o.State != ha.Started {
			return o.UID == ""
		}
		return w.round.IsRunning(o.SID) && o.Migration.From == "" // else it may be resumed
	})
	if len(held) == 0 {
		return nil
	}
	if !w.env.EnsureCurrent() {
		return w.holdAll(held, w.env.ExplainNotCurrent())
	}
	held = slices.DeleteFunc(held, func(o action.Command) bool { return o.State != ha.Started || w.round.IsRunning(o.SID) })
	if len(held) == 0 {
		return nil
	}
	w.reportGuests()
	var holds []queue.Hold
	if !w.env.EnsureGuestLists() {
		inDoubt := slices.DeleteFunc(slices.Clone(held), func(o action.Command) bool { return w.exclusive[o.SID] })
		holds = w.holdAll(inDoubt, w.env.ExplainNotListed())
		held = slices.DeleteFunc(held, func(o action.Command) bool { return !w.exclusive[o.SID] })
	}
	if len(held) == 0 {
		return holds
	}
	others, err := w.collectListings(nil)
	if err != nil {
		return append(holds, w.holdAll(held, ha.WaitStore.UntilEvent())...)
	}
	for _, o := range held {
		if wait := w.awaitHolder(o, others[o.SID]); wait.Holds() {
			holds = append(holds, queue.Hold{Command: o, Wait: wait})
		}
	}
	return holds
}

// holdAll holds orders for one reason. A start that is known to need the administrator keeps that reason,
// which will outlast the other.
func (w *Inventory) holdAll(held []action.Command, wait ha.Wait) []queue.Hold {
	holds := make([]queue.Hold, len(held))
	for i, o := range held {
		holds[i] = queue.Hold{Command: o, Wait: wait}
		if known := w.holders[o.SID]; known.Admin {
			holds[i].Wait = known
		}
	}
	return holds
}

// awaitHolder returns the wait of a start for another node that may have its guest, if there is one.
func (w *Inventory) awaitHolder(o action.Command, listings []action.Listing) ha.Wait {
	sid := o.SID
	if w.starts[sid].uid != o.UID {
		w.starts[sid] = pendingStart{o.UID, w.env.Monotonic()}
	}
	holder := action.Holder(listings, w.starts[sid].since)
	if holder == "" {
		delete(w.holders, sid)
		delete(w.logged, sid)
		return ha.Wait{}
	}
	wait := waitForHolder(holder, listings)
	w.holders[sid] = wait
	if _, hasProcess := w.origins[sid]; hasProcess { // the order is only a check
		delete(w.logged, sid)
	} else {
		w.reportHold(sid, wait)
	}
	return wait
}

// waitForHolder says how the wait for a node ends. The list of an offline node expires, but its report of
// a guest without a watchdog does not. An online node has to withdraw what it has said.
func waitForHolder(holder string, listings []action.Listing) ha.Wait {
	wait := ha.WaitNode.UntilEvent(holder)
	for _, l := range listings {
		switch {
		case l.Node != holder || l.Online:
		case l.Unprotected:
			return ha.WaitNode.UntilAdminActs(holder)
		case !l.Claimed && !l.Silent:
			wait = ha.WaitNode.Until(l.Seen+ha.LockLifetime+1, holder)
		}
	}
	return wait
}

func (w *Inventory) markLogged(sid ha.SID, text string) bool {
	last := w.logged[sid]
	w.logged[sid] = text
	return last != text
}

// forgetFinished drops what is remembered of starts and doubts that are over.
func (w *Inventory) forgetFinished() {
	services := w.round.Manager.ServiceStatus
	maps.DeleteFunc(w.holders, func(sid ha.SID, _ ha.Wait) bool {
		s := services[sid]
		return s == nil || s.State != ha.Started || s.Node != w.round.Node
	})
	maps.DeleteFunc(w.starts, func(sid ha.SID, _ pendingStart) bool { return services[sid] == nil })
	maps.DeleteFunc(w.logged, func(sid ha.SID, _ string) bool {
		_, doubted := w.conflicts[sid]
		return !doubted && !w.holders[sid].Holds()
	})
}

// reportHold logs once why a start is held back, and notifies the administrator if the wait does not end
// by itself.
func (w *Inventory) reportHold(sid ha.SID, wait ha.Wait) {
	holder := wait.What
	text := platform.Sprintf("service '%s' is not started while node '%s' says that its {guest} may be there", sid, holder)
	if wait.Admin {
		text = platform.Sprintf("service '%s' is not started: node '%s' is lost, and has reported that the {guest} runs there without a watchdog. "+
			"Bring the node back, or switch it off and run '%s'", sid, holder, ha.ConfirmCommand(holder))
	}
	if !w.markLogged(sid, text) {
		return
	}
	w.round.Logf(ha.LevelWarning, sid, "%s", text)
	if wait.Admin {
		w.env.AlertFencing(fmt.Sprintf("HA needs a person: %s may still run on lost node '%s'", sid, holder), text+".")
	}
}
