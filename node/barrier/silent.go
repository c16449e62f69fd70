package barrier

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// After a join, starts wait for a silent node because its list may have been rolled back. Most joins roll
// nothing back, and the version of the node's guest report shows that: an LRM issues a new version before
// it takes on a guest, and the versions are kept outside the files. If the status in the files has the
// latest version, the node has no guest that the files do not show. Then only the guests on its list are in
// question, and all others start at once.
//
// This needs a reason to believe that the latest version is known. Either the records of the members
// show that (evidence.go), or the node's LRM had ended. A new LRM issues a new version and then starts a barrier, which makes
// the other daemons save that version.

// ReportGuests takes the guests that are on this node or may be started here. The LRM calls it before a
// start, and before it publishes its list. It keeps the map.
func (b *Barrier) ReportGuests(guests map[ha.SID]bool) {
	x := &b.reports
	before := x.guests
	x.guests = guests
	for sid := range guests {
		if !before[sid] {
			x.upToDate = false
			x.run(b.last)
			return
		}
	}
}

// silence records since when an online node has not answered, and what it wrote last.
type silence struct {
	since   ha.Epoch
	written ha.Epoch
	version int64
}

// checkListIntact reports whether the files show all guests that a silent node may run under its watchdog.
func (b *Barrier) checkListIntact(v view, node string) bool {
	status, err := b.readStatus(node)
	if err != nil || !status.ListsGuests() || b.reports.failed {
		return false
	}
	latest := b.reports.table[node].Version
	silentForLong := v.online[node] && b.timeSilence(node, status.Timestamp, latest) >= SelfFenceTimeout
	switch {
	case b.refreshed < b.stableSince+arrivalTime:
		return false
	case silentForLong:
		return true // an open watchdog would have reset it, however many nodes have joined meanwhile
	case status.Answer.Report == 0 || status.Answer.Report != latest:
		return false
	case v.online[node]:
		// An LRM that has not exited answers soon, or its node is reset. If the silent nodes could
		// have quorum, the version must come from the node itself.
		alone := v.canHaveQuorum(func(other string) bool { return other != b.node && b.request.answered[other] == nil })
		versionIsCertain := !alone || b.reports.firstHand[node] == latest
		return hasEnded(status) && versionIsCertain
	case hasEnded(status) && !v.canHaveQuorum(v.isOffline): // a new LRM there cannot have passed the barrier
		return true
	case hasEnded(status) && b.isSurvivorOf(node): // the same
		return true
	}
	return b.membersRecord(v, node, ha.EvidenceWatched)
}

// timeSilence returns for how long a node has neither written its status nor issued a report.
func (b *Barrier) timeSilence(node string, written ha.Epoch, version int64) ha.Epoch {
	last, known := b.silent[node]
	if !known || last.written != written || last.version != version {
		last = silence{b.refreshed, written, version}
		b.silent[node] = last
	}
	return b.refreshed - last.since
}

// trustIntactLists ends the wait for guest lists if all that are outstanding are intact.
func (b *Barrier) trustIntactLists(v view, outstanding []string) {
	intact := true
	for _, node := range outstanding {
		if !b.checkListIntact(v, node) { // each is looked at, so that its silence is timed
			intact = false
		}
	}
	if !intact {
		return
	}
	b.setListed(v)
	b.trusted = outstanding
}

// collectTrustedLists returns the guests of the nodes that were not waited for, until those have answered or
// have had the time to fence themselves.
func (b *Barrier) collectTrustedLists() ([]ha.Claim, error) {
	var claims []ha.Claim
	for _, node := range b.trusted {
		if b.relisted[node] || b.down[node] || !b.JoinedLately() {
			continue
		}
		status, err := b.readStatus(node)
		if err != nil {
			return nil, err
		}
		if b.ListIsVoid(node, status) {
			continue
		}
		for _, sid := range slices.Sorted(maps.Keys(status.Guests)) {
			claims = append(claims, ha.Claim{SID: sid, Node: node})
		}
	}
	return claims, nil
}
