package lease

import "pveha/internal/ha"

// Inheritor is an [Env] in which a watchdog can outlive the process that has opened it.
type Inheritor interface {
	// InheritWatchdog takes over the open watchdog of a predecessor that has died, without updating it. It returns
	// nil if there is none. The timeouts are zero if the predecessor had not negotiated any.
	InheritWatchdog() (ha.Watchdog, ha.Timeouts)
}

// Abandoner is a watchdog that waits for a successor when its process ends, unless it was abandoned.
type Abandoner interface {
	Abandon()
}

// Inherit takes over the watchdog of a predecessor that has died, and reports whether there was one. A daemon calls
// it once, before anything else.
//
// This process does not know when the lock was last refreshed, so it assumes that this was long ago. It has no grace
// period, and updates the watchdog only after a refresh that the other nodes have seen. A node that is cut off is
// therefore reset no later than if the predecessor had hung.
func (l *Lease) Inherit() bool {
	env, inherits := l.env.(Inheritor)
	if !inherits {
		return false
	}
	watchdog, timeouts := env.InheritWatchdog()
	if watchdog == nil {
		return false
	}
	l.watchdog = watchdog
	l.updated = watchdog.Fed()
	l.refreshed = -ha.LockLifetime
	l.kept = true
	l.inherited = true
	if timeouts != (ha.Timeouts{}) {
		l.timeouts = timeouts
	}
	return true
}

// Inherited reports whether the watchdog still has the deadline that the predecessor left.
func (l *Lease) Inherited() bool { return l.inherited }

// Abandon is called by a daemon that has decided to exit. If its watchdog is still open, the node is reset without
// waiting for a successor.
func (l *Lease) Abandon() {
	if watchdog, waits := l.watchdog.(Abandoner); waits {
		watchdog.Abandon()
	}
}
