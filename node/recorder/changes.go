package recorder

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// This file turns the cluster files into history events by comparing each version with the previous one. It does no
// I/O. A file that is rewritten without a change produces no event.

// The files of the cluster file system that have a meaning here.
const (
	managerStatusFile = "ha/manager_status"
	commandsFile      = "ha/crm_commands"
)

// consecutive is the maximum number of seconds between two statuses of a healthy master.
const consecutive = 12

// ChangeRecorder records the changes between successive observations of the cluster. It is not safe for concurrent
// use.
type ChangeRecorder struct {
	sink   history.Sink
	view   *history.View
	behind bool // it may have missed changes, and has not seen a new status since
	// unconfirmed means that it has not seen a master continue the status since then, which may therefore come from
	// another stale replica.
	unconfirmed bool

	status *ha.ManagerStatus
	lrms   map[string]lrm
	guests map[ha.SID]string
	queue  string
	files  map[string]configFile
	held   []history.Event // see recordConfig

	rules   history.Rules // as they were recorded last
	rulesAt ha.Epoch
}

// lrm is what is recorded of the status of an LRM.
type lrm struct {
	state ha.LRMState
	mode  ha.LRMMode
}

// NewChangeRecorder returns a recorder that has observed nothing yet.
func NewChangeRecorder(sink history.Sink) *ChangeRecorder {
	return &ChangeRecorder{sink: sink, behind: true, lrms: map[string]lrm{}, files: map[string]configFile{}}
}

// ObserveView records the membership and the quorum if they have changed, and reports whether they have.
func (w *ChangeRecorder) ObserveView(v history.View) (changed bool) {
	if old := w.view; old != nil && old.Files == v.Files && old.Quorate == v.Quorate && maps.Equal(old.Nodes, v.Nodes) {
		return false
	}
	w.view = &v
	w.behind = w.behind || !v.Quorate
	w.sink(history.Event{Kind: history.KindView, View: &v})
	return true
}

// ObservationGap is how long a daemon must have stalled for the history to show a gap.
const ObservationGap = 25 * time.Second

// RecordPause records that the daemon has not observed the cluster since the given time.
func (w *ChangeRecorder) RecordPause(since time.Time) {
	w.view, w.behind = nil, true
	w.sink(history.Event{Kind: history.KindLoss, Loss: &history.Loss{Kind: history.LossPaused, Since: history.At(since)}})
}

// Behind reports whether the recorder may have missed changes, and has not seen a new status since.
func (w *ChangeRecorder) Behind() bool { return w.behind }

// NeedsEveryStatus reports whether the recorder needs the next manager status even if only its timestamp has changed.
func (w *ChangeRecorder) NeedsEveryStatus() bool { return w.behind || w.unconfirmed }

// ObserveStatus records the changes in a manager status, and reports whether there were any. It retains the status, which
// the caller must not modify.
//
// A node that boots or rejoins reads its own stale status until pmxcfs has synchronized. Anything may have happened
// between that status and the next, so in that case only the locations of the services are recorded. If it joins a
// node whose replica is stale too, that happens a second time.
func (w *ChangeRecorder) ObserveStatus(status *ha.ManagerStatus) (changed bool) {
	w.releaseHeld(status)
	var events []history.Event
	var age ha.Seconds
	mayBeStale := w.behind
	if w.status != nil {
		age = status.Timestamp.Sub(w.status.Timestamp)
		mayBeStale = w.behind || w.unconfirmed && status.MasterNode == w.status.MasterNode
	}
	if w.status == nil || mayBeStale && (age < 0 || age > consecutive) {
		events = []history.Event{history.PlacesEvent(status)}
	} else {
		events = history.Changes(w.status, status)
	}
	w.status = status
	w.unconfirmed = w.behind || w.unconfirmed && (age <= 0 || age > consecutive)
	w.behind = w.behind && (age == 0 || w.view == nil || !w.view.Quorate)
	for _, e := range events {
		if e.ServiceChange != nil && e.ServiceChange.To.Moving() && !status.TracksProtection() {
			w.addRules(&e)
		}
		w.sink(e)
	}
	if len(events) > 0 {
		w.recordText(managerStatusFile, history.StatusText(status))
	}
	return len(events) > 0
}

// ObserveLRM records the state and the mode from the status file of an LRM. The file is large and changes often, so it is
// parsed only if a text search does not find the previous values.
func (w *ChangeRecorder) ObserveLRM(node string, raw []byte) {
	last, known := w.lrms[node]
	if known && bytes.Contains(raw, []byte(`"state":"`+last.state+`"`)) && bytes.Contains(raw, []byte(`"mode":"`+last.mode+`"`)) {
		return
	}
	name := "nodes/" + node + "/lrm_status"
	status, err := ha.ParseLRMStatus(name, raw)
	if err != nil || status.Mode == "" {
		return // it is missing or corrupt, which the master logs
	}
	now := lrm{status.State, status.Mode}
	if known && last == now {
		return
	}
	w.lrms[node] = now
	if known && last.mode != now.mode {
		w.sink(history.Event{Kind: history.KindMode, Node: node, Mode: now.mode, Late: w.behind})
	}
	w.recordText(name, string((&ha.LRMStatus{State: now.state, Mode: now.mode}).Encode()))
}

// ObserveGuests records the guests whose configuration has moved. nodeOf returns the current node for a VMID.
func (w *ChangeRecorder) ObserveGuests(nodeOf func(vmid string) string) {
	if w.status == nil {
		return
	}
	places := make(map[ha.SID]string, len(w.status.ServiceStatus))
	var moved []ha.SID
	for sid := range w.status.ServiceStatus {
		node := nodeOf(sid.Name())
		places[sid] = node
		if last := w.guests[sid]; last != node && last != "" && node != "" {
			moved = append(moved, sid)
		}
	}
	w.guests = places
	slices.Sort(moved)
	for _, sid := range moved {
		w.sink(history.Event{Kind: history.KindGuest, SID: sid, Node: places[sid], Late: w.behind})
	}
}

// recordCommands records the lines that were added to the queue.
func (w *ChangeRecorder) recordCommands(queue string) {
	added := strings.TrimPrefix(queue, w.queue)
	w.queue = queue
	for _, line := range ha.CommandLines(added) {
		e := history.CommandEvent(line)
		e.Late = w.behind
		w.sink(e)
	}
}

func (w *ChangeRecorder) recordText(name, text string) {
	w.sink(history.Event{Kind: history.KindFile, File: &history.File{Name: name, Text: text}})
}
