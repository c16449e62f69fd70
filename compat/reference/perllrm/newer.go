package perllrm

import (
	"maps"

	"pveha/internal/ha"
)

// withOwnGuests returns the entries of the master, with a stand-in for each that may be about this
// node but does not say so in a known form, if its guest is here. The stand-in has no order. Like
// every entry in an unknown state, it makes the LRM hold lock and watchdog.
func (l *LRM) withOwnGuests(entries map[ha.SID]*ha.ServiceStatus) map[ha.SID]*ha.ServiceStatus {
	here := l.env.NodeName()
	var unclear []ha.SID
	for sid, s := range entries {
		if s.Node == "" && s.State != ha.Stopped || s.Node != here && s.Extra["target"] != nil {
			unclear = append(unclear, sid)
		}
	}
	if unclear == nil || !l.cfg.native() {
		return entries
	}
	configured, _, err := l.env.Services()
	entries = maps.Clone(entries)
	for _, sid := range unclear {
		last := l.services[sid]
		if configured[sid].Node == here || err != nil && last != nil && last.Node == here {
			entries[sid] = &ha.ServiceStatus{Node: here}
		}
	}
	return entries
}
