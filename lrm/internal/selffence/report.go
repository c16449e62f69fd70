package selffence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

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
