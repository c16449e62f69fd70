package barrier

import (
	"maps"

	"pveha/internal/ha"
	"pveha/node/barrier/seal"
)

// absentNodes decides which offline nodes are down, which means that they run no guest under their watchdog.
//
// A node needs quorum both to start a guest and to keep its watchdog from expiring. Before its first start in a quorum
// it also waits until a quorum of LRMs has answered it, or for the self-fencing timeout. So it cannot start a guest
// unnoticed by the LRMs that keep watching, if every quorum has one of them. crm/model/absent.pml checks this.
//
// Invariants:
//   - No entry of contacts is older than the last time that the membership went unwatched for [seal.MaxGap].
//   - An entry is made only on a current replica, and only if the members have quorum by corosync.conf.
//   - A conclusion that is not in contacts ends at the next join, and no other node learns of it.
type absentNodes struct {
	contacts map[string]ha.Contact // the record of contacts
	watched  ha.Instant            // when the membership was last read
	// resumedAt is the version of the membership in which the previous process has handed over, until the first view.
	resumedAt int64
	// interruption is the current loss of quorum, if the record may outlast it.
	interruption *interruption

	since     map[string]ha.Instant // since when this node has had quorum without each offline node
	concluded map[string]bool       // the nodes that were found to be down since the last join
}

func newAbsentNodes() absentNodes {
	return absentNodes{contacts: map[string]ha.Contact{}, since: map[string]ha.Instant{}, concluded: map[string]bool{}}
}

// resume continues the record of the previous process.
func (a *absentNodes) resume(h seal.Handover) {
	a.contacts = h.Contacts
	a.watched = h.Stopped
	a.resumedAt = h.Membership
}

// isDown reports whether a node is known to be down now.
func (a *absentNodes) isDown(node string) bool { return a.concluded[node] || a.isDownOnRecord(node) }

func (a *absentNodes) isDownOnRecord(node string) bool {
	return a.contacts[node].Down && a.contacts[node].Quorate
}

// watch is called whenever the membership has been read.
func (a *absentNodes) watch(now ha.Instant) {
	if now.Sub(a.watched) >= seal.MaxGap {
		clear(a.contacts)
	}
	a.watched = now
}

// loseQuorum keeps only what is true of this node's own contacts, because others may have quorum now.
func (a *absentNodes) loseQuorum() {
	for node, c := range a.contacts {
		c.Quorate = false
		a.contacts[node] = c
	}
	clear(a.since)
	clear(a.concluded)
}

// advance takes the next view.
func (a *absentNodes) advance(last, next view, c change) {
	a.watch(next.now)
	onlyRestarted := a.resumedAt != 0 && a.resumedAt == next.version
	a.resumedAt = 0
	if c == newQuorum && !onlyRestarted {
		a.loseQuorum()
	}
	if c >= join {
		clear(a.concluded)
		// A node that has come and gone has caused two changes. It may have updated its watchdog meanwhile.
		mayHideAVisit := next.version-last.version != 1
		if mayHideAVisit || last.isMinority() {
			clear(a.since)
		}
	}
	for node, online := range next.online {
		if online {
			delete(a.since, node)
			a.noteReturn(node)
		} else if _, timed := a.since[node]; !timed {
			a.since[node] = next.now
		}
	}
}

func (a *absentNodes) noteReturn(node string) {
	delete(a.concluded, node)
	if c := a.contacts[node]; c.Down {
		c.Down = false
		a.contacts[node] = c
	}
}

// record brings the record of contacts up to date with the guest reports and the conclusions.
func (a *absentNodes) record(m membership, r *reports, current bool) {
	if m.alwaysConsistent() {
		return
	}
	mayAdd := current && !m.isMinority()
	for node, online := range m.online {
		c, known := a.contacts[node]
		latest := max(c.Report, r.table[node].Version)
		hasRunSince := known && latest > c.Report
		if hasRunSince && c.Down {
			delete(a.concluded, node)
		}
		switch {
		case node == m.local:
		case online && r.failed: // this node may miss a report
			delete(a.contacts, node)
		case mayAdd && online && r.hasFirstHand(m, node):
			a.contacts[node] = ha.Contact{Report: latest, Quorate: true}
		case mayAdd && a.concluded[node]:
			a.contacts[node] = ha.Contact{Report: latest, Quorate: true, Down: true}
		case hasRunSince:
			a.contacts[node] = ha.Contact{Report: latest, Quorate: c.Quorate}
		}
	}
}

