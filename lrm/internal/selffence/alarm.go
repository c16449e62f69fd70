package selffence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/platform"
)

// This file has what package isolation needs to stop the guests in place of a watchdog reset.

// Fed returns when the watchdog was last updated, and after how many seconds from then it runs out.
func (p *Lock) Fed() (at, timeout ha.Epoch, armed bool) { return p.lease.Fed() }

// OnFeed sets the one function that is called when the watchdog was opened, updated or closed.
func (p *Lock) OnFeed(fed func()) { p.onFeed = fed }

// SetAlarm sets a time beyond which the LRM neither sleeps nor tries for its lock. 0: none.
func (p *Lock) SetAlarm(t ha.Epoch) { p.alarm = t }

func (p *Lock) alarmDue() bool { return p.alarm != 0 && p.env.Monotonic() >= p.alarm }

// Managed returns the services that a master may have in its status, and those that a worker acts on.
func (p *Lock) Managed() []ha.SID {
	sids := slices.Collect(maps.Keys(p.disarm.managed))
	for sid := range p.queue.All() {
		sids = append(sids, sid)
	}
	return sids
}

// Expected returns the guests that a migration may bring here at any moment.
func (p *Lock) Incoming() []ha.SID { return p.disarm.incoming(p.round.Manager) }

// ForgetUnmanaged makes Managed leave out the guests that run here and have left the status, once enough other
// nodes are known to have that status.
func (p *Lock) ForgetUnmanaged() {
	d := &p.disarm
	status := d.round.Manager
	left := func(sid ha.SID) bool { return d.managed[sid] && status.ServiceStatus[sid] == nil }
	switch {
	case d.round.ReadFailed || status.MasterNode == "" || len(d.managed) == len(status.ServiceStatus):
	case len(d.leaving) == 0:
		d.leaving = d.round.Processes(left, maps.Keys(d.managed))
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

// CloseAfterQuiesce closes the watchdog if the door lets it, with the proof that these guests are quiet. They
// are sorted.
func (p *Lock) CloseAfterQuiesce(guests []ha.SID) error {
	p.disarm.quiesced = guests
	defer func() { p.disarm.quiesced = nil }()
	closed, err := p.CloseWatchdog()
	if !closed {
		return platform.NewError("another {guest} may still run")
	}
	return err
}

// ArmForReset opens the watchdog of an LRM without a lock. It resets the node unless the cluster answers in time.
func (p *Lock) ArmForReset() error { return p.lease.Arm() }
