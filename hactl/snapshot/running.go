package snapshot

import "pveha/internal/ha"

// Liveness is what the status files show about the process of a guest.
type Liveness int

// The values.
const (
	Unconfirmed Liveness = iota
	Running
	NotRunning
)

// LivenessOf says whether the guest of a service runs on any online node. The guest lists decide that, whatever the state of the
// service is. For an LRM without a list, only the master's flag confirms that it runs.
func (s *Snapshot) LivenessOf(sid ha.SID) Liveness {
	entry := s.Manager.ServiceStatus[sid]
	if entry == nil || !s.Quorate {
		return Unconfirmed
	}
	isExpected := false
	for node, lrm := range s.LRMs {
		p, isListed := lrm.Guests[sid]
		switch {
		case !isListed, !s.Online[node], s.silent(node), p.Role == ha.RoleStarting:
		case p.Role == ha.RoleIncoming && p.State == "", p.HoldsNoGuest():
			isExpected = true // the two lists of a migration are written at different times
		default:
			return Running
		}
	}
	lrm := s.LRM(entry.Node)
	switch {
	case !s.IsOnline(entry.Node), entry.State == ha.Recovery:
		return NotRunning
	case s.silent(entry.Node), isExpected && !s.hasWaitedToMove(sid, lrm):
		return Unconfirmed
	case lrm.ListsGuests(), entry.State == ha.Stopped:
		return NotRunning
	case entry.Running:
		return Running
	}
	return Unconfirmed
}

// hasWaitedToMove reports whether the LRM of a service has published an obstacle, so that no migration is just ending.
func (s *Snapshot) hasWaitedToMove(sid ha.SID, lrm *ha.LRMStatus) bool {
	wait := lrm.Waits[sid]
	return wait.Holds() && wait.For.Alerts() || lrm.WhyUnfit() != ""
}
