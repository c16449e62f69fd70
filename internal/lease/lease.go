// Package lease refreshes a cluster lock together with the watchdog that protects it.
//
// Self-fencing relies on one invariant: if a daemon cannot refresh its lock, its node is reset
// before another node can take the lock. A lock expires 120 seconds after its last refresh. The
// daemon updates its watchdog for at most 20 seconds after that refresh. The multiplexer then waits
// for 60 seconds and the device for 10, so the reset comes about 30 seconds before the expiry.
//
// A node may be configured with shorter timeouts ([ha.Timeouts]). The lease learns them from the
// multiplexer and observes them, so that the daemon can publish them as its self-fencing timeout.
package lease

import (
	"cmp"
	"errors"

	"pveha/internal/ha"
	"pveha/internal/safety"
)

// MaxTries is how often a round tries to take the lock, one second apart.
const MaxTries = 6

// maxSeconds is how long a round tries.
const maxSeconds = 5

// ErrRefused means that the lock cannot be taken or refreshed.
var ErrRefused = errors.New("the lock was refused")

// Env is the clock and the watchdog of the daemon.
type Env interface {
	Monotonic() ha.Instant
	Sleep(seconds int64)
	SleepUntil(t ha.Instant) (woken bool)
	OpenWatchdog() (ha.Watchdog, error)
}

// Config is what differs between the daemons.
type Config struct {
	// Refresh takes the lock, or refreshes it.
	Refresh func() bool
	// Grace is the grace period in seconds. If the lock cannot be refreshed, the watchdog is still
	// updated for this long after the last refresh, so the node survives a correspondingly longer
	// outage of the cluster file system. The node's configured grace period is the upper limit. If
	// Grace is zero, the watchdog is updated only after a successful refresh.
	Grace ha.Seconds
	// Patience limits how long a refresh may take, in seconds, if the watchdog is to be updated
	// after it. That shortens the self-fencing timeout. Zero: the node's grace period is the limit.
	Patience ha.Seconds
	// RetryIsUseless reports whether further attempts to take the lock in this round are pointless. A nil
	// function counts as false, here and for Exempt and InUse.
	RetryIsUseless func() bool
	// Exempt reports whether the lock may be held without a watchdog. It is called only while no
	// watchdog is open.
	Exempt func() bool
	// InUse reports whether the watchdog protects anything that is running. If so, a watchdog that
	// cannot be updated stays open, and the node will be reset. Otherwise the watchdog is replaced
	// by a new one.
	InUse func() bool
	// Fed, if not nil, is called when the watchdog is opened, updated or closed, and when its
	// timeouts change.
	Fed func()
	// Complain logs what is wrong with the watchdog.
	Complain func(format string, args ...any)
}

// Lease is a lock and its watchdog.
type Lease struct {
	env Env
	cfg Config

	watchdog  ha.Watchdog // nil: none is open
	updated   ha.Instant  // when the watchdog was last updated or opened
	updateErr error       // the result of that update
	tried     ha.Instant  // the time of the last attempt to refresh the lock
	refreshed ha.Instant  // the start of the last refresh that succeeded
	kept      bool        // a refresh has succeeded since a watchdog was last closed
	lapsed    bool        // the last attempt to refresh the lock failed
	inherited bool        // see [Lease.Inherited]

	graceSuspended bool // see [Lease.SuspendGrace]

	timeouts   ha.Timeouts
	negotiated bool       // the multiplexer has confirmed the timeouts
	answerBy   ha.Instant // when to stop polling for the multiplexer's answer; 0 before the request
}

// New returns a lease without lock and watchdog.
func New(env Env, cfg Config) *Lease {
	never := func() bool { return false }
	for _, f := range []*func() bool{&cfg.RetryIsUseless, &cfg.Exempt, &cfg.InUse} {
		if *f == nil {
			*f = never
		}
	}
	if cfg.Fed == nil {
		cfg.Fed = func() {}
	}
	return &Lease{env: env, cfg: cfg, refreshed: -ha.DefaultGrace, timeouts: ha.DefaultTimeouts}
}

// Armed reports whether a watchdog is open.
func (l *Lease) Armed() bool { return l.watchdog != nil }

// Fed returns when the watchdog was last updated, and after how many seconds from then it runs out.
func (l *Lease) Fed() (at ha.Instant, timeout ha.Seconds, armed bool) {
	if l.watchdog == nil {
		return 0, 0, false
	}
	return l.watchdog.Fed(), l.timeouts.Client, true
}

// ResetBy returns when the node is reset at the latest, if the open watchdog is not updated again.
func (l *Lease) ResetBy() ha.Instant {
	return l.lastUpdate().Add(l.timeouts.SelfFenceTimeout()).Add(-l.timeouts.FeedLimit())
}

