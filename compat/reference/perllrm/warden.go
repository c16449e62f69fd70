package perllrm

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm/stray"
)

// warden acts on the census by the rule of package stray. It holds back what could make a guest run
// twice, and deals with guests that run without their configuration.
type warden struct {
	*census
	record history.Sink

	asked   map[ha.SID]bool   // strays that were published before the last roll call
	wanted  map[ha.SID]wish   // starts for which the lists were read
	told    map[ha.SID]string // what the log has about a stray, or about a start that is held back
	holders map[ha.SID]string // the nodes because of which starts are held back
	waiting ha.Epoch          // since when this node waits for a person; 0: it does not
	alerted bool              // of that wait
}

// wish is the order of a start, and when the lists were first read for it.
type wish struct {
	uid   string
	since ha.Epoch
}

// alertDelay is after how many seconds people are notified that this node waits for others. Those of a
// cluster that boots have come by then.
const alertDelay = 90

func newWarden(env Env, record history.Sink) *warden {
	return &warden{census: newCensus(env), record: record, asked: map[ha.SID]bool{}, wanted: map[ha.SID]wish{}, told: map[ha.SID]string{}, holders: map[ha.SID]string{}}
}

// holds returns which of the orders must wait. On old files no order is carried out, except for the
// check of a guest that runs here.
func (w *warden) holds(status *ha.ManagerStatus, jobs []*job) (held []*job) {
	jobs = slices.DeleteFunc(jobs, func(j *job) bool {
		if j.order.State != ha.Started {
			return j.order.UID == ""
		}
		return w.isCheck(j.order) && j.order.Migration.From == "" // else it may be resumed
	})
	if len(jobs) == 0 || !w.env.Current() {
		return jobs
	}
	jobs = slices.DeleteFunc(jobs, func(j *job) bool { return j.order.State != ha.Started || w.isCheck(j.order) })
	if len(jobs) == 0 || !w.env.Listed() {
		return jobs
	}
	others, err := w.others(status)
	if err != nil {
		return jobs
	}
	return slices.DeleteFunc(jobs, func(j *job) bool {
		sid := j.order.SID
		if w.wanted[sid].uid != j.order.UID {
			w.wanted[sid] = wish{j.order.UID, w.env.Monotonic()}
		}
		holder := stray.Holder(others[sid], w.wanted[sid].since)
		if w.holders[sid] = holder; holder == "" {
			delete(w.holders, sid)
		}
		if holder == "" || w.guests[sid].Role != ha.RoleStarting { // else it has a process, and the order is a check
			delete(w.told, sid)
		} else if text := fmt.Sprintf("service '%s' is not started while node '%s' says that its guest may be there", sid, holder); w.news(sid, text) {
			w.env.Log(ha.Entry{Level: ha.LevelWarning, SID: sid, Text: text})
		}
		return holder == ""
	})
}

func (w *warden) isCheck(o Order) bool {
	alive, known := w.env.GuestAlive(o.SID)
	return alive && known
}

func (w *warden) news(sid ha.SID, text string) bool {
	last := w.told[sid]
	w.told[sid] = text
	return last != text
}

// settle deals with the strays. It is called when they have been published, and again takes a new census.
//
// Nothing is done before all nodes have answered a later roll call. Then this node has all that was
// written before, and no other begins to start the guest.
func (w *warden) settle(status *ha.ManagerStatus, again func()) {
	w.endLeftovers()
	maps.DeleteFunc(w.holders, func(sid ha.SID, _ string) bool {
		s := status.ServiceStatus[sid]
		return s == nil || s.State != ha.Started || s.Node != w.env.NodeName()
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
	again()
	others, err := w.others(status)
	for _, sid := range w.strays() {
		if err == nil && w.asked[sid] {
			w.carryOut(sid, stray.Guest{Here: w.env.NodeName(), Owner: w.owners[sid], Migrated: w.migrated[sid]}, others[sid])
		}
	}
}

// endLeftovers ends the QEMUs that a migration has left here. They would fail the next one, and one that
// has the whole guest locks its disks.
func (w *warden) endLeftovers() {
	if len(w.leftovers) == 0 || !w.env.Current() {
		return
	}
	for _, sid := range w.leftovers {
		text := fmt.Sprintf(leftoverText, sid, w.guests[sid].State)
		if err := w.env.Kill(sid); err != nil {
			text += fmt.Sprintf(" has failed - %v", err)
		}
		w.env.Log(ha.Entry{Level: ha.LevelWarning, SID: sid, Text: text})
	}
	w.leftovers = nil
}

func (w *warden) carryOut(sid ha.SID, g stray.Guest, others []stray.Listing) {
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
		text = fmt.Sprintf("It runs on node '%s' too. Check its disks: both copies may have written to them.", other)
		err = w.env.Kill(sid)
	}
	if err != nil {
		subject += fmt.Sprintf(" has failed - %v", err)
	}
	if w.news(sid, subject) {
		w.env.Log(ha.Entry{Level: ha.LevelErr, SID: sid, Text: subject})
		w.record.Remark(sid, history.Remark{Subject: history.SubjectPlacement, Text: subject})
		w.env.Alert(subject, subject+".\n"+text)
	}
}

// alertOfWait notifies people once if this node has waited for long for one of them.
func (w *warden) alertOfWait(a ha.Answer) {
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
		node := w.env.NodeName()
		w.env.CallForHelp(fmt.Sprintf("HA needs a person: node '%s' starts no guest while '%s' is away", node, a.Awaits[0]),
			fmt.Sprintf("On node '%s' %s.", node, a.Wait()))
	}
}
