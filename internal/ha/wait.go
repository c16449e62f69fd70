package ha

import (
	"fmt"
	"strings"
)

// Wait is why a start, a move or a recovery is delayed. Code that delays one returns a Wait instead of a
// truth value, and the zero Wait means that nothing is delayed.
//
// A Wait is made by a method of its kind, and these differ in how it ends: [WaitKind.Until] or [WaitKind.UntilEpoch],
// [WaitKind.UntilEvent] and [WaitKind.UntilAdminActs]. The kind also determines the remedy.
//
// In a file, the times are by the wall clock of the writer. The parts of a daemon give deadlines by the
// monotonic clock, and a [WaitTracker] converts them. The fields are sorted by their keys.
type Wait struct {
	Admin    bool     `json:"admin,omitempty"`    // it is not expected to end without the administrator
	Deadline Epoch    `json:"deadline,omitempty"` // 0: there is none
	For      WaitKind `json:"for"`
	Since    Epoch    `json:"since"`          // set when the wait is published
	What     string   `json:"what,omitempty"` // the lock, the guest, or the nodes separated by commas

	Due Instant `json:"-"` // the deadline by the monotonic clock, until the wait is published
}

// Until returns a wait that is expected to end by itself at the deadline, or before.
func (k WaitKind) Until(deadline Instant, what ...string) Wait {
	return Wait{For: k, What: strings.Join(what, ","), Due: deadline}
}

// UntilEpoch is [WaitKind.Until] for a deadline by the wall clock.
func (k WaitKind) UntilEpoch(deadline Epoch, what ...string) Wait {
	return Wait{For: k, What: strings.Join(what, ","), Deadline: deadline}
}

// UntilEvent returns a wait without a deadline. It ends with an event that normally needs no help, such
// as the end of a task.
func (k WaitKind) UntilEvent(what ...string) Wait {
	return Wait{For: k, What: strings.Join(what, ",")}
}

// UntilAdminActs returns a wait that lasts until the administrator applies the remedy.
func (k WaitKind) UntilAdminActs(what ...string) Wait {
	return Wait{For: k, What: strings.Join(what, ","), Admin: true}
}

// Holds reports whether anything is delayed.
func (w Wait) Holds() bool { return w.For != "" }

// Published returns the wait with its deadline by the wall clock. wall and now are the current time by both clocks.
func (w Wait) Published(wall Epoch, now Instant) Wait {
	if w.Due != 0 {
		w.Deadline, w.Due = wall.Add(w.Due.Sub(now)), 0
	}
	return w
}

// Names returns the parts of What.
func (w Wait) Names() []string {
	return strings.FieldsFunc(w.What, func(r rune) bool { return r == ',' })
}

// Ending says how the wait ends. now is by the clock of the deadline.
func (w Wait) Ending(now Epoch) string {
	switch {
	case w.Admin:
		return "needs the administrator"
	case w.Deadline == 0:
		return "no deadline"
	case w.Deadline < now:
		return fmt.Sprintf("%d s overdue", now.Sub(w.Deadline))
	}
	return fmt.Sprintf("up to %d s more", w.Deadline.Sub(now))
}

// LongWait is the number of seconds after which the administrator is notified of a guest that is down.
const LongWait = 300

// WaitOf returns why the guest of a started service is down, by the status of the LRM of its node, which
// may be nil.
func (l *LRMStatus) WaitOf(sid SID, s *ServiceStatus) (w Wait, waits bool) {
	if l != nil && s != nil && s.State == Started {
		w, waits = l.Waits[sid]
	}
	return w, waits
}

// WaitOf returns why the master delays a service, if it has published that.
func (m *ManagerStatus) WaitOf(sid SID) Wait {
	if !m.TracksProtection() {
		return Wait{}
	}
	return m.Proofs.Waits[sid]
}

// WithWaits returns the status with other waits. It shares everything else with m.
func (m *ManagerStatus) WithWaits(waits map[SID]Wait) *ManagerStatus {
	if !m.TracksProtection() {
		return m
	}
	status, records := *m, *m.Proofs
	records.Waits = waits
	status.Proofs = &records
	return &status
}