// conclude finds the offline nodes that are down.
func (a *absentNodes) conclude(in inputs, s *survivor) {
	for _, node := range in.nodes(in.isOffline) {
		if a.hasEvidence(in, s, node) {
			a.concluded[node] = true
		}
	}
}

// hasEvidence has all the reasons for which an offline node is down.
func (a *absentNodes) hasEvidence(in inputs, s *survivor, node string) bool {
	isOffNow := in.isConfirmed(node) || in.request.nodes[node].fenced
	switch {
	case isOffNow && !in.mayReturnAsSurvivor(node):
		return true
	case in.alwaysConsistent():
		return false
	case in.now.Sub(a.since[node]) >= SelfFenceTimeout:
		return true
	case a.stayedDown(in, s, node):
		return true
	}
	status := in.statuses[node]
	noGuests := len(status.Guests) == 0 || status.Farewell != "" // the list may have a guest that was only expected
	return noGuests && a.stayedEnded(in, s, node)
}

// stayedDown reports whether enough members have not met a node since it was down.
func (a *absentNodes) stayedDown(in inputs, s *survivor, node string) bool {
	if in.seenSince(node, in.request.sent) {
		return false // an answer may be from before that
	}
	entries, latest := a.collect(in, node)
	maps.DeleteFunc(entries, func(_ string, c ha.Contact) bool { return !c.Down || c.Report != latest })
	return coverEveryQuorum(entries, in.view, s.hasMissedNothingOf(node))
}

// stayedEnded reports whether the status of an offline node shows that its LRM has ended, and enough members have
// seen no later LRM there. The status then lists all guests that the node may run.
func (a *absentNodes) stayedEnded(in inputs, s *survivor, node string) bool {
	status := in.statuses[node]
	entries, latest := a.collect(in, node)
	isLatest := isAsRecentAs(status, latest) && !in.reports.failed
	return isLatest && status.HasEnded() && coverEveryQuorum(entries, in.view, s.hasMissedNothingOf(node))
}

// collect returns the entries for a node by member, and the highest version of its guest report that any of them has.
// A CRM gets no record from its predecessor, and so uses the answer of its own node too.
func (a *absentNodes) collect(in inputs, node string) (entries map[string]ha.Contact, latest int64) {
	entries = map[string]ha.Contact{}
	latest = max(in.reports.table[node].Version, a.contacts[node].Report)
	for member, seen := range in.request.nodes {
		if seen.answer == nil || in.isOffline(member) {
			continue
		}
		if c, known := seen.answer.Contacts[node]; known {
			entries[member] = c
			latest = max(latest, c.Report)
		}
	}
	if c, known := a.contacts[node]; known && !entries[in.local].Down {
		entries[in.local] = c
	}
	return entries, latest
}

// coverEveryQuorum reports whether each quorum in which an absent node can have started a guest had one of the members
// with these entries. A QDevice keeps no record, so in a pair that depends on the rule for the survivor.
func coverEveryQuorum(entries map[string]ha.Contact, v view, isSurvivor bool) bool {
	for _, c := range entries {
		if c.Quorate {
			return true
		}
	}
	hasEntry := func(member string) bool {
		_, has := entries[member]
		return has
	}
	if isSurvivor && hasEntry(v.local) {
		return true
	}
	return v.excludeQuorum(hasEntry)
}

// published returns [ha.Answer.Contacts].
func (a *absentNodes) published(v view) map[string]ha.Contact {
	entries := maps.Clone(a.contacts)
	maps.DeleteFunc(entries, func(node string, _ ha.Contact) bool {
		online, inCluster := v.online[node]
		return online || !inCluster
	})
	if len(entries) == 0 {
		return nil
	}
	return entries
}
