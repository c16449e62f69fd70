package shutdown

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// A node that stops its guests takes no new one. It withdraws its acknowledgement of every incoming migration, which
// makes the source fail a migration that has not begun, and it kills the target process of one that has.
//
// The guest may arrive nevertheless. The master then assigns the service to this node as unprotected, and could not
// recover it without the administrator. The LRM therefore stays until the master has ended the migration, stops the
// guest, and acknowledges the command that follows.

// arrivalTimeout is how many seconds a node whose guests are stopped waits for the master to end an incoming
// migration. It covers a round of the Perl LRM and of the Perl master, and the clean-up on the source.
const arrivalTimeout = 30

// StopsGuests reports whether the node is going down and stops its guests, instead of having them moved away.
func (s *Shutdown) StopsGuests() bool { return s.node != nil && s.mode != ha.ModeMaintenance }

// AcceptsGuests reports whether the LRM is going to keep its lock and its watchdog for a guest that is migrated
// here. An LRM that restarts keeps them until the guest is frozen, and one in maintenance until it has left again.
func (s *Shutdown) AcceptsGuests() bool {
	exitsDisarmed := s.requested && s.mode == ha.ModeDisarm
	return !exitsDisarmed && !s.StopsGuests()
}

// RefusedArrivals returns the sorted services whose migration to this node the master has not ended, although the node
// stops its guests.
func (s *Shutdown) RefusedArrivals() []ha.SID {
	if !s.StopsGuests() {
		return nil
	}
	var arrivals []ha.SID
	for sid, entry := range s.round.LocalServices {
		if entry.ArrivesAt(s.round.Node) {
			arrivals = append(arrivals, sid)
		}
	}
	slices.Sort(arrivals)
	return arrivals
}

// RejectArrivals queues a stop for the target process of each refused migration. It does not wait for the stops of the
// node's own guests, because a guest that has not arrived yet keeps running on its source.
func (s *Shutdown) RejectArrivals() {
	if s.Failed() {
		return
	}
	for _, sid := range s.RefusedArrivals() {
		if s.round.IsRunning(sid) && !s.queue.Has(sid) {
			s.queue.Stop(sid)
		}
	}
}

// TickArrivalTimeout reports whether the LRM has no more reason to wait for incoming migrations: all have ended, or
// arrivalTimeout is over. The first call that finds one starts the timer.
func (s *Shutdown) TickArrivalTimeout() bool {
	if len(s.RefusedArrivals()) == 0 {
		return true
	}
	now := s.env.Monotonic()
	if s.node.arrivalsSince == 0 {
		s.node.arrivalsSince = now
	}
	return now.Sub(s.node.arrivalsSince) >= arrivalTimeout
}

// WithoutRejected returns a guest list without the expected guests whose target process this shutdown has ended. They
// cannot arrive any more, because a source sends a guest again only after a new acknowledgement. If they stayed
// listed, a master that loses the source would assign them to this node.
func (s *Shutdown) WithoutRejected(guests map[ha.SID]ha.Presence) map[ha.SID]ha.Presence {
	if !s.StopsGuests() {
		return guests
	}
	remaining := maps.Clone(guests)
	maps.DeleteFunc(remaining, func(sid ha.SID, p ha.Presence) bool {
		return p.Role == ha.RoleIncoming && s.HasStopped(sid) && s.round.IsStopped(sid)
	})
	return remaining
}
