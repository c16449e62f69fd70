// Package selffence implements self-fencing for the LRM: it owns the node's agent lock and its watchdog.
//
// The invariant is that no watchdog-protected guest runs here by the time a master can take the agent lock. Two
// rules maintain it. The watchdog is open whenever such a guest may run. And when the lock cannot be refreshed, the
// updates of the watchdog stop early enough for the reset to precede the expiry of the lock; package lease
// implements that timing.
//
// The open watchdog is private to this package. [Lock.CloseWatchdog] is the only way for the LRM to close one that
// works, and needs a permit from [safety.PermitLRMClose]. disarm.go collects the facts for that rule, and hold.go knows whether an absent
// peer may continue alone. The state machine in package lrm decides when to try.
package selffence

import (
	"errors"

	"pveha/internal/ha"
	"pveha/internal/lease"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// Env is the part of lrm.Env that self-fencing needs.
type Env interface {
	lease.Env
	Quorate() bool
	EnsureCurrent() bool
	TakeAgentLock() bool
	TakeOverAgentLock() bool
	ReleaseAgentLock() bool
	PerlNodeMayBeAbsent() (bool, error)
	ReadManagerStatus() (*ha.ManagerStatus, error)
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	Processes() ([]ha.SID, error)
	RunState(sid ha.SID) string
	RestartBarrier()
	EnsureReplicated() bool
	JoinedRecently() bool
	ReportUnprotected(guests []ha.SID) (version int64)
	HasEmptyReport() bool
}

// Shutdown reports whether and how the LRM is going to exit, see package shutdown.
type Shutdown interface {
	Requested() bool
	OfNode() bool
	Mode() ha.LRMMode
	HasStopped(sid ha.SID) bool
	StopsGuests() bool
	AcceptsGuests() bool
	ReleasesFrozen() bool
}

// Lock is the agent lock of the local node together with its watchdog.
type Lock struct {
	env      Env
	round    *view.Round
	queue    *queue.Queue
	shutdown Shutdown
	state    func() ha.LRMState // returns the state of the LRM

	lease       *lease.Lease
	disarm      disarmCheck
	inheritance inheritance
	hold        hold
	refusedWith statusID    // the manager status when the lock was first refused
	published   *published  // nil if the last status write failed or none was made
	unprotected []ha.SID    // the guests in the last report
	reported    bool        // this process has made a report
	listedArmed bool        // a status was written since the watchdog was opened
	fenceAck    ha.FenceAck // the last acknowledgement that announced a reset
	resetBy     ha.Instant  // when that reset is due

	// watchdogFailed means that the last attempt got the lock but not the watchdog. No other node holds the lock then.
	watchdogFailed bool
	unfit          bool // see SetUnfit
	perlWasAbsent  bool // see reviewGrace

	alarm  ha.Instant // see SetAlarm
	onFeed func()     // see OnFeed
}

// New returns a Lock that is not held and whose watchdog is closed.
func New(env Env, round *view.Round, queue *queue.Queue, state func() ha.LRMState, shutdown Shutdown) *Lock {
	p := &Lock{env: env, round: round, queue: queue, shutdown: shutdown, state: state, onFeed: func() {}}
	p.disarm = disarmCheck{env: env, round: round, queue: queue, stopped: shutdown.HasStopped, managed: map[ha.SID]bool{}}
	round.OnRead(p.disarm.observe)
	p.lease = lease.New(env, lease.Config{
		Refresh:        env.TakeAgentLock,
		RetryIsUseless: func() bool { return p.alarmDue() || p.pollTakeOver() }, // Acquire then takes the lock over
		Fed:            func() { p.onFeed() },
		Grace:          ha.DefaultTimeouts.Grace,
		// The queue counts too, because it holds the stops of a node that shuts down.
		InUse:    func() bool { return round.ActiveServices() > 0 || queue.Len() > 0 },
		Complain: func(format string, args ...any) { round.LogProblem(ha.LevelErr, "", format, args...) },
	})
	return p
}

// Armed reports whether the watchdog is open.
func (p *Lock) Armed() bool { return p.lease.Armed() }

// HoldsLock reports whether the LRM held the agent lock at the last refresh.
func (p *Lock) HoldsLock() bool {
	if p.state() == ha.LRMMaintenance {
		return p.lease.Armed() // it releases the lock together with the watchdog
	}
	return p.state() == ha.LRMActive
}

// Steady reports whether the LRM is active, with no maintenance, disarm or shutdown requested.
func (p *Lock) Steady() bool {
	return p.state() == ha.LRMActive && p.shutdown.Mode() == ha.ModeActive && !p.shutdown.Requested()
}

// Take takes or refreshes the agent lock, and opens or updates the watchdog. It returns true only if both succeed.
//
// With a closed watchdog it first requires the local replica to be current, because the guests may have been
// recovered elsewhere. With an open one, waiting for the barrier would risk a needless reset. That is safe because holding
// the lock starts nothing: each start needs current files again.
func (p *Lock) Take() bool {
	if !p.lease.Armed() && !p.env.EnsureCurrent() {
		p.watchdogFailed = false
		return false
	}
	err := p.lease.Take()
	p.watchdogFailed = err != nil && !errors.Is(err, lease.ErrRefused)
	if p.watchdogFailed {
		p.round.Logf(ha.LevelErr, "", "%v", err)
	}
	if err == nil {
		p.reviewGrace()
	}
	return err == nil
}

// LacksOnlyWatchdog reports whether the last call of Take found a current replica and got the lock, but no watchdog.
func (p *Lock) LacksOnlyWatchdog() bool { return p.watchdogFailed }

// Progress refreshes the lock and the watchdog if that is due. A long round calls it after each step.
func (p *Lock) Progress() {
	if p.HoldsLock() && p.lease.Armed() {
		p.lease.Progress()
	}
}

// SleepUntil sleeps until t, an event or the alarm, and reports whether an event or the alarm ended the sleep. It
// keeps refreshing a lock that the LRM holds.
func (p *Lock) SleepUntil(t ha.Instant) (woken bool) {
	if p.alarm != 0 {
		t = min(t, p.alarm)
	}
	if p.HoldsLock() && !p.round.FenceRequested() {
		return p.lease.SleepUntil(t) || p.alarmDue()
	}
	return p.env.SleepUntil(t) || p.alarmDue()
}

// UpdateInGrace updates the watchdog if the grace period after the last refresh is still running. It must not be
// called while the master wants this node fenced.
func (p *Lock) UpdateInGrace() { p.lease.UpdateInGrace() }

// CancelGrace cancels the update that is scheduled for the end of the grace period.
func (p *Lock) CancelGrace() { p.lease.CancelGrace() }

// Confirm refreshes the lock and the watchdog immediately. It reports whether the node has both and is not to be
// fenced.
func (p *Lock) Confirm() bool {
	return !p.round.FenceRequested() && p.lease.Armed() && p.lease.Confirm()
}

// PrepareClose reports whether the watchdog may be closed now. The check may start a sync barrier, which writes to the
// cluster, so a caller that is refused tries again in a later round.
func (p *Lock) PrepareClose() bool {
	_, mayClose := p.permitClose()
	return mayClose
}

// CloseWatchdog closes the watchdog if that is permitted. Guests that keep running are first reported to
// the other nodes as unprotected. If closed is true, the LRM no longer has a watchdog, even if err is not nil.
func (p *Lock) CloseWatchdog() (closed bool, err error) {
	permit, mayClose := p.permitClose()
	if !mayClose {
		return false, nil
	}
	if p.lease.Armed() && len(p.disarm.running) > 0 {
		p.report(p.disarm.running)
	}
	p.listedArmed = false
	p.inheritance = settled
	p.disarm.reset(p.hold.active)
	return true, p.lease.Disarm(permit)
}

// CloseAndRelease closes the watchdog if that is permitted, and then releases the lock.
func (p *Lock) CloseAndRelease() (closed bool, err error) {
	if closed, err = p.CloseWatchdog(); closed && err == nil {
		p.env.ReleaseAgentLock()
	}
	return closed, err
}
