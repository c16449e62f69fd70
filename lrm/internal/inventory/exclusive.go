package inventory

import (
	"maps"

	"pveha/internal/ha"
)

// A guest is exclusive to this node if it has run here with its configuration, the watchdog has stayed open since
// then, and every manager status since then has had it started here. No master can have given such a guest to
// another node, because that requires either a command to this LRM or a reset. After a crash it can therefore be
// restarted without waiting for fresh guest lists, whatever a join has done to the files.

// NoteWatchdog records whether the watchdog has stayed open since the previous round. It is called in every round.
func (inv *Inventory) NoteWatchdog(protected bool) {
	inv.protected = protected
	if !protected {
		clear(inv.exclusive)
	}
}

// dropExclusive ends the exclusivity of guests that a manager status no longer has started here. It must see every
// status that is read.
func (inv *Inventory) dropExclusive(status *ha.ManagerStatus) {
	maps.DeleteFunc(inv.exclusive, func(sid ha.SID, _ bool) bool { return !inv.startedHere(status.ServiceStatus[sid]) })
}

// updateExclusive updates the exclusive guests after a scan.
func (inv *Inventory) updateExclusive() {
	for sid, p := range inv.guests {
		if p.Role == ha.RoleStarting {
			continue
		}
		if inv.protected && p == (ha.Presence{}) && inv.startedHere(inv.round.Manager.ServiceStatus[sid]) {
			inv.exclusive[sid] = true
		} else {
			delete(inv.exclusive, sid)
		}
	}
}

func (inv *Inventory) startedHere(s *ha.ServiceStatus) bool {
	return s != nil && s.State == ha.Started && s.Node == inv.round.Node
}

// reportGuests passes the guests that are here, or may be started here, to the sync barrier.
func (inv *Inventory) reportGuests() {
	guests := make(map[ha.SID]bool, len(inv.guests))
	for sid := range inv.guests {
		guests[sid] = true
	}
	for sid, s := range inv.round.LocalEntries {
		if inv.startedHere(s) {
			guests[sid] = true
		}
	}
	inv.env.ReportGuests(guests)
}
