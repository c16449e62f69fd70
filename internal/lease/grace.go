package lease

import "pveha/internal/ha"

// Timer is a watchdog that can be updated while the daemon is blocked in a call.
type Timer interface {
	// UpdateAt replaces the scheduled update by one during the given second. If the process does not run in that
	// second, the update is dropped. Zero schedules none.
	UpdateAt(t ha.Instant)
}

// graceEnd returns the first second after the grace period of the last refresh.
func (l *Lease) graceEnd() ha.Instant { return l.refreshed.Add(min(l.cfg.Grace, l.timeouts.Grace)) }

// scheduleGrace schedules an update for the last second of the grace period. The daemon cannot be relied on to call
// [Lease.UpdateInGrace] in time, because a single write may hang for longer than that period.
func (l *Lease) scheduleGrace() {
	if last := l.graceEnd() - 1; last > l.env.Monotonic() {
		l.schedule(last)
	} else {
		l.CancelGrace()
	}
}

// CancelGrace cancels the scheduled update. It must be called when the master wants this node fenced, and before the
// lock is released.
func (l *Lease) CancelGrace() { l.schedule(0) }

func (l *Lease) schedule(t ha.Instant) {
	if timer, schedules := l.watchdog.(Timer); schedules {
		timer.UpdateAt(t)
	}
}
