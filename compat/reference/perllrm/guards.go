package perllrm

import (
	"slices"

	"pveha/internal/ha"
)

// guards returns the UIDs of the orders for which this LRM tells the master that the guest is
// stopped or under the watchdog of this node, see [ha.LRMStatus.Guards].
func (l *LRM) guards() []string {
	if !l.cfg.native() {
		return nil
	}
	uids := []string{}
	for sid, s := range l.services {
		if s.UID != "" && l.vouchesFor(sid, s) {
			uids = append(uids, s.UID)
		}
	}
	slices.Sort(uids)
	return uids
}

// vouchesFor reports whether the order of a service belongs among the guards.
func (l *LRM) vouchesFor(sid ha.SID, s *ha.ServiceStatus) bool {
	here, protects := l.env.NodeName(), l.holdsLock() && l.lock.Armed()
	switch {
	case s.ArrivesAt(here):
		return protects && !l.stopping // the LRM of the source waits for this, see targetIsReady
	case s.Node != here || s.Guarded || l.mode == ha.ModeDisarm || l.stopping:
		return false
	case (s.State == ha.Stopped || s.State == ha.Error) && l.manager.Proofs != nil: // for any other master the look would be wasted
		alive, known := l.env.GuestAlive(sid)
		return known && !alive && l.orders.queue[sid] == nil
	}
	return protects && s.State.KeepsWatchdog()
}

// announceGuards writes the status if it has a new guard. It comes before any order is carried
// out: if the node dies meanwhile, the master knows that the lock is proof.
func (l *LRM) announceGuards() {
	if slices.ContainsFunc(l.guards(), func(uid string) bool {
		_, written := slices.BinarySearch(l.written.guards, uid)
		return !written
	}) {
		l.writeStatus()
	}
}
