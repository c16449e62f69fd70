package selffence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// SelfFenceTimeouts returns the timeouts within which this node resets itself if it cannot refresh its lock. The
// LRM publishes them, and the master may break the lock once they have passed. They are zero for an LRM that is
// exiting or disarming, because it may close its watchdog while guests run.
func (p *Lock) SelfFenceTimeouts() ha.Timeouts {
	keepsWatchdog := p.shutdown.Mode() == ha.ModeActive || p.shutdown.Mode() == ha.ModeMaintenance
	if !p.HoldsLock() || !keepsWatchdog {
		return ha.Timeouts{}
	}
	return p.lease.PublishedTimeouts()
}

// ProtectedCommands returns the sorted UIDs of the commands whose guest is either stopped or protected by the
// watchdog of this node. The LRM publishes them as [ha.LRMStatus.Guards], and the master then marks the services as
// protected.
func (p *Lock) ProtectedCommands() []string {
	uids := []string{}
	for sid, s := range p.round.LocalServices {
		if s.UID != "" && p.protects(sid, s) {
			uids = append(uids, s.UID)
		}
	}
	slices.Sort(uids)
	return uids
}

// protects reports whether the command of a service belongs in ProtectedCommands.
func (p *Lock) protects(sid ha.SID, s *ha.ServiceStatus) bool {
	here := p.round.Node
	protects := p.HoldsLock() && p.lease.Armed()
	notToRun := s.State == ha.Stopped || s.State == ha.Error
	switch {
	case s.ArrivesAt(here):
		return protects && p.shutdown.AcceptsGuests() // the LRM of the source waits for this
	case s.Node == here && s.State == ha.Freeze && p.shutdown.ReleasesFrozen():
		return p.shutdown.HasStopped(sid) && p.staysStopped(sid)
	case s.Node != here || s.Guarded || p.shutdown.Mode() == ha.ModeDisarm:
		return false
	case p.shutdown.Requested() && !p.shutdown.StopsGuests(): // the service is about to be frozen or moved away
		return false
	case notToRun && p.round.Manager.TracksProtection(): // other masters would ignore the result
		return p.staysStopped(sid)
	case p.shutdown.StopsGuests() && p.staysStopped(sid): // this holds in the last status too, after the watchdog is closed
		return s.State.KeepsWatchdog()
	}
	return protects && s.State.KeepsWatchdog()
}

// staysStopped reports whether a guest is known not to run, and has no job that could start it.
//
// A node that stops its guests cannot wait for an unknown state to become known. It closes its watchdog and exits
// as soon as no guest has a process, so that has to suffice here as well.
func (p *Lock) staysStopped(sid ha.SID) bool {
	if p.queue.Has(sid) {
		return false
	}
	if p.shutdown.StopsGuests() {
		return p.round.HasNoProcess(sid)
	}
	return p.round.IsStopped(sid)
}

// HasUnpublishedProtection reports whether ProtectedCommands has an entry that the last status lacked. If so, the
// status must be written before any command is executed. Should the node die during the command, the master then
// knows that the lock confirms the fencing, and can recover the guest without the administrator.
func (p *Lock) HasUnpublishedProtection() bool {
	var lastWritten []string
	if p.published != nil {
		lastWritten = p.published.protected
	}
	return slices.ContainsFunc(p.ProtectedCommands(), func(uid string) bool {
		_, written := slices.BinarySearch(lastWritten, uid)
		return !written
	})
}

// published is the content of the last status that matters for self-fencing.
type published struct {
	mode      ha.LRMMode
	protected []string
}

// Publish calls write, which must write a status with the given protected commands. It records them beforehand,
// because a write that returns an error may still have reached the master.
func (p *Lock) Publish(protected []string, write func() error) error {
	p.published = nil
	p.disarm.acknowledged = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.disarm.acknowledged, protected))))
	if err := write(); err != nil {
		return err
	}
	p.disarm.acknowledged, p.published = protected, &published{p.shutdown.Mode(), protected}
	p.listedArmed = p.lease.Armed()
	return nil
}

// Published reports whether the last write of the status has succeeded.
func (p *Lock) Published() bool { return p.published != nil }

// ReportUnprotected reports to the other nodes which guests run here while the watchdog is closed, and returns the
// version of that report. listed is the current guest list.
//
// A guest stays in the report for as long as it runs, even if it has left HA, because a join may bring back a
// replica in which it is still managed.
//
// Opening the watchdog does not withdraw the report at once. After a rollback the report may be all that keeps
// another node from starting the guest, so it stays until the guest list has been written to the status again.
func (p *Lock) ReportUnprotected(listed map[ha.SID]ha.Presence) (version int64) {
	armed := p.lease.Armed()
	if armed && p.listedArmed {
		return p.report(nil)
	}
	guests := slices.Clone(p.unprotected)
	stayedProtected := p.inheritance != settled && p.env.HasEmptyReport()
	earlierProcessMayHaveReported := !p.reported && !stayedProtected
	if !armed || earlierProcessMayHaveReported {
		guests = slices.AppendSeq(guests, maps.Keys(listed))
	}
	return p.report(slices.DeleteFunc(guests, func(sid ha.SID) bool {
		switch guest := listed[sid]; {
		case guest.HoldsNoGuest():
			return true
		case guest.Role == ha.RoleStarting: // it may run at any moment
			return false
		}
		return p.round.IsStopped(sid)
	}))
}

func (p *Lock) report(guests []ha.SID) (version int64) {
	p.reported = true
	p.unprotected = slices.Compact(slices.Sorted(slices.Values(guests)))
	return p.env.ReportUnprotected(p.unprotected)
}
