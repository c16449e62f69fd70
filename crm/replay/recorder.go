// Package replay records the rounds in which a master has made a decision, and runs them through
// package decide again.
//
// A round is stored as an event of kind round, preceded by events for those of its input files that
// have changed. It can therefore be replayed by itself, and takes only the space of the changes.
// What the master learned from clocks, locks and devices is stored as an input: a replay checks the
// decisions that follow from a fencing, not the fencing itself.
package replay

import (
	"pveha/crm"
	"pveha/crm/decide"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// Recorder records the changes of each status that a master writes, and its rounds.
type Recorder struct {
	sink    history.Sink
	before  *ha.ManagerStatus // when the round began
	written *ha.ManagerStatus
	changed bool // in this round
	ahead   bool // the last round failed, so the master's state may be newer than before
	reasons reasons
}

var _ crm.Observer = (*Recorder)(nil)

// NewRecorder returns a recorder that hands its events to a sink.
func NewRecorder(sink history.Sink) *Recorder { return &Recorder{sink: sink} }

// TookOver implements [crm.Observer].
func (t *Recorder) TookOver(status *ha.ManagerStatus) {
	status = status.Clone()
	*t = Recorder{sink: t.sink, before: status, written: status}
}

// Reported implements [crm.Observer].
func (t *Recorder) Reported(effect decide.Effect) { t.reasons.follow(effect) }

// Wrote implements [crm.Observer].
func (t *Recorder) Wrote(status *ha.ManagerStatus) {
	for _, e := range history.Changes(t.written, status) {
		if e.ServiceChange != nil {
			t.reasons.complete(e.SID, e.ServiceChange)
		}
		t.sink(e)
		t.changed = true
	}
	t.written = status.Clone()
}

// RoundEnded implements [crm.Observer].
func (t *Recorder) RoundEnded(trace *decide.Trace, err error) {
	whole := err == nil && trace != nil
	switch {
	case !t.changed:
	case !whole:
		t.sink(roundEvent(round{Unplayable: "it ended with an error"}))
	case t.ahead:
		t.sink(roundEvent(round{Unplayable: "the round before it ended with an error"}))
	default:
		for _, e := range Store(t.before, t.written, trace) {
			t.sink(e)
		}
	}
	t.before, t.changed, t.ahead = t.written, false, !whole
}
