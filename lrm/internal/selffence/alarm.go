package selffence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Alarm is the time at which the guests are stopped in place of a reset, with what package isolation needs of the
// watchdog and its door for that.
type Alarm struct {
	p   *Lock
	at  ha.Epoch // 0: none
	fed func()
}

// Fed returns when the watchdog was last updated, and after how many seconds from then it runs out.
func (a *Alarm) Fed() (at, timeout ha.Epoch, armed bool) { return a.p.lease.Fed() }

// OnFeed sets the one function that is called when the watchdog was opened, updated or closed.
func (a *Alarm) OnFeed(fed func()) { a.fed = fed }

// SetAlarm sets a time beyond which the LRM neither sleeps nor tries for its lock. 0: none.
func (a *Alarm) SetAlarm(t ha.Epoch) { a.at = t }

func (a *Alarm) alarmDue() bool { return a.at != 0 && a.p.env.Monotonic() >= a.at }

// Confirm is [Lock.Confirm].
func (a *Alarm) Confirm() bool { return a.p.Confirm() }

// Managed returns the services that a master may have in its status, and those that a worker acts on.
func (a *Alarm) Managed() []ha.SID {
	sids := slices.Collect(maps.Keys(a.p.disarm.managed))
	for sid := range a.p.queue.All() {
		sids = append(sids, sid)
	}
	return sids
}

// Expected returns the guests that a migration may bring here at any moment.
func (a *Alarm) Incoming() []ha.SID { return a.p.disarm.incoming(a.p.round.Manager) }

// ForgetUnmanaged makes Managed leave out the guests that run here and have left the status, once enough other
// nodes are known to have that status.
func (a *Alarm) ForgetUnmanaged() {
	d := &a.p.disarm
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
func (a *Alarm) CloseAfterQuiesce(guests []ha.SID) error {
	a.p.disarm.quiesced = guests
	defer func() { a.p.disarm.quiesced = nil }()
	closed, err := a.p.CloseWatchdog()
	if !closed {
		return platform.NewError("another {guest} may still run")
	}
	return err
}

// ArmForReset opens the watchdog of an LRM without a lock. It resets the node unless the cluster answers in time.
func (a *Alarm) ArmForReset() error { return a.p.lease.Arm() }