// lastUpdate returns when the open watchdog was last updated, or may have been.
func (l *Lease) lastUpdate() ha.Instant { return max(l.updated, l.watchdog.Fed()) }

// Expired reports whether the watchdog has run out. Nothing can prevent the reset then, and a refresh would
// only make the other nodes wait for a whole lifetime of the lock again.
//
// After a failed update there may be no multiplexer to reset the node, so the lock has to be kept.
func (l *Lease) Expired() bool {
	const rounding = 1 // both the daemon and the multiplexer count whole seconds
	if l.watchdog == nil || l.updateErr != nil {
		return false
	}
	return l.env.Monotonic().Sub(l.lastUpdate()) > l.timeouts.Client+rounding
}

// Lapsed reports whether the last refresh within a round has failed.
func (l *Lease) Lapsed() bool { return l.lapsed }

// PublishedTimeouts returns the self-fencing timeouts that the daemon may publish. They are zero if no
// watchdog is open, or the multiplexer has not reported its timeouts.
func (l *Lease) PublishedTimeouts() ha.Timeouts {
	if !l.negotiated {
		return ha.Timeouts{}
	}
	return l.timeouts
}

// fresh reports whether the watchdog may be updated after a refresh that began at this
// time.
func (l *Lease) fresh(begin ha.Instant) bool {
	return l.env.Monotonic().Sub(begin) < l.timeouts.FeedLimit()
}

// Take acquires or refreshes the lock, and opens or updates its watchdog. It returns [ErrRefused]
// if it does not get the lock. After any other error the lock is held without a watchdog, so the
// node would not fence itself. The caller must then release the lock or try again.
func (l *Lease) Take() error {
	l.UpdateInGrace() // the refresh below may hang
	start := l.env.Monotonic()
	for try := 1; ; try++ {
		switch begin := l.env.Monotonic(); {
		case !l.refresh(begin):
		case l.fresh(begin):
			l.tried = l.env.Monotonic()
			l.inherited = false
			err := l.protect()
			l.negotiate()
			l.scheduleGrace()
			return err
		case try < MaxTries:
			continue // the refresh was too slow to permit a watchdog update, so try again
		}
		l.UpdateInGrace()
		if try == MaxTries || l.env.Monotonic().Sub(start) > maxSeconds || l.cfg.RetryIsUseless() {
			return ErrRefused
		}
		l.env.Sleep(1)
	}
}

// negotiate asks the multiplexer for the node's timeouts. It is called only while the lock is held,
// because a daemon that is still waiting for the lock updates its watchdog too rarely for short
// timeouts.
func (l *Lease) negotiate() {
	if l.watchdog == nil {
		return
	}
	if l.answerBy == 0 {
		l.answerBy = l.env.Monotonic().Add(ha.FastTimeouts.Client)
	}
	var t ha.Timeouts
	t, l.negotiated = l.watchdog.Negotiate()
	if l.negotiated {
		t.Grace = min(t.Grace, cmp.Or(l.cfg.Patience, t.Grace))
		l.timeouts = t
		l.cfg.Fed()
	}
}

// lookForAnswer polls for a late answer from the multiplexer. A short timeout applies from the
// moment of the request, and could expire before the next full round.
func (l *Lease) lookForAnswer() {
	if !l.negotiated && l.answerBy != 0 && l.env.Monotonic() < l.answerBy {
		l.negotiate()
		l.scheduleGrace() // the grace period may have become shorter
	}
}

// refresh tries once to refresh the lock. begin is the current time.
func (l *Lease) refresh(begin ha.Instant) bool {
	got := !l.Expired() && l.cfg.Refresh()
	if got && l.mustBeSeen(begin) {
		l.env.Sleep(1) // longer than a node holds the corosync token
		got = l.cfg.Refresh()
	}
	l.tried, l.lapsed = begin, !got
	if got {
		l.refreshed, l.kept = begin, true
	}
	return got
}

// mustBeSeen reports whether safety depends on the other nodes seeing the refresh that starts at
// begin. If they missed it, they would count the lock's lifetime from the previous refresh, and the
// lock could expire before this node is reset.
//
// A refresh can succeed only locally when a node rejoins for a moment, and a master of the Perl
// stack would not notice. The caller therefore repeats such a refresh. A node that cannot send does
// not get the corosync token again, so its second refresh fails.
func (l *Lease) mustBeSeen(begin ha.Instant) bool {
	protectsLock := l.kept && l.Armed()
	resetAfterExpiry := begin.Add(l.timeouts.SelfFenceTimeout()) > l.refreshed+ha.LockLifetime
	return l.cfg.Grace > 0 && protectsLock && resetAfterExpiry
}

