package lease

import "pveha/internal/ha"

// Timer is a watchdog that can be updated while the daemon is blocked in a call.
type Timer interface {
	// UpdateAt replaces the scheduled update by one during the given second. If the process does not run in that
	// second, the update is dropped. Zero schedules none.
	UpdateAt(t ha.Instant)
}

// graceEnd returns the first second after the grace period of the last refresh.
func (l *Lease) graceEnd() ha.Instant {
	if l.graceSuspended {
		return l.refreshed
	}
	return l.refreshed.Add(min(l.cfg.Grace, l.timeouts.Grace))
}

// SuspendGrace turns the grace period off or on again, beginning with that of the last refresh. The published timeouts
// do not change, because they are an upper bound, and a master does not expect a grace period to grow.
func (l *Lease) SuspendGrace(suspend bool) {
	if suspend != l.graceSuspended {
		l.graceSuspended = suspend
		l.scheduleGrace()
		l.cfg.Fed()
	}
}

// GraceSuspended reports whether [Lease.SuspendGrace] has turned the grace period off.
func (l *Lease) GraceSuspended() bool { return l.graceSuspended }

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
