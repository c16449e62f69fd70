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
func (c *census) NoteWatchdog(protected bool) {
	c.protected = protected
	if !protected {
		clear(c.exclusive)
	}
}

// dropExclusive is called with each manager status that is read.
func (c *census) dropExclusive(status *ha.ManagerStatus) {
	maps.DeleteFunc(c.exclusive, func(sid ha.SID, _ bool) bool { return !c.startedHere(status.ServiceStatus[sid]) })
}

// updateExclusive is called with each new list.
func (c *census) updateExclusive() {
	for sid, p := range c.guests {
		if p.Role == ha.RoleStarting {
			continue
		}
		if c.protected && p == (ha.Presence{}) && c.startedHere(c.round.Manager.ServiceStatus[sid]) {
			c.exclusive[sid] = true
		} else {
			delete(c.exclusive, sid)
		}
	}
}

func (c *census) startedHere(s *ha.ServiceStatus) bool {
	return s != nil && s.State == ha.Started && s.Node == c.round.Node
}

// reportGuests tells the roll call which guests are here, or may be started here.
func (c *census) reportGuests() {
	guests := make(map[ha.SID]bool, len(c.guests))
	for sid := range c.guests {
		guests[sid] = true
	}
	for sid, s := range c.round.Manager.ServiceStatus {
		if c.startedHere(s) {
			guests[sid] = true
		}
	}
	c.env.ReportGuests(guests)
}
