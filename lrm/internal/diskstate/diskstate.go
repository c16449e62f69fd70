// Package diskstate judges from QEMU's request counters whether the disks of a VM on one storage work. It does no I/O.
//
// QEMU counts only requests that have ended, so an idle disk and a hung one look the same. The caller therefore sends
// a test read through each disk that shows no activity. A disk has failed only if that read stays unanswered or
// requests end with errors, and the guest completes no request of its own on any of the disks meanwhile.
package diskstate

import (
	"maps"
	"slices"
	"time"
)

// FaultTime is how long a disk must have completed nothing before that is a fault.
const FaultTime = 10 * time.Second

// Counters are the numbers of reads and writes of a disk that have ended.
type Counters struct {
	Completed, Failed uint64
	// Cached means that a request may complete without reaching the storage.
	Cached bool
}

// Finding is what is known of the disks. The zero value means that nothing is.
type Finding struct {
	Works bool
	Fault string    // a clause such as "requests to its disk scsi0 hang"
	Since time.Time // of the fault
}

// Disks is the state of the disks of one run of a VM. The zero value has seen nothing yet.
type Disks struct {
	byName        map[string]*disk
	guestActiveAt time.Time // when the guest itself last completed a request
	observedAt    time.Time
}

type disk struct {
	Counters
	testPending bool
	idle        bool      // no request has ended between the last two observations
	answered    bool      // a request has completed during the observations
	failing     bool      // a request has failed since the last one completed
	troubleFrom time.Time // the first test or error since the last request completed; zero if there is none
}

// Observe takes the current counters of all disks, by name.
func (s *Disks) Observe(now time.Time, counters map[string]Counters) {
	next := map[string]*disk{}
	for name, current := range counters {
		d := s.byName[name]
		if d == nil || current.Completed < d.Completed || current.Failed < d.Failed { // it was plugged in
			d = &disk{Counters: current}
		}
		if byGuest := d.update(now, current); byGuest {
			s.guestActiveAt = now
		}
		next[name] = d
	}
	s.byName = next
	s.observedAt = now
}

// update reports whether more requests have completed than the test accounts for.
func (d *disk) update(now time.Time, current Counters) (byGuest bool) {
	completed, failed := current.Completed-d.Completed, current.Failed-d.Failed
	d.Counters = current
	d.idle = completed == 0
	switch {
	case completed > 0:
		byGuest = completed > 1 || !d.testPending
		*d = disk{Counters: current, answered: true}
	case failed > 0:
		d.testPending = false
		d.failing = true
		d.beginTrouble(now)
	}
	return byGuest
}

func (d *disk) beginTrouble(now time.Time) {
	if d.troubleFrom.IsZero() {
		d.troubleFrom = now
	}
}

// Untested returns the disks that need a test read now, sorted. There is at most one such read for each disk.
func (s *Disks) Untested() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(s.byName)) {
		if d := s.byName[name]; d.idle && !d.testPending {
			names = append(names, name)
		}
	}
	return names
}

// Tested records that QEMU has accepted a test read for one of the disks.
func (s *Disks) Tested(now time.Time, name string) {
	d := s.byName[name]
	d.testPending = true
	d.beginTrouble(now)
}

// Finding returns the state as of the last observation. It does not change while there are no observations, because a
// QEMU that does not answer shows neither a fault nor its end.
func (s *Disks) Finding() (f Finding) {
	for _, name := range slices.Sorted(maps.Keys(s.byName)) {
		d := s.byName[name]
		if d.troubleFrom.IsZero() || s.observedAt.Sub(d.troubleFrom) < FaultTime {
			f.Works = f.Works || d.answered && !d.Cached
			continue
		}
		since := d.troubleFrom
		if s.guestActiveAt.After(since) {
			since = s.guestActiveAt
		}
		if s.observedAt.Sub(since) < FaultTime {
			return Finding{} // this disk hangs while the guest works with another
		}
		return Finding{Fault: Describe(name, d.failing), Since: since}
	}
	return f
}

// GuestIsActive reports whether the guest itself has completed a request within [FaultTime] before the last observation.
func (s *Disks) GuestIsActive() bool {
	return !s.guestActiveAt.IsZero() && s.observedAt.Sub(s.guestActiveAt) < FaultTime
}

// Progressed reports whether the guest has completed a request, or every disk has completed its test.
func (s *Disks) Progressed() bool {
	for _, d := range s.byName {
		if !d.answered {
			return !s.guestActiveAt.IsZero()
		}
	}
	return len(s.byName) > 0
}

// Describe returns the text of a fault.
func Describe(disk string, failing bool) string {
	if failing {
		return "requests to its disk " + disk + " fail"
	}
	return "requests to its disk " + disk + " hang"
}
