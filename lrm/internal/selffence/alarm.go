package selffence

import (
	"cmp"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/platform"
)

// This file has what package isolation needs to stop the guests in place of a watchdog reset.

// Fed returns when the watchdog was last updated, and how many seconds after that it expires. It leaves out
// the watchdog of a predecessor while that could not be closed after a stop of the guests.
func (p *Lock) Fed() (at ha.Instant, timeout ha.Seconds, armed bool) {
	if p.inheritance == unpublished {
		return 0, 0, false
	}
	return p.lease.Fed()
}

// Timeouts returns the timeouts that apply to the open watchdog.
func (p *Lock) Timeouts() ha.Timeouts {
	timeouts := cmp.Or(p.lease.PublishedTimeouts(), ha.DefaultTimeouts)
	if p.lease.GraceSuspended() {
		timeouts.Grace = 0
	}
	return timeouts
}

// OnFeed registers the function that is called whenever the watchdog is opened, updated or closed. Updates also
// happen in the middle of a sleep or a long round, and the alarm has to move with each of them.
func (p *Lock) OnFeed(fed func()) { p.onFeed = fed }

// SetAlarm sets a time after which the LRM stops sleeping and stops retrying its lock. Zero clears the alarm.
func (p *Lock) SetAlarm(t ha.Instant) { p.alarm = t }

func (p *Lock) alarmDue() bool { return p.alarm != 0 && p.env.Monotonic() >= p.alarm }

// Managed returns the services that any master may have in its status, and those that have a job in the queue.
func (p *Lock) Managed() []ha.SID {
	sids := slices.Collect(maps.Keys(p.disarm.managed))
	for sid := range p.queue.All() {
		sids = append(sids, sid)
	}
	return sids
}

// Incoming returns the guests that a live migration may bring here at any moment.
func (p *Lock) Incoming() []ha.SID { return p.disarm.incoming(p.round.Manager) }

// ForgetUnmanaged removes guests from [Lock.Managed] that have left the manager status. It first confirms through
// the sync barrier that this status is replicated, which takes several calls. Until then, a master with an older
// replica could still recover them.
//
// It does not matter whether they are known to run, because a unit is no longer watched once it has left HA.
func (p *Lock) ForgetUnmanaged() {
	d := &p.disarm
	status := d.round.Manager
	listed := func(sid ha.SID) bool { return status.ServiceStatus[sid] != nil }
	switch {
	case d.round.ReadFailed || status.MasterNode == "" || len(d.managed) == len(status.ServiceStatus):
	case len(d.leaving) == 0:
		d.leaving = slices.DeleteFunc(slices.Sorted(maps.Keys(d.managed)), listed)
		if len(d.leaving) > 0 {
			d.env.RestartBarrier()
		}
	case d.env.EnsureReplicated():
		for _, sid := range d.leaving {
			delete(d.managed, sid)
		}
		d.leaving = nil
	}
}

// CloseAfterQuiesce is [Lock.CloseWatchdog] for a caller that has quiesced the given guests, so that the disarm
// check can disregard them. The list must be sorted.
func (p *Lock) CloseAfterQuiesce(guests []ha.SID) error {
	p.disarm.quiesced, p.disarm.isQuiescing = guests, true
	defer func() { p.disarm.quiesced, p.disarm.isQuiescing = nil, false }()
	closed, err := p.CloseWatchdog()
	if !closed {
		return platform.NewError("another {guest} may still run")
	}
	return err
}

// ArmForReset opens the watchdog of an LRM without a lock, so that the node is reset unless the cluster answers in
// time.
func (p *Lock) ArmForReset() error { return p.lease.Arm() }
