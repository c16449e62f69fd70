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
// until it left, or its LRM had ended. A new LRM issues a new version and then calls the roll, which makes
// the other daemons save that version.

// ReportGuests takes the guests that are on this node or may be started here. The LRM calls it before a
// start, and before it publishes its list. It keeps the map.
func (r *Barrier) ReportGuests(guests map[ha.SID]bool) {
	x := &r.reports
	before := x.guests
	x.guests = guests
	for sid := range guests {
		if !before[sid] {
			x.upToDate = false
			x.run(r.last)
			return
		}
	}
}

// silence is since when an online node has not answered, and what it had written last.
type silence struct {
	since   ha.Epoch
	written ha.Epoch
	version int64
}

// listIsIntact reports whether the files show all guests that a silent node may run under its watchdog.
func (r *Barrier) listIsIntact(v view, node string) bool {
	status, err := r.readStatus(node)
	if err != nil || status.Guests == nil || r.reports.failed {
		return false
	}
	latest := r.reports.table[node].Version
	silentForLong := v.online[node] && r.timeSilence(node, status.Timestamp, latest) >= SelfFenceTimeout
	switch {
	case r.call.fenced[node]:
		return true
	case r.seen < r.calm+arrivalTime:
		return false
	case silentForLong:
		return true // an open watchdog would have reset it, however many nodes have joined meanwhile
	case status.Answer.Report == 0 || status.Answer.Report != latest:
		return false
	case v.online[node]:
		// Any other LRM answers soon, or its node is reset. One that can continue alone has to be its own witness.
		alone := v.mayGoOn(func(other string) bool { return other != r.node && r.call.answered[other] == nil })
		return hasEnded(status) && (!alone || r.reports.firstHand[node] == latest)
	case v.mayGoOn(v.isOffline):
		return false // it may have issued versions that no member has received
	}
	return hasEnded(status) || r.wasWatched(v, node)
}

// noteFencing records that a master has fenced an offline node since the question, so that it runs no guest
// under its watchdog. A fencing that was already in the files may be an old one, which a join has brought back.
func (c *call) noteFencing(node string, master *ha.ManagerStatus) {
	_, seenUnfenced := c.fenced[node]
	switch {
	case master.MasterNode == "": // it could not be read
	case !master.Fenced[node].Away:
		c.fenced[node] = false
	case seenUnfenced:
		c.fenced[node] = true
	}
}

// timeSilence returns for how long a node has neither written its status nor issued a report.
func (r *Barrier) timeSilence(node string, written ha.Epoch, version int64) ha.Epoch {
	last, known := r.silent[node]
	if !known || last.written != written || last.version != version {
		last = silence{r.seen, written, version}
		r.silent[node] = last
	}
	return r.seen - last.since
}

// watched reports whether this daemon has the last report that a lost node has sent.
func (r *Barrier) watched(node string) bool {
	return r.lost(node) && !r.reports.failed && r.met[node] >= r.reports.completeSince+arrivalTime
}

// wasWatched reports whether this node or one that has answered has watched a lost node.
func (r *Barrier) wasWatched(v view, node string) bool {
	for other, answer := range r.call.answered {
		if v.online[other] && answer.Watched[node] == r.reports.table[node].Version {
			return true
		}
	}
	return r.watched(node)
}

// watchedVersions returns [ha.Answer.Watched].
func (r *Barrier) watchedVersions(v view) map[string]int64 {
	var versions map[string]int64
	for _, node := range v.nodes(r.watched) {
		if versions == nil {
			versions = map[string]int64{}
		}
		versions[node] = r.reports.table[node].Version
	}
	return versions
}

// noteRollback is called at a join. If the own status no longer has the absence of a returning node, the
// copy of that node has won. This daemon then vouches for no lost node, whose last report may have been
// sent when it could no longer reach the others.
func (r *Barrier) noteRollback(v view) {
	returned := slices.DeleteFunc(slices.Clone(r.missed), v.isOffline)
	if len(returned) == 0 {
		return
	}
	own, err := r.readStatus(r.node)
	for _, node := range returned {
		if err != nil || !slices.Contains(own.Answer.Lost, node) && !slices.Contains(own.Answer.Down, node) {
			r.reports.completeSince = r.env.Monotonic()
		}
	}
}

// trustIntactLists ends the wait for guest lists if all that are outstanding are intact.
func (r *Barrier) trustIntactLists(v view, outstanding []string) {
	intact := true
	for _, node := range outstanding {
		if !r.listIsIntact(v, node) { // each is looked at, so that its silence is timed
			intact = false
		}
	}
	if !intact {
		return
	}
	r.setListed(v)
	r.trusted = outstanding
}

// collectTrustedLists returns the guests of the nodes that were not waited for, until those have answered or
// have had the time to fence themselves.
func (r *Barrier) collectTrustedLists() ([]ha.Claim, error) {
	var claims []ha.Claim
	for _, node := range r.trusted {
		if r.relisted[node] || r.down[node] || !r.JoinedLately() {
			continue
		}
		status, err := r.readStatus(node)
		if err != nil {
			return nil, err
		}
		if r.ListIsVoid(node, status) {
			continue
		}
		for _, sid := range slices.Sorted(maps.Keys(status.Guests)) {
			claims = append(claims, ha.Claim{SID: sid, Node: node})
		}
	}
	return claims, nil
}
