package barrier

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// ReportUnprotected publishes which managed guests run here without a watchdog, and returns the
// version for [ha.Answer.Report]. The LRM calls it before it closes its watchdog, and whenever it
// has listed its guests. guests must be sorted.
func (b *Barrier) ReportUnprotected(guests []ha.SID) (version int64) {
	x := &b.reports
	if !x.issues || !slices.Equal(x.unprotected, guests) {
		x.issues = true
		x.unprotected = slices.Clone(guests)
		x.run(b.last)
	}
	return x.table[b.node].Version
}

// ReportUnwritten takes the guests of an LRM that has failed to write its status, and nil after a
// success. Such an LRM may keep its watchdog from expiring, so its silence must not be taken for a
// reset. The list goes out with the next exchange, long before another node stops waiting.
func (b *Barrier) ReportUnwritten(guests []ha.SID) {
	x := &b.reports
	switch {
	case len(guests) > 0:
		x.unwritten = &unwrittenList{Time: b.env.Now(), Guests: guests}
	case x.unwritten != nil:
		x.unwritten = nil
		x.next = 0
	}
}

// VoidReport withdraws the report of a node that a fence device or an administrator has confirmed off.
func (b *Barrier) VoidReport(node string) {
	x := &b.reports
	if len(x.table[node].Guests) > 0 && b.last.isOffline(node) {
		x.table.void(node)
		x.run(b.last)
	}
}

// CollectClaims returns the guests that may run on a node although the files do not show it.
//
// A report that the node's LRM status already reflects makes no claim. The files then include
// whatever allowed the node to close its watchdog, so the master and the administrator have decided
// in the knowledge of it. In a cluster whose files were never rolled back, reports delay nothing.
func (b *Barrier) CollectClaims() ([]ha.Claim, error) {
	x := &b.reports
	claims, err := b.collectTrustedLists()
	if err != nil {
		return nil, err
	}
	for _, node := range slices.Sorted(maps.Keys(x.table)) {
		if len(x.table[node].Guests) == 0 {
			continue
		}
		status, err := b.env.ReadLRMStatus(node)
		if ha.OfOneFile(err) {
			status = &ha.LRMStatus{}
		} else if err != nil {
			return nil, err
		}
		guests := x.table[node].missingFrom(status)
		if len(guests) > 0 && b.last.isOffline(node) && b.collectAnswers(b.last) {
			if _, confirmed := b.confirmed(node); confirmed {
				b.VoidReport(node)
				continue
			}
		}
		if len(guests) > 0 {
			x.next = min(x.next, b.env.Monotonic()+1) // another daemon may know that the claim has ended
		}
		for _, sid := range guests {
			claims = append(claims, ha.Claim{SID: sid, Node: node, Unprotected: true})
		}
	}
	for _, node := range slices.Sorted(maps.Keys(x.lists)) {
		list := x.lists[node]
		// A node that has answered since the last join has a list in the files that was not rolled back.
		if b.relisted[node] || b.down[node] || b.env.Monotonic()-list.since > SelfFenceTimeout+exchangeInterval {
			continue
		}
		for _, sid := range list.Guests {
			claims = append(claims, ha.Claim{SID: sid, Node: node})
		}
	}
	return claims, nil
}

// ListIsVoid reports whether a node has been off since its LRM wrote a status, and has taken on no guest since.
func (b *Barrier) ListIsVoid(node string, status *ha.LRMStatus) bool {
	report := b.reports.table[node]
	return report.Void && report.Version == status.Answer.Report
}

// HasBootedSince reports whether a node has been off since its LRM wrote a status. The reports show that even if
// the node cannot write to the files.
func (b *Barrier) HasBootedSince(node string, status *ha.LRMStatus) bool {
	report := b.reports.table[node]
	if status.Answer.Report == 0 { // its LRM issues no reports
		return false
	}
	fromLaterBoot := report.Version > status.Answer.Report && report.Boot != status.Boot
	return fromLaterBoot || b.ListIsVoid(node, status)
}
