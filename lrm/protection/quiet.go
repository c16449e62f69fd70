package protection

import (
	"errors"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// This file has what package isolation needs of the watchdog and its door.

// Fed returns when the watchdog was last updated, and after how many seconds from then it runs out.
func (p *Protection) Fed() (at, timeout ha.Epoch, armed bool) { return p.lease.Fed() }

// OnFeed sets the one function that is called when the watchdog was opened, updated or closed.
func (p *Protection) OnFeed(fed func()) { p.fed = fed }

// SetAlarm sets a time beyond which the LRM neither sleeps nor tries for its lock. 0: none.
func (p *Protection) SetAlarm(t ha.Epoch) { p.alarm = t }

func (p *Protection) alarmed() bool { return p.alarm != 0 && p.env.Monotonic() >= p.alarm }

// Managed returns the services that a master may have in its status, and those that a worker acts on.
func (p *Protection) Managed() []ha.SID {
	sids := slices.Collect(maps.Keys(p.door.managed))
	for sid := range p.queue.All() {
		sids = append(sids, sid)
	}
	return sids
}

// Expected returns the guests that a migration may bring here at any moment.
func (p *Protection) Expected() []ha.SID { return p.door.expected(p.round.Manager) }

// ForgetUnmanaged makes Managed leave out the guests that run here and have left the status, once enough other
// nodes are known to have that status.
func (p *Protection) ForgetUnmanaged() {
	d, status := &p.door, p.round.Manager
	left := func(sid ha.SID) bool { return d.managed[sid] && status.ServiceStatus[sid] == nil }
	switch {
	case p.round.Unread || status.MasterNode == "" || len(d.managed) == len(status.ServiceStatus):
	case len(d.leaving) == 0:
		if d.leaving = p.round.Processes(left, maps.Keys(d.managed)); len(d.leaving) > 0 {
			p.env.Ask()
		}
	case p.env.Spread():
		for _, sid := range d.leaving {
			delete(d.managed, sid)
		}
		d.leaving = nil
	}
}

// CloseOverQuiet closes the watchdog if the door lets it, with the proof that these guests are quiet. They
// are sorted.
func (p *Protection) CloseOverQuiet(guests []ha.SID) error {
	p.door.quiet = guests
	defer func() { p.door.quiet = nil }()
	closed, err := p.CloseWatchdog()
	if !closed {
		return errors.New("another guest may still run")
	}
	return err
}

// RunOut opens the watchdog of an LRM without a lock. It resets the node unless the cluster answers in time.
func (p *Protection) RunOut() error { return p.lease.Arm() }
