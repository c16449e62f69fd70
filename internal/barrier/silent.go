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
// doubt, and all others start at once.
//
// This needs a reason to believe that the latest version is known. Either a member has watched the node
// until it left, or its LRM had ended. A new LRM issues a new version and then starts a barrier, which makes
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
	if err != nil || status.Guests == nil || b.reports.failed {
		return false
	}
	latest := b.reports.table[node].Version
	silentForLong := v.online[node] && b.timeSilence(node, status.Timestamp, latest) >= SelfFenceTimeout
	switch {
	case b.request.fenced[node]:
		return true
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
		return hasEnded(status) && (!alone || b.reports.firstHand[node] == latest)
	case v.canHaveQuorum(v.isOffline):
		return false // it may have issued versions that no member has received
	}
	return hasEnded(status) || b.wasWatched(v, node)
}

// noteFencing records that a master has fenced an offline node since the request, so that it runs no guest
// under its watchdog. A fencing that was already in the files may be an old one, which a join has brought back.
func (req *request) noteFencing(node string, master *ha.ManagerStatus) {
	_, seenUnfenced := req.fenced[node]
	switch {
	case master.MasterNode == "": // it could not be read
	case !master.Fenced[node].Away:
		req.fenced[node] = false
	case seenUnfenced:
		req.fenced[node] = true
	}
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

// watched reports whether this daemon has the last report that a lost node has sent.
func (b *Barrier) watched(node string) bool {
	return b.lost(node) && !b.reports.failed && b.lastOnline[node] >= b.reports.completeSince+arrivalTime
}

// wasWatched reports whether this node or one that has answered has watched a lost node.
func (b *Barrier) wasWatched(v view, node string) bool {
	for other, answer := range b.request.answered {
		if v.online[other] && answer.Watched[node] == b.reports.table[node].Version {
			return true
		}
	}
	return b.watched(node)
}

// watchedVersions returns [ha.Answer.Watched].
func (b *Barrier) watchedVersions(v view) map[string]int64 {
	var versions map[string]int64
	for _, node := range v.nodes(b.watched) {
		if versions == nil {
			versions = map[string]int64{}
		}
		versions[node] = b.reports.table[node].Version
	}
	return versions
}

// noteRollback is called at a join. If the own status no longer has the absence of a returning node, the
// copy of that node has won. This daemon then vouches for no lost node, whose last report may have been
// sent when it could no longer reach the others.
func (b *Barrier) noteRollback(v view) {
	returned := slices.DeleteFunc(slices.Clone(b.missed), v.isOffline)
	if len(returned) == 0 {
		return
	}
	own, err := b.readStatus(b.node)
	for _, node := range returned {
		if err != nil || !slices.Contains(own.Answer.Lost, node) && !slices.Contains(own.Answer.Down, node) {
			b.reports.completeSince = b.env.Monotonic()
		}
	}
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
