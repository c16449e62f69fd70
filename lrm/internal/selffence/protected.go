package selffence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// SelfFenceTimeouts returns what the status tells the master: the timeouts by which this node is reset
// if it cannot refresh its lock. An LRM that ends or disarms promises nothing, because it may
// close its watchdog while guests run.
func (p *Lock) SelfFenceTimeouts() ha.Timeouts {
	if !p.HoldsLock() || p.shutdown.Mode() != ha.ModeActive && p.shutdown.Mode() != ha.ModeMaintenance {
		return ha.Timeouts{}
	}
	return p.lease.Promise()
}

// ProtectedCommands returns the UIDs of the orders for which this LRM tells the master that the guest is
// stopped or under the watchdog of this node, see [ha.LRMStatus.Guards].
func (p *Lock) ProtectedCommands() []string {
	uids := []string{}
	for sid, s := range p.round.Services {
		if s.UID != "" && p.protects(sid, s) {
			uids = append(uids, s.UID)
		}
	}
	slices.Sort(uids)
	return uids
}

// protects reports whether the order of a service belongs among the guards.
func (p *Lock) protects(sid ha.SID, s *ha.ServiceStatus) bool {
	here, protects := p.round.Node, p.HoldsLock() && p.lease.Armed()
	switch {
	case s.ArrivesAt(here):
		return protects && !p.shutdown.Requested() // the LRM of the source waits for this
	case s.Node != here || s.Guarded || p.shutdown.Mode() == ha.ModeDisarm || p.shutdown.Requested():
		return false
	case (s.State == ha.Stopped || s.State == ha.Error) && p.round.Manager.Proofs != nil: // for any other master the look would be wasted
		return p.round.IsStopped(sid) && !p.queue.Has(sid)
	}
	return protects && s.State.KeepsWatchdog()
}

// HasUnpublishedProtection reports whether there is a guard that the master has not been told. The status has to be written
// before any order is carried out: if the node dies meanwhile, the master knows that the lock is proof.
func (p *Lock) HasUnpublishedProtection() bool {
	var told []string
	if p.published != nil {
		told = p.published.protected
	}
	return slices.ContainsFunc(p.ProtectedCommands(), func(uid string) bool {
		_, written := slices.BinarySearch(told, uid)
		return !written
	})
}

// published is what the last status has told the master.
type published struct {
	mode      ha.LRMMode
	protected []string
}

// Publish writes a status with these guards by calling write. The master may have them even after an error.
func (p *Lock) Publish(guards []string, write func() error) error {
	p.published = nil
	p.disarm.acknowledged = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.disarm.acknowledged, guards))))
	if err := write(); err != nil {
		return err
	}
	p.disarm.acknowledged, p.published = guards, &published{p.shutdown.Mode(), guards}
	p.listedArmed = p.lease.Armed()
	return nil
}

// Published reports whether the last write of the status has succeeded.
func (p *Lock) Published() bool { return p.published != nil }

// ReportUnprotected tells the other nodes which guests run here while the watchdog is closed, and returns the
// version of that report. listed is the current guest list.
//
// A guest stays in the report for as long as it runs, even if it has left HA: a join may bring back
// files in which it is still managed.
//
// Opening the watchdog does not end the report at once. After a rollback it may be all that keeps another
// node from starting a guest, so the list in the files has to take over first.
func (p *Lock) ReportUnprotected(listed map[ha.SID]ha.Presence) (version int64) {
	armed := p.lease.Armed()
	if armed && p.listedArmed {
		return p.report(nil)
	}
	guests := slices.Clone(p.unprotected)
	if !armed || !p.reported { // an earlier process may have reported them
		guests = slices.AppendSeq(guests, maps.Keys(listed))
	}
	return p.report(slices.DeleteFunc(guests, func(sid ha.SID) bool {
		return listed[sid].Hollow() || listed[sid].Role != ha.RoleStarting && p.round.IsStopped(sid)
	}))
}

func (p *Lock) report(guests []ha.SID) (version int64) {
	p.reported = true
	p.unprotected = slices.Compact(slices.Sorted(slices.Values(guests)))
	return p.env.ReportUnprotected(p.unprotected)
}