// Progress refreshes the lock and updates the watchdog within a long round. A round calls
// it after each step, so that its watchdog does not expire while it works. If a step hangs,
// the watchdog resets the node.
func (l *Lease) Progress() {
	l.lookForAnswer()
	if l.env.Monotonic().Sub(l.tried) >= l.period() {
		l.Confirm()
	}
}

// short reports whether the timeouts require more than one refresh per full round.
func (l *Lease) short() bool { return l.timeouts.Period() < ha.DefaultTimeouts.Period() }

// period returns the time from one try to the next. Short timeouts leave no time to pause
// after a failure.
func (l *Lease) period() ha.Seconds {
	if l.lapsed && l.short() {
		return 1
	}
	return l.timeouts.Period()
}

// Confirm makes one immediate attempt to refresh the lock, and reports whether it succeeded. After
// a failure, the next full round retries with [Lease.Take].
func (l *Lease) Confirm() bool {
	begin := l.env.Monotonic()
	l.UpdateInGrace()
	if !l.refresh(begin) {
		l.UpdateInGrace()
	} else if l.fresh(begin) {
		_ = l.update() // update has logged the error
		l.scheduleGrace()
	}
	return !l.lapsed
}

// SleepUntil is [ha.Clock.SleepUntil] for a daemon that holds its lock. With short timeouts
// one refresh in each full round is not enough, so it refreshes the lock while it waits.
func (l *Lease) SleepUntil(end ha.Instant) (woken bool) {
	l.lookForAnswer()
	if !l.short() {
		return l.env.SleepUntil(end)
	}
	for {
		l.Progress()
		next := min(end, l.tried.Add(l.period()))
		if woken := l.env.SleepUntil(next); woken || next == end {
			return woken
		}
	}
}

// UpdateInGrace updates the watchdog during the grace period, in which the lock may yet be
// refreshed and no other node can take it. It must not be called if the master wants this
// node fenced.
func (l *Lease) UpdateInGrace() {
	if l.env.Monotonic() < l.graceEnd() {
		_ = l.update() // update has logged the error
	}
}

// update updates the watchdog, if there is one, at most once per second.
func (l *Lease) update() error {
	now := l.env.Monotonic()
	if l.watchdog == nil || l.updated == now {
		return l.updateErr
	}
	l.updated, l.updateErr = now, l.watchdog.Update()
	l.cfg.Fed()
	if l.updateErr != nil {
		l.cfg.Complain("watchdog update failed - %v", l.updateErr)
	}
	return l.updateErr
}

// protect updates the watchdog, or opens one.
func (l *Lease) protect() error {
	if l.watchdog != nil {
		if l.update() == nil {
			return nil
		}
		// The multiplexer may have been restarted, so it needs a new client.
		permit, isGranted := safety.PermitReplacement(l.cfg.InUse())
		if !isGranted {
			return nil
		}
		if err := l.Disarm(permit); err != nil {
			l.cfg.Complain("watchdog close failed - %v", err)
		}
	}
	if l.cfg.Exempt() {
		return nil
	}
	return l.Arm()
}

// Arm opens the watchdog unless it is open already. An open watchdog protects the local guests even
// if the lock is not held.
func (l *Lease) Arm() error {
	if l.watchdog != nil {
		return nil
	}
	watchdog, err := l.env.OpenWatchdog()
	if err == nil {
		l.watchdog, l.updated, l.updateErr = watchdog, l.env.Monotonic(), nil
		l.cfg.Fed()
	}
	return err
}

// UpdateWithoutLock opens or updates the watchdog while this node cannot get the lock, to protect
// guests that already run here. It must be called only while the node has quorum: once the node is
// cut off, only the watchdog's reset prevents these guests from running on two nodes.
func (l *Lease) UpdateWithoutLock() error {
	if l.watchdog == nil {
		return l.Arm()
	}
	if l.inherited {
		return nil // a master may count from the last refresh of the predecessor
	}
	defer l.cfg.Fed()
	return l.watchdog.Update()
}

// Disarm closes the watchdog. With a valid permit it does so even if it returns an error.
func (l *Lease) Disarm(permit safety.ClosePermit) error {
	if l.watchdog == nil {
		return nil
	}
	if err := permit.Check(); err != nil {
		return err
	}
	l.CancelGrace()
	l.inherited = false
	watchdog := l.watchdog
	l.watchdog, l.updateErr, l.kept = nil, nil, false
	l.timeouts, l.negotiated, l.answerBy = ha.DefaultTimeouts, false, 0
	l.cfg.Fed()
	return permit.Close(watchdog)
}
