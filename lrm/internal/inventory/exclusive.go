package inventory

import (
	"maps"

	"pveha/internal/ha"
)

// A guest is kept if it has run here with its configuration, and since then its watchdog has stayed open and
// every status has ordered the guest to run here. No master can have given it to another node meanwhile:
// that takes either an order to this LRM or a reset. So after a crash it restarts without the lists of the
// other nodes, whatever a join has done to the files.

// NoteWatchdog is called in each round, with whether the watchdog has been open since the last.
func (inv *Inventory) NoteWatchdog(protected bool) {
	inv.protected = protected
	if !protected {
		clear(inv.exclusive)
	}
}

// dropExclusive is called with each manager status that is read.
func (inv *Inventory) dropExclusive(status *ha.ManagerStatus) {
	maps.DeleteFunc(inv.exclusive, func(sid ha.SID, _ bool) bool { return !inv.startedHere(status.ServiceStatus[sid]) })
}

// updateExclusive is called with each new list.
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

// reportGuests tells the roll call which guests are here, or may be started here.
func (inv *Inventory) reportGuests() {
	guests := make(map[ha.SID]bool, len(inv.guests))
	for sid := range inv.guests {
		guests[sid] = true
	}
	for sid, s := range inv.round.Manager.ServiceStatus {
		if inv.startedHere(s) {
			guests[sid] = true
		}
	}
	inv.env.ReportGuests(guests)
}
