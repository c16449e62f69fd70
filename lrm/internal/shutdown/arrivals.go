package shutdown

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// A node that stops its guests takes no new one. It withdraws its acknowledgement of every incoming migration, which
// makes the source fail a migration that has not begun. It lets one finish that has begun, because a target process that is
// killed at the end of the transfer takes the guest with it.
//
// A guest may therefore arrive. The master then assigns the service to this node as unprotected, and could not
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

// ReceivesGuest reports whether the shutdown has to wait for the source of a migration that has begun.
func (s *Shutdown) ReceivesGuest() bool { return !s.Failed() && len(s.transfers()) > 0 }

// transfers returns the services that have their target process here, and whose source is still sending them.
func (s *Shutdown) transfers() []ha.SID {
	return slices.DeleteFunc(s.RefusedArrivals(), func(sid ha.SID) bool {
		entry := s.round.LocalServices[sid]
		return entry.State != ha.Migrate || s.round.HasNoProcess(sid) || s.hasArrived(sid) || s.sourceHasEnded(entry)
	})
}

// hasArrived reports whether the configuration is known to be here. A stop then waits for the lock of the migration.
func (s *Shutdown) hasArrived(sid ha.SID) bool {
	configured, _, err := s.env.Services()
	return err == nil && configured[sid].Node == s.round.Node
}

// sourceHasEnded reports whether the source of a migration is known to have left the cluster or to have a result.
func (s *Shutdown) sourceHasEnded(entry *ha.ServiceStatus) bool {
	if online, err := s.env.Online(); err == nil && !online[entry.Node] {
		return true
	}
	source, err := s.env.ReadLRMStatus(entry.Node)
	if err != nil {
		return false
	}
	_, hasResult := source.Results[entry.UID]
	return hasResult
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
