package perlstack

import (
	"errors"

	"pveha/internal/ha"
)

const (
	// maxTries is how often a round tries to take the lock, one second apart.
	maxTries = 6
	// maxSeconds is how long it tries.
	maxSeconds = 5
	// period is the time between two refreshes within a long round, in seconds.
	period = 10
	// slowRefresh is how long a refresh may take if the watchdog is to be updated after it, in seconds.
	slowRefresh = 20
)

// ErrRefused means that the lock cannot be taken or refreshed.
var ErrRefused = errors.New("the lock was refused")

// LockEnv is the clock and the watchdog of the daemon.
type LockEnv interface {
	Monotonic() ha.Instant
	Sleep(seconds int64)
	OpenWatchdog() (ha.Watchdog, error)
}

// LockConfig is what differs between the daemons.
type LockConfig struct {
	// Refresh takes the lock, or refreshes it.
	Refresh func() bool
	// Exempt reports whether the lock needs no watchdog. It is called while none is open. Nil: never.
	Exempt func() bool
	// InUse reports whether anything runs that the watchdog protects. If so, a watchdog that cannot be
	// updated stays open, and the node will be reset. Otherwise it is replaced. Nil: never.
	InUse func() bool
	// Complain logs what is wrong with the watchdog.
	Complain func(format string, args ...any)
}

// Lock is a lock of the cluster and its watchdog, as both daemons hold it. The watchdog is updated after each
// refresh of the lock, and there is no grace period.
type Lock struct {
	env LockEnv
	cfg LockConfig

	watchdog  ha.Watchdog // nil: none is open
	updated   ha.Instant  // the last update, or when it was opened
	updateErr error       // of that update
	tried     ha.Instant  // the last try to refresh the lock
	lapsed    bool        // it has failed
}

// NewLock returns a lock that is not held.
func NewLock(env LockEnv, cfg LockConfig) *Lock { return &Lock{env: env, cfg: cfg} }

// Armed reports whether a watchdog is open.
func (l *Lock) Armed() bool { return l.watchdog != nil }

// Lapsed reports whether the last refresh has failed.
func (l *Lock) Lapsed() bool { return l.lapsed }

// Take takes or refreshes the lock, and opens or updates its watchdog. It returns [ErrRefused] if it does
// not get the lock. After any other error the lock is held without a watchdog.
func (l *Lock) Take() error {
	start := l.env.Monotonic()
	for try := 1; ; try++ {
		if l.refresh() {
			l.tried = l.env.Monotonic()
			return l.protect()
		}
		if !l.lapsed && try < maxTries {
			continue // the refresh was slow, the next may not be
		}
		if try == maxTries || l.env.Monotonic().Sub(start) > maxSeconds {
			return ErrRefused
		}
		l.env.Sleep(1)
	}
}

// Progress refreshes the lock and updates the watchdog within a long round.
func (l *Lock) Progress() {
	if l.env.Monotonic().Sub(l.tried) >= period && l.refresh() {
		_ = l.update() // update has logged the error
	}
}

// refresh tries once to refresh the lock, and reports whether the watchdog may be updated.
func (l *Lock) refresh() bool {
	l.tried = l.env.Monotonic()
	l.lapsed = !l.cfg.Refresh()
	return !l.lapsed && l.env.Monotonic().Sub(l.tried) < slowRefresh
}

// update updates the watchdog, if there is one, at most once per second.
func (l *Lock) update() error {
	now := l.env.Monotonic()
	if l.watchdog == nil || l.updated == now {
		return l.updateErr
	}
	l.updated, l.updateErr = now, l.watchdog.Update()
	if l.updateErr != nil {
		l.cfg.Complain("watchdog update failed - %v", l.updateErr)
	}
	return l.updateErr
}

// protect updates the watchdog, or opens one.
func (l *Lock) protect() error {
	if l.watchdog != nil {
		if l.update() == nil || l.cfg.InUse != nil && l.cfg.InUse() {
			return nil
		}
		// The multiplexer may have been restarted, so it needs a new client.
		if err := l.Disarm(); err != nil {
			l.cfg.Complain("watchdog close failed - %v", err)
		}
	}
	if l.cfg.Exempt != nil && l.cfg.Exempt() {
		return nil
	}
	watchdog, err := l.env.OpenWatchdog()
	if err == nil {
		l.watchdog, l.updated = watchdog, l.env.Monotonic()
	}
	return err
}

// Disarm closes the watchdog, even if it returns an error.
func (l *Lock) Disarm() error {
	if l.watchdog == nil {
		return nil
	}
	watchdog := l.watchdog
	l.watchdog, l.updateErr = nil, nil
	return watchdog.Close()
}
