package barrier

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// ReportUnprotected tells the other nodes which managed guests run here without a watchdog, and returns
// the version for [ha.Answer.Report]. The LRM calls it before it closes its watchdog, and whenever it
// has listed its guests. They are sorted.
func (r *Barrier) ReportUnprotected(guests []ha.SID) (version int64) {
	x := &r.reports
	if !x.issues || !slices.Equal(x.unprotected, guests) {
		x.issues = true
		x.unprotected = slices.Clone(guests)
		x.run(r.last)
	}
	return x.table[r.node].Version
}

// ReportUnwritten takes the guests of an LRM that has failed to write its status, and nil after a
// success. Such an LRM may keep its watchdog from expiring, so its silence must not be taken for a
// reset. The list goes out with the next exchange, long before another node stops waiting.
func (r *Barrier) ReportUnwritten(guests []ha.SID) {
	x := &r.reports
	switch {
	case len(guests) > 0:
		x.unwritten = &unwrittenList{Time: r.env.Now(), Guests: guests}
	case x.unwritten != nil:
		x.unwritten = nil
		x.next = 0
	}
}

// VoidReport withdraws the report of a node that a fence device or an administrator has confirmed off.
func (r *Barrier) VoidReport(node string) {
	x := &r.reports
	if len(x.table[node].Guests) > 0 && r.last.isOffline(node) {
		x.table.void(node)
		x.run(r.last)
	}
}

// CollectClaims returns the guests that may run on a node although the files do not show it.
//
// A report that the node's LRM status already reflects makes no claim. The files then include
// whatever allowed the node to close its watchdog, so the master and the administrator have decided
// in the knowledge of it. In a cluster whose files were never rolled back, reports delay nothing.
func (r *Barrier) CollectClaims() ([]ha.Claim, error) {
	x := &r.reports
	claims, err := r.collectTrustedLists()
	if err != nil {
		return nil, err
	}
	for _, node := range slices.Sorted(maps.Keys(x.table)) {
		if len(x.table[node].Guests) == 0 {
			continue
		}
		status, err := r.env.ReadLRMStatus(node)
		if ha.OfOneFile(err) {
			status = &ha.LRMStatus{}
		} else if err != nil {
			return nil, err
		}
		guests := x.table[node].missingFrom(status)
		if len(guests) > 0 && r.last.isOffline(node) && r.listen(r.last) {
			if _, confirmed := r.confirmed(node); confirmed {
				r.VoidReport(node)
				continue
			}
		}
		if len(guests) > 0 {
			x.next = min(x.next, r.env.Monotonic()+1) // another daemon may know that the claim has ended
		}
		for _, sid := range guests {
			claims = append(claims, ha.Claim{SID: sid, Node: node, Unprotected: true})
		}
	}
	for _, node := range slices.Sorted(maps.Keys(x.lists)) {
		list := x.lists[node]
		// A node that has answered since the last join has a list in the files that was not rolled back.
		if r.relisted[node] || r.down[node] || r.env.Monotonic()-list.since > SelfFenceTimeout+exchangeInterval {
			continue
		}
		for _, sid := range list.Guests {
			claims = append(claims, ha.Claim{SID: sid, Node: node})
		}
	}
	return claims, nil
}

// ListIsVoid reports whether a node has been off since its LRM wrote a status with its watchdog closed.
func (r *Barrier) ListIsVoid(node string, status *ha.LRMStatus) bool {
	report := r.reports.table[node]
	return report.Void && report.Version == status.Answer.Report
}

// IsDown reports whether a node is confirmed off, or has been offline for long enough to fence itself.
func (r *Barrier) IsDown(node string) bool { return r.down[node] && !r.lostByAnother(node) }
