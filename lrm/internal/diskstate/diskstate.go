// Package diskstate judges from QEMU's request counters whether the disks of a VM on one storage work. It does no I/O.
//
// QEMU's statistics count only requests that have ended, so there an idle disk and a hung one look the same. A disk is
// suspect only while there is evidence against it: a request of the guest stays in its queue, a test read stays
// unanswered, or requests keep ending with errors. It has failed if that lasts for [FaultTime], and the guest completes no
// request of its own on any of the disks meanwhile. Nothing is known of an idle disk that is not tested.
package diskstate

import (
	"maps"
	"slices"
	"time"
)

const (
	// FaultTime is how long a disk must have been suspect before that is a fault.
	FaultTime = 10 * time.Second
	// successLifetime is for how long a completed request shows that its disk works.
	successLifetime = time.Minute
)

// Access says what may be done to find out whether the disks of a guest work.
type Access int

const (
	// ObserveOnly allows only questions about QEMU's state and counters.
	ObserveOnly Access = iota
	// MayTest also allows test reads and a trial flush. The administrator grants it with the option move-after.
	MayTest
)

// Counters are what QEMU shows of one disk.
type Counters struct {
	// Completed and Failed are the numbers of reads and writes that have ended.
	Completed, Failed uint64
	// Queue is zero if it is not known.
	Queue Queue
	// Cached means that a request may complete without reaching the storage.
	Cached bool
}

// Queue counts the guest's requests of all kinds, including flushes and discards.
type Queue struct {
	Pending  uint64 // how many QEMU is working on
	Returned uint64 // changes whenever one ends
}

// isStalledSince reports whether a request has been pending since an earlier observation, and none has ended.
func (q Queue) isStalledSince(earlier Queue) bool {
	alwaysPending := earlier.Pending > 0 && q.Pending > 0
	return alwaysPending && q.Returned == earlier.Returned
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
	idle        bool      // no request has completed between the last two observations
	completedAt time.Time // of the last request; zero if none has completed during the observations
	failedAt    time.Time // of the last error; zero if a request has completed since
	suspectFrom time.Time // zero while there is no evidence against it
}

// within reports whether an event, which may not have happened, is more recent than a limit.
func within(limit time.Duration, event, now time.Time) bool {
	return !event.IsZero() && now.Sub(event) < limit
}

// NeedsQueue reports whether the next observation of a disk must include its queue. That is not the case if it has
// completed a request since the last one.
func (s *Disks) NeedsQueue(name string, current Counters) bool {
	d := s.byName[name]
	return d == nil || current.Completed == d.Completed
}

// Observe takes the current counters of all disks, by name.
func (s *Disks) Observe(now time.Time, counters map[string]Counters) {
	next := map[string]*disk{}
	for name, current := range counters {
		d := s.byName[name]
		if d == nil || current.Completed < d.Completed || current.Failed < d.Failed { // it was plugged in
			d = &disk{Counters: Counters{Completed: current.Completed, Failed: current.Failed}}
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
	if completed > 0 {
		byGuest = completed > 1 || !d.testPending
		*d = disk{Counters: current, completedAt: now}
		return byGuest
	}
	stalled := current.Queue.isStalledSince(d.Queue)
	d.Counters = current
	d.idle = true
	if failed > 0 {
		d.testPending = false
		d.failedAt = now
	}
	hangs := stalled || d.testPending
	if hangs || within(FaultTime, d.failedAt, now) {
		d.suspect(now)
	} else {
		d.suspectFrom = time.Time{}
	}
	return false
}

func (d *disk) suspect(now time.Time) {
	if d.suspectFrom.IsZero() {
		d.suspectFrom = now
	}
}

// Untested returns the disks on which a test read would show something now, sorted. There is at most one such read for each disk.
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
	d.suspect(now)
}

// Finding returns the state as of the last observation. It does not change while there are no observations, because a
// QEMU that does not answer shows neither a fault nor its end.
func (s *Disks) Finding() (f Finding) {
	for _, name := range slices.Sorted(maps.Keys(s.byName)) {
		d := s.byName[name]
		if d.suspectFrom.IsZero() || s.observedAt.Sub(d.suspectFrom) < FaultTime {
			reachedStorage := !d.Cached && within(successLifetime, d.completedAt, s.observedAt)
			f.Works = f.Works || reachedStorage
			continue
		}
		since := d.suspectFrom
		if s.guestActiveAt.After(since) {
			since = s.guestActiveAt
		}
		if s.observedAt.Sub(since) < FaultTime {
			return Finding{} // this disk hangs while the guest works with another
		}
		return Finding{Fault: Describe(name, !d.failedAt.IsZero()), Since: since}
	}
	return f
}

// GuestIsActive reports whether the guest itself has completed a request within [FaultTime] before the last observation.
func (s *Disks) GuestIsActive() bool {
	return within(FaultTime, s.guestActiveAt, s.observedAt)
}

// Progressed reports whether the guest has completed a request, or every disk has completed its test.
func (s *Disks) Progressed() bool {
	for _, d := range s.byName {
		if d.completedAt.IsZero() {
			return !s.guestActiveAt.IsZero()
		}
	}
	return len(s.byName) > 0
}

// Suspect reports whether the last observation had evidence against a disk, however recent.
func (s *Disks) Suspect() bool {
	for _, d := range s.byName {
		if !d.suspectFrom.IsZero() {
			return true
		}
	}
	return false
}

// Describe returns the text of a fault.
func Describe(disk string, failing bool) string {
	if failing {
		return "requests to its disk " + disk + " fail"
	}
	return "requests to its disk " + disk + " hang"
}
