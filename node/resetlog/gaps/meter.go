// Package gaps measures how close a daemon has come to a reset: the time between the refreshes of its lock, and
// between the updates of its watchdog. It does no I/O, and no decision of a daemon depends on it.
package gaps

import (
	"time"

	"pveha/internal/ha"
	"pveha/watchdogmux/wdclient"
)

// Seconds is a duration in a stored record.
type Seconds float64

func secondsOf(d time.Duration) Seconds { return Seconds(d.Milliseconds()) / 1000 }

// Duration converts the seconds.
func (s Seconds) Duration() time.Duration { return time.Duration(float64(s) * float64(time.Second)) }

// Sample has the longest gaps of some period. It is stored data: keys may only be added.
type Sample struct {
	// Watched is for how long the daemon had both its lock and its watchdog.
	Watched Seconds `json:"watched"`
	Refresh Seconds `json:"refresh"` // between two successful refreshes of the lock
	Update  Seconds `json:"update"`  // between two updates of the watchdog
	// MinStall and MaxStall are the bounds of the longest time in which a daemon without a grace period could not
	// have updated its watchdog. They differ because a stall is not noticed before the next refresh is due.
	MinStall Seconds `json:"min_stall"`
	MaxStall Seconds `json:"max_stall"`
}

// Add extends the sample by another period.
func (s *Sample) Add(other Sample) {
	s.Watched += other.Watched
	s.Refresh = max(s.Refresh, other.Refresh)
	s.Update = max(s.Update, other.Update)
	s.MinStall = max(s.MinStall, other.MinStall)
	s.MaxStall = max(s.MaxStall, other.MaxStall)
}

// IsOrdinary reports whether even the shortest timeouts are enough for the sample.
func (s *Sample) IsOrdinary() bool { return ha.FastTimeouts.Outlasts(s.MaxStall.Duration()) }

// IsNearMiss reports whether a gap has reached half of the client timeout.
func (s *Sample) IsNearMiss(timeout ha.Seconds) bool {
	return max(s.Refresh, s.Update) >= Seconds(timeout)/2
}

// Meter follows the lock and the watchdog of one daemon. All times are those of a monotonic clock, and timeout is
// the client timeout in use. The zero value has neither a lock nor a watchdog.
type Meter struct {
	open      bool // the watchdog
	holds     bool // the daemon has had the lock, and has not given it up
	failed    bool // an attempt has failed since the last refresh
	updated   time.Duration
	refreshed time.Duration
	quick     time.Duration // the last refresh after which the fast profile would have updated the watchdog

	sample   Sample
	complete bool // the sample has a refresh, and waits only for the update that follows
}

// Open begins the measurement with a new watchdog.
func (m *Meter) Open(now time.Duration) {
	*m = Meter{open: true, holds: m.holds, updated: now, refreshed: now, quick: now}
}

// Inherit begins the measurement with the watchdog of a predecessor, which updated it last at the given time.
func (m *Meter) Inherit(updated time.Duration) {
	m.holds = true
	m.Open(updated)
}

// Refresh takes an attempt to refresh the lock.
func (m *Meter) Refresh(began, now time.Duration, got bool, timeout ha.Seconds) {
	if !m.open || !m.holds {
		m.holds = got
		m.complete = got
		m.refreshed, m.quick = now, now
		return
	}
	if !got {
		m.failed = true
		return
	}
	// The stall began when the refresh was due, at the latest. After a failure, it may have ended long before the
	// next attempt.
	unseen := Seconds(ha.Timeouts{Client: timeout}.Period())
	if m.failed {
		unseen += Seconds(ha.DefaultTimeouts.Period())
	}
	m.sample.Add(Sample{MinStall: secondsOf(now - m.refreshed - unseen.Duration())})
	m.endRefreshGap(now)
	// The lease counts whole seconds, so it may find a refresh up to a second slower than it was.
	if secondsOf(now-began) <= Seconds(ha.FastTimeouts.FeedLimit()-1) {
		m.quick = now
	}
}

// Release ends the measurement of a lock that the daemon gives up.
func (m *Meter) Release(now time.Duration) {
	if m.open && m.holds {
		m.endRefreshGap(now)
	}
	m.holds = false
}

func (m *Meter) endRefreshGap(now time.Duration) {
	gap := secondsOf(now - m.refreshed)
	m.sample.Add(Sample{Watched: gap, Refresh: gap, MaxStall: secondsOf(now - m.quick)})
	m.refreshed = now
	m.failed = false
	m.complete = true
}

// Update takes an update of the watchdog. It returns no sample during the grace period, so that the two gaps of one
// stall are in the same sample. isThrottled means that the client observes [wdclient.MinInterval].
func (m *Meter) Update(now time.Duration, isThrottled bool) (sample Sample, complete bool) {
	if !m.open {
		return Sample{}, false
	}
	isSent := now-m.updated >= wdclient.MinInterval || !isThrottled
	if isSent {
		m.sample.Add(Sample{Update: secondsOf(now - m.updated)})
		m.updated = now
	}
	if m.holds && !m.complete {
		return Sample{}, false
	}
	sample = m.sample
	m.sample = Sample{}
	m.complete = false
	return sample, true
}

// Close ends the measurement when the watchdog is closed, and returns the last sample.
func (m *Meter) Close(now time.Duration) Sample {
	if !m.open {
		return Sample{}
	}
	m.Release(now)
	sample := m.sample
	sample.Add(Sample{Update: secondsOf(now - m.updated)})
	*m = Meter{}
	return sample
}
