// Package selffence has the agent lock of this node and its watchdog, and with them the state of the LRM. If the
// master can take the lock, this node must be dead. So the watchdog is open while a guest may run that the master
// counts on, and is updated only while the lock is refreshed.
//
// Nothing outside this package can reach the watchdog. [Lock.CloseWatchdog] is the one way to close it,
// and asks the door first.
package selffence

import (
	"errors"

	"pveha/internal/ha"
	"pveha/internal/lease"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// Env is the part of lrm.Env that protection needs.
type Env interface {
	lease.Env
	Quorate() bool
	EnsureCurrent() bool
	TakeAgentLock() bool
	TakeOverAgentLock() bool
	ReleaseAgentLock() bool
	ReadManagerStatus() (*ha.ManagerStatus, error)
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	RunState(sid ha.SID) string
	RestartBarrier()
	EnsureReplicated() bool
	JoinedLately() bool
	ReportUnprotected(guests []ha.SID) (version int64)
}

// Shutdown tells whether and how the LRM ends, see package shutdown.
type Shutdown interface {
	Requested() bool
	Mode() ha.LRMMode
	HasStopped(sid ha.SID) bool
}

// Lock is the lock of a node and its watchdog.
type Lock struct {
	env      Env
	round    *view.Round
	queue    *queue.Queue
	shutdown Shutdown
	state    func() ha.LRMState // returns the state of the LRM

	lease       *lease.Lease
	disarm      disarmCheck
	refusedWith statusID    // the manager status when the lock was first refused
	published   *published  // nil: the last write of the status has failed, or there was none
	unprotected []ha.SID    // the guests in the last report
	reported    bool        // this process has made one
	listedArmed bool        // a status was written since the watchdog was opened
	fenceAck    ha.FenceAck // the last one that has announced a reset
	resetBy     ha.Epoch    // when that reset is due

	alarm  ha.Epoch // see SetAlarm
	onFeed func()   // see OnFeed
}

// New returns the protection of an LRM that waits for its lock.
func New(env Env, round *view.Round, queue *queue.Queue, state func() ha.LRMState, shutdown Shutdown) *Lock {
	p := &Lock{env: env, round: round, queue: queue, shutdown: shutdown, state: state, onFeed: func() {}}
	p.disarm = disarmCheck{env: env, round: round, queue: queue, stopped: shutdown.HasStopped, managed: map[ha.SID]bool{}}
	round.OnRead(p.disarm.observe)
	p.lease = lease.New(env, lease.Config{
		Refresh:  env.TakeAgentLock,
		Hopeless: func() bool { return p.alarmDue() || p.pollTakeOver() }, // acquire then takes the lock over
		Fed:      func() { p.onFeed() },
		Grace:    ha.DefaultTimeouts.Grace,
		// A node that shuts down has orders in the queue to stop services.
		InUse:    func() bool { return round.ActiveServices() > 0 || queue.Len() > 0 },
		Complain: func(format string, args ...any) { round.LogProblem(ha.LevelErr, "", format, args...) },
	})
	return p
}

// Armed reports whether the watchdog is open.
func (p *Lock) Armed() bool { return p.lease.Armed() }

// HoldsLock reports whether the LRM held the agent lock at the last refresh.
func (p *Lock) HoldsLock() bool {
	return p.state() == ha.LRMActive || p.state() == ha.LRMMaintenance && p.lease.Armed()
}

// Steady reports whether the LRM is active, and nothing asks it to give up its guests.
func (p *Lock) Steady() bool {
	return p.state() == ha.LRMActive && p.shutdown.Mode() == ha.ModeActive && !p.shutdown.Requested()
}

// Take takes or refreshes the agent lock, and opens or updates its watchdog. It returns
// true only if both succeed.
//
// On files that may be old it does so only for a watchdog that is open already. This node has not been
// dead since, so no guest was taken from it, and without the lock it would be reset for nothing.
func (p *Lock) Take() bool {
	if !p.lease.Armed() && !p.env.EnsureCurrent() {
		return false
	}
	err := p.lease.Take()
	if err != nil && !errors.Is(err, lease.ErrRefused) {
		p.round.Logf(ha.LevelErr, "", "%v", err)
	}
	return err == nil
}

// Progress refreshes lock and watchdog within a long round. It is called after each step.
func (p *Lock) Progress() {
	if p.HoldsLock() && p.lease.Armed() {
		p.lease.Progress()
	}
}

// SleepUntil waits until a time or an event, and keeps a lock that the LRM holds fresh. The alarm is an event.
func (p *Lock) SleepUntil(t ha.Epoch) (woken bool) {
	if p.alarm != 0 {
		t = min(t, p.alarm)
	}
	if p.HoldsLock() && !p.round.FenceRequested() {
		return p.lease.SleepUntil(t) || p.alarmDue()
	}
	return p.env.SleepUntil(t) || p.alarmDue()
}

// UpdateInGrace updates the watchdog in the grace period if the cluster file system does
// not answer. It comes first in a round, as the next call may hang until the watchdog
// expires.
func (p *Lock) UpdateInGrace() { p.lease.UpdateInGrace() }

// Confirm refreshes lock and watchdog at once. It reports whether the node has both, and is not to be fenced.
func (p *Lock) Confirm() bool {
	return !p.round.FenceRequested() && p.lease.Armed() && p.lease.Confirm()
}

// PrepareClose asks the door whether the watchdog may be closed.
func (p *Lock) PrepareClose() bool { return !p.lease.Armed() || p.disarm.run() }

// CloseWatchdog ends the self-fencing of the node if the door lets it. It is closed even after an error.
func (p *Lock) CloseWatchdog() (closed bool, err error) {
	if !p.PrepareClose() {
		return false, nil
	}
	if p.lease.Armed() && len(p.disarm.running) > 0 {
		p.report(p.disarm.running)
	}
	p.listedArmed = false
	p.disarm.reset()
	return true, p.lease.Disarm()
}

// CloseAndRelease closes the watchdog if the door lets it, and then releases the lock.
func (p *Lock) CloseAndRelease() (closed bool, err error) {
	if closed, err = p.CloseWatchdog(); closed && err == nil {
		p.env.ReleaseAgentLock()
	}
	return closed, err
}
