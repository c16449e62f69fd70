package protection

import (
	"slices"

	"pveha/internal/ha"
)

// Promise returns what the status tells the master: the timeouts by which this node is reset
// if it cannot refresh its lock. An LRM that ends or disarms promises nothing, because it may
// close its watchdog while guests run.
func (p *Protection) Promise() ha.Timeouts {
	if !p.HoldsLock() || p.ending.Mode() != ha.ModeActive && p.ending.Mode() != ha.ModeMaintenance {
		return ha.Timeouts{}
	}
	return p.lease.Promise()
}

// Guards returns the UIDs of the orders for which this LRM tells the master that the guest is
// stopped or under the watchdog of this node, see [ha.LRMStatus.Guards].
func (p *Protection) Guards() []string {
	uids := []string{}
	for sid, s := range p.round.Services {
		if s.UID != "" && p.vouchesFor(sid, s) {
			uids = append(uids, s.UID)
		}
	}
	slices.Sort(uids)
	return uids
}

// vouchesFor reports whether the order of a service belongs among the guards.
func (p *Protection) vouchesFor(sid ha.SID, s *ha.ServiceStatus) bool {
	here, protects := p.round.Node, p.HoldsLock() && p.lease.Armed()
	switch {
	case s.ArrivesAt(here):
		return protects && !p.ending.Requested() // the LRM of the source waits for this
	case s.Node != here || s.Guarded || p.ending.Mode() == ha.ModeDisarm || p.ending.Requested():
		return false
	case (s.State == ha.Stopped || s.State == ha.Error) && p.round.Manager.Proofs != nil: // for any other master the look would be wasted
		return p.round.Rests(sid) && !p.queue.Has(sid)
	}
	return protects && s.State.KeepsWatchdog()
}

// HasNewGuards reports whether there is a guard that the master has not been told. The status has to be written
// before any order is carried out: if the node dies meanwhile, the master knows that the lock is proof.
func (p *Protection) HasNewGuards() bool {
	var told []string
	if p.published != nil {
		told = p.published.guards
	}
	return slices.ContainsFunc(p.Guards(), func(uid string) bool {
		_, written := slices.BinarySearch(told, uid)
		return !written
	})
}

// published is what the last status has told the master.
type published struct {
	mode   ha.LRMMode
	guards []string
}

// Publish writes a status with these guards by calling write. The master may have them even after an error.
func (p *Protection) Publish(guards []string, write func() error) error {
	p.published = nil
	p.door.answers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.door.answers, guards))))
	if err := write(); err != nil {
		return err
	}
	p.door.answers, p.published = guards, &published{p.ending.Mode(), guards}
	p.listedArmed = p.lease.Armed()
	return nil
}

// Published reports whether the last write of the status has succeeded.
func (p *Protection) Published() bool { return p.published != nil }
