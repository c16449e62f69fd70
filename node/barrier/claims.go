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
	x := &b.exchange
	if !x.issues || !slices.Equal(x.unprotected, guests) {
		x.issues = true
		x.unprotected = slices.Clone(guests)
		x.run(b.members.view)
	}
	return x.table[b.node].Version
}

// HasEmptyReport reports whether the last report of this node is known to name no guest. It may be that of an
// earlier process.
func (b *Barrier) HasEmptyReport() bool {
	x := &b.exchange
	last := x.table[b.node]
	isLatest := !x.failed && last.Boot == x.boot && last.Version != 0 && last.Version == x.firstHand[b.node]
	return isLatest && len(last.Guests) == 0
}

// ReportGuests takes the guests that are on this node or may be started here. The LRM calls it before a
// start, and before it publishes its list. It keeps the map.
func (b *Barrier) ReportGuests(guests map[ha.SID]bool) {
	x := &b.exchange
	before := x.guests
	x.guests = guests
	for sid := range guests {
		if !before[sid] {
			x.upToDate = false
			x.run(b.members.view)
			return
		}
	}
}

// ReportUnwritten takes the guests of an LRM that has failed to write its status. Such an LRM may keep its watchdog
// from expiring, so its silence must not be taken for a reset. The list goes out with the next exchange, long before
// another node stops waiting.
func (b *Barrier) ReportUnwritten(guests []ha.SID) {
	x := &b.exchange
	x.unwritten = &unwrittenList{Time: b.env.Now(), Guests: guests}
	if x.upToDate && !x.unblocked {
		x.unwritten.Blocked = x.table[b.node].Version
	}
}

// ReportWritten withdraws that list.
func (b *Barrier) ReportWritten() {
	if x := &b.exchange; x.unwritten != nil {
		x.unwritten = nil
		x.next = 0
	}
}

// VoidReport withdraws the report of a node that a fence device or an administrator has confirmed off.
func (b *Barrier) VoidReport(node string) {
	x := &b.exchange
	if len(x.table[node].Guests) > 0 && b.members.isOffline(node) {
		x.table.void(node)
		x.run(b.members.view)
	}
}

// CollectClaims returns the guests that may run on a node although the files do not show it.
//
// A report that the node's LRM status already reflects makes no claim. The files then include
// whatever allowed the node to close its watchdog, so the master and the administrator have decided
// in the knowledge of it. In a cluster whose files were never rolled back, reports delay nothing.
func (b *Barrier) CollectClaims() ([]ha.Claim, error) {
	x := &b.exchange
	statuses, err := b.readClaimants()
	if err != nil {
		return nil, err
	}
	b.voidConfirmedReports(statuses)
	unprotected := x.table.claims(statuses)
	if len(unprotected) > 0 {
		x.next = min(x.next, b.env.Monotonic()+1) // another daemon may know that the claim has ended
	}
	return slices.Concat(b.skippedClaims(statuses), unprotected, b.unwrittenClaims(b.env.Monotonic())), nil
}

// readClaimants reads the statuses of the nodes that report unprotected guests, or whose lists still count although
// they were skipped.
func (b *Barrier) readClaimants() (map[string]*ha.LRMStatus, error) {
	statuses := map[string]*ha.LRMStatus{}
	for _, node := range slices.Concat(b.lists.skipped, slices.Sorted(maps.Keys(b.exchange.table))) {
		mayClaim := b.isSkipped(node) || len(b.exchange.table[node].Guests) > 0
		if !mayClaim || statuses[node] != nil {
			continue
		}
		status, _, err := b.readStatus(node)
		if err != nil {
			return nil, err
		}
		statuses[node] = status
	}
	return statuses, nil
}

// voidConfirmedReports ends the claims of the nodes that are confirmed off.
func (b *Barrier) voidConfirmedReports(statuses map[string]*ha.LRMStatus) {
	for _, node := range slices.Sorted(maps.Keys(statuses)) {
		if b.members.isOnline(node) || len(b.exchange.table[node].missingFrom(statuses[node])) == 0 {
			continue
		}
		if in, answered := b.collectAnswers(); answered && in.isConfirmed(node) {
			b.VoidReport(node)
		}
	}
}

// mayHaveStaleList reports whether a join may have rolled back the list of a node that may run guests.
func (b *Barrier) mayHaveStaleList(node string) bool {
	return !b.lists.answered[node] && !b.IsDown(node)
}

// isSkipped reports whether a node was not waited for, and has neither answered nor had the time to fence itself.
func (b *Barrier) isSkipped(node string) bool {
	return slices.Contains(b.lists.skipped, node) && b.mayHaveStaleList(node) && b.JoinedRecently()
}

func (b *Barrier) skippedClaims(statuses map[string]*ha.LRMStatus) (claims []ha.Claim) {
	for _, node := range slices.Sorted(maps.Keys(statuses)) {
		hasUnwrittenList := b.exchange.lists[node].Blocked != 0
		if b.isSkipped(node) && !hasUnwrittenList && !b.ListIsVoid(node, statuses[node]) {
			claims = append(claims, claimsOf(ha.Claim{Node: node}, slices.Sorted(maps.Keys(statuses[node].Guests)))...)
		}
	}
	return claims
}

func (b *Barrier) unwrittenClaims(now ha.Instant) (claims []ha.Claim) {
	for _, node := range slices.Sorted(maps.Keys(b.exchange.lists)) {
		list := b.exchange.lists[node]
		if b.mayHaveStaleList(node) && now.Sub(list.since) <= SelfFenceTimeout+exchangeInterval {
			claims = append(claims, claimsOf(ha.Claim{Node: node}, list.Guests)...)
		}
	}
	return claims
}

// claims returns the guests in the reports that the statuses of their nodes do not account for.
func (t reportTable) claims(statuses map[string]*ha.LRMStatus) (claims []ha.Claim) {
	for _, node := range slices.Sorted(maps.Keys(statuses)) {
		claims = append(claims, claimsOf(ha.Claim{Node: node, Unprotected: true}, t[node].missingFrom(statuses[node]))...)
	}
	return claims
}

func claimsOf(claim ha.Claim, guests []ha.SID) (claims []ha.Claim) {
	for _, claim.SID = range guests {
		claims = append(claims, claim)
	}
	return claims
}

// ListIsVoid reports whether a node has been off since its LRM wrote a status, and has taken on no guest since.
func (b *Barrier) ListIsVoid(node string, status *ha.LRMStatus) bool {
	report := b.exchange.table[node]
	return report.Void && report.Version == trustedReport(status)
}

// HasBootedSince reports whether a node has been off since its LRM wrote a status. The reports show that even if
// the node cannot write to the files.
func (b *Barrier) HasBootedSince(node string, status *ha.LRMStatus) bool {
	return b.exchange.table[node].isFromLaterBoot(status) || b.ListIsVoid(node, status)
}
