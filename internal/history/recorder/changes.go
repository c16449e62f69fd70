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

// This file turns what a node reads of the cluster into events for the history. It is told
// the content of files, compares it with the last, and does no I/O. What is written again without a
// change gives no event.

// The files of the cluster file system that have a meaning here.
const (
	managerStatusFile = "ha/manager_status"
	commandsFile      = "ha/crm_commands"
)

// consecutive is the longest time between two statuses of a master that is well, in seconds.
const consecutive = 12

// ChangeRecorder remembers what it was told last. Only one goroutine may use it at a time.
type ChangeRecorder struct {
	sink   history.Sink
	view   *history.View
	behind bool // it has not seen the cluster, and no new status since

	status *ha.ManagerStatus
	lrms   map[string]lrm
	guests map[ha.SID]string
	queue  string
	files  map[string]configFile

	rules   history.Rules // as they were recorded last
	rulesAt ha.Epoch
}

// lrm is what is recorded of the status of an LRM.
type lrm struct {
	state ha.LRMState
	mode  ha.LRMMode
}

// NewChangeRecorder returns a witness that has seen nothing.
func NewChangeRecorder(sink history.Sink) *ChangeRecorder {
	return &ChangeRecorder{sink: sink, behind: true, lrms: map[string]lrm{}, files: map[string]configFile{}}
}

// View is told the members and the quorum. It reports whether they have changed.
func (w *ChangeRecorder) View(v history.View) (changed bool) {
	if old := w.view; old != nil && old.Files == v.Files && old.Quorate == v.Quorate && maps.Equal(old.Nodes, v.Nodes) {
		return false
	}
	w.view, w.behind = &v, w.behind || !v.Quorate
	w.sink(history.Event{Kind: history.KindView, View: &v})
	return true
}

// ObservationGap is how long a daemon must have stood still until it has a gap.
const ObservationGap = 25 * time.Second

// Paused is told that the daemon has not looked at the cluster since a time.
func (w *ChangeRecorder) Paused(since time.Time) {
	w.view, w.behind = nil, true
	w.sink(history.Event{Kind: history.KindLoss, Loss: &history.Loss{Kind: history.LossPaused, Since: history.At(since)}})
}

// Behind reports whether the witness needs the next status, even if that only has another time.
func (w *ChangeRecorder) Behind() bool { return w.behind }

// Status is told the manager status, which must not change afterwards. It reports whether it has
// found a change.
//
// A node that boots or comes back reads its own old status until pmxcfs has caught up. Anything may have
// happened between that and the next one, so then only the places of the services are recorded.
func (w *ChangeRecorder) Status(status *ha.ManagerStatus) (changed bool) {
	var events []history.Event
	var age ha.Epoch
	if w.status != nil {
		age = status.Timestamp - w.status.Timestamp
	}
	if w.status == nil || w.behind && (age < 0 || age > consecutive) {
		events = []history.Event{history.PlacesEvent(status)}
	} else {
		events = history.Changes(w.status, status)
	}
	w.status, w.behind = status, w.behind && (age == 0 || w.view == nil || !w.view.Quorate)
	for _, e := range events {
		if e.ServiceChange != nil && e.ServiceChange.To.Moving() && status.Proofs == nil {
			w.addRules(&e)
		}
		w.sink(e)
	}
	if len(events) > 0 {
		w.text(managerStatusFile, history.StatusText(status))
	}
	return len(events) > 0
}

// LRM is told the status file of an LRM. It is large and changes all the time, so it is parsed only if it
// lacks the last state or mode.
func (w *ChangeRecorder) LRM(node string, raw []byte) {
	last, known := w.lrms[node]
	if known && bytes.Contains(raw, []byte(`"state":"`+last.state+`"`)) && bytes.Contains(raw, []byte(`"mode":"`+last.mode+`"`)) {
		return
	}
	name := "nodes/" + node + "/lrm_status"
	status, err := ha.ParseLRMStatus(name, raw)
	if err != nil || status.Mode == "" {
		return // it is missing or damaged, which the master logs
	}
	now := lrm{status.State, status.Mode}
	if known && last == now {
		return
	}
	w.lrms[node] = now
	if known && last.mode != now.mode {
		w.sink(history.Event{Kind: history.KindMode, Node: node, Mode: now.mode, Late: w.behind})
	}
	w.text(name, string((&ha.LRMStatus{State: now.state, Mode: now.mode}).Encode()))
}

// Guests is told which node has the configuration of each guest, by its VMID.
func (w *ChangeRecorder) Guests(nodeOf func(vmid string) string) {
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

// commands records the lines that were added to the queue.
func (w *ChangeRecorder) commands(queue string) {
	added := strings.TrimPrefix(queue, w.queue)
	w.queue = queue
	for _, line := range ha.CommandLines(added) {
		e := history.CommandEvent(line)
		e.Late = w.behind
		w.sink(e)
	}
}

func (w *ChangeRecorder) text(name, text string) {
	w.sink(history.Event{Kind: history.KindFile, File: &history.File{Name: name, Text: text}})
}
