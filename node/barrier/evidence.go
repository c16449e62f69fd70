package barrier

import (
	"cmp"
	"slices"

	"pveha/internal/ha"
)

// This file has the rule for absent nodes. A node needs quorum both to start a guest and to keep its watchdog from
// expiring, and a quorum needs the votes of other nodes. So what enough members can show about their last contact
// with an absent node is true of that node itself. They are enough if the remaining nodes cannot form a quorum.
//
// The members can show one of three things:
//   - They have not met the node since it was known to be down. Then it still is, because it starts no guest before
//     the members of its quorum have answered it.
//   - They have not met it since it issued a certain guest report. Then that report is its latest.
//   - They have not met it for the self-fencing timeout. Then it is down.
//
// The third does not combine with the other two. A record may lack a contact in the last seconds before a crash.
// That is too short for a start, but long enough to update a watchdog. crm/model/absent.pml checks the rule.
//
// A QDevice keeps no record, and is assumed to vote for the absent node whenever this node has no quorum. For a
// node that has had quorum all the time, its own record is enough.

// IsDown reports whether a node is known to run no guest under its watchdog, because it has been without quorum since
// it was switched off, fenced or reset.
func (b *Barrier) IsDown(node string) bool { return b.down[node] && !b.lostByAnother(node) }

// lostByAnother reports whether an online node has seen an offline one within the self-fencing timeout, and does not
// know it to be down. That overrules a conclusion which this node has kept through a short absence of its own.
func (b *Barrier) lostByAnother(node string) bool {
	for other, lost := range b.request.lost {
		if other != b.node && b.last.online[other] && slices.Contains(lost, node) {
			return true
		}
	}
	return false
}

// updateEvidence draws the conclusions that need no other node, and adds all conclusions to the record.
func (b *Barrier) updateEvidence(v view) {
	for node, online := range v.online {
		if online {
			delete(b.down, node)
			continue
		}
		if v.alwaysConsistent() {
			continue
		}
		c, latest := b.contacts.Nodes[node], b.reports.table[node].Version
		if c.Evidence == ha.EvidenceDown && c.Report != latest { // it may have been back without being seen
			delete(b.down, node)
			b.contacts.note(node, "", 0)
		}
		if b.refreshed-max(c.Since, b.contacts.QuorateSince) >= SelfFenceTimeout {
			b.down[node] = true
		}
		switch {
		case b.down[node]:
			b.contacts.note(node, ha.EvidenceDown, latest)
		case c.Evidence == "" && b.hasLastReport(node):
			b.contacts.note(node, ha.EvidenceWatched, latest)
		}
	}
	b.saveContacts()
}

// hasLastReport reports whether this daemon has the last report that a lost node has sent.
func (b *Barrier) hasLastReport(node string) bool {
	return b.lost(node) && !b.reports.failed && b.lastOnline[node] >= b.reports.completeSince+arrivalTime
}

// noteRollback is called at a join. If the own status no longer has the absence of a returning node, the
// copy of that node has won. This daemon then is a witness for no lost node, whose last report may have been
// sent when it could no longer reach the others.
func (b *Barrier) noteRollback(v view) {
	returned := slices.DeleteFunc(slices.Clone(b.missed), v.isOffline)
	if len(returned) == 0 {
		return
	}
	own, err := b.readStatus(b.node)
	forgotten := func(node string) bool {
		return !slices.Contains(own.Answer.Lost, node) && !slices.Contains(own.Answer.Down, node)
	}
	if err == nil && !slices.ContainsFunc(returned, forgotten) {
		return
	}
	b.reports.completeSince = b.env.Monotonic()
	for node, c := range b.contacts.Nodes {
		if c.Evidence == ha.EvidenceWatched {
			b.contacts.note(node, "", 0)
		}
	}
}

// reviewAbsent asks the members about the offline nodes that are not known to be down, at most once a second.
func (b *Barrier) reviewAbsent(v view) {
	open := v.nodes(func(node string) bool { return v.isOffline(node) && !b.IsDown(node) })
	if len(open) == 0 || v.alwaysConsistent() {
		return
	}
	// No event announces that a time has passed. A master that saw the node leave measures that time itself.
	if b.daemon == lrmDaemon && slices.ContainsFunc(open, func(node string) bool { return !b.sawLeave(node) }) {
		b.env.Poll()
	}
	if b.reviewed != b.refreshed && b.collectAnswers(v) {
		b.concludeDown(v)
	}
	b.reviewed = b.refreshed
}

// sawLeave reports whether this process has seen a node leave, and has had quorum ever since.
func (b *Barrier) sawLeave(node string) bool {
	at, met := b.lastOnline[node]
	return met && at >= b.quorateSince
}

// concludeDown finds the offline nodes that are down, given the answers.
func (b *Barrier) concludeDown(v view) {
	for _, node := range v.nodes(v.isOffline) {
		_, confirmed := b.confirmed(node)
		switch {
		case confirmed && !b.mayReturnAsSurvivor(v, node):
			b.request.off[node] = true
			b.down[node] = true
			b.VoidReport(node)
		case b.request.fenced[node]:
			b.request.off[node] = true
			b.down[node] = true
		case v.alwaysConsistent():
		case b.anotherHasConcluded(node), b.membersRecord(v, node, ha.EvidenceDown), b.membersOutlast(v, node), b.endedWithoutGuests(v, node):
			b.down[node] = true
		}
	}
}

// endedWithoutGuests reports whether the last thing that an offline node did was to end its LRM, with no guest left.
func (b *Barrier) endedWithoutGuests(v view, node string) bool {
	status, err := b.readStatus(node)
	if err != nil || !hasEnded(status) || !status.ListsGuests() {
		return false
	}
	noGuests := len(status.Guests) == 0 || status.Farewell != "" // the list may have a guest that was only expected
	return noGuests && b.checkListIntact(v, node)
}

// anotherHasConcluded reports whether an answer names a node as down. It may be from before this node last saw it.
func (b *Barrier) anotherHasConcluded(node string) bool {
	for _, answer := range b.request.answered {
		if slices.Contains(answer.Down, node) && !b.lost(node) {
			return true
		}
	}
	return false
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

// membersRecord reports whether enough members have at least the given evidence about the latest report of an
// absent node. A member that has booted may rely on the evidence of its witnesses.
func (b *Barrier) membersRecord(v view, node string, wanted ha.Evidence) bool {
	absences := b.collectAbsences(v, node)
	var latest int64
	for _, a := range absences {
		latest = max(latest, a.Report)
	}
	recorded := func(member string) bool {
		a := absences[member]
		strongEnough := a.Evidence == wanted || a.Evidence == ha.EvidenceDown
		return a.Report == latest && strongEnough
	}
	hasEvidence := func(member string) bool {
		return recorded(member) || slices.ContainsFunc(absences[member].Witnesses, recorded)
	}
	if latest != b.reports.table[node].Version && wanted == ha.EvidenceWatched {
		return false // the caller compares the files with the table
	}
	ownRecordSuffices := recorded(b.node) && b.heldQuorumSinceContact(node)
	return ownRecordSuffices || v.excludeQuorum(hasEvidence)
}

// heldQuorumSinceContact reports whether a node can have started no guest since this one last met it, whatever other
// nodes know. That is so if this node has had quorum ever since, or is the survivor.
func (b *Barrier) heldQuorumSinceContact(node string) bool {
	hadOnlyQuorum := b.sawLeave(node) && !b.last.allowsSplitBrain()
	return b.isSurvivorOf(node) || hadOnlyQuorum
}

// membersOutlast reports whether enough members have not met an absent node for the self-fencing timeout.
//
// A member that has just booted does not know for how long it was off. But if this node is its witness, the member
// went down before it could notice that this node had left, and this node knows when that was.
func (b *Barrier) membersOutlast(v view, node string) bool {
	absences := b.collectAbsences(v, node)
	status, err := b.readStatus(node)
	if err != nil {
		return false
	}
	selfFenceTimeout := cmp.Or(status.PublishedTimeouts(), ha.DefaultTimeouts).Fit(v.corosync.Hang(len(v.online))).SelfFenceTimeout()
	outlasts := func(member string) bool {
		wasOff := b.refreshed-b.contacts.Nodes[member].Since >= max(SelfFenceTimeout, selfFenceTimeout+v.maxHang())
		witnessedHere := member != b.node && slices.Contains(absences[member].Witnesses, b.node)
		knownToHaveBeenOff := wasOff && witnessedHere
		return absences[member].Expired || knownToHaveBeenOff
	}
	return absences[b.node].Expired && v.excludeQuorum(outlasts)
}

// collectAbsences returns what this node and the members that have answered say about an offline node.
func (b *Barrier) collectAbsences(v view, node string) map[string]ha.Absence {
	absences := map[string]ha.Absence{}
	for member, answer := range b.request.answered {
		if v.online[member] {
			absences[member] = answer.AbsenceOf(node)
		}
	}
	if b.daemon == lrmDaemon { // a CRM takes the answer of its node, which has the record from the disk
		absences[b.node] = b.describeAbsence(node)
	}
	return absences
}

// describeAbsence returns what the record says about an offline node.
func (b *Barrier) describeAbsence(node string) ha.Absence {
	c := b.contacts.Nodes[node]
	a := ha.Absence{Report: b.reports.table[node].Version, Expired: b.refreshed-c.Since >= SelfFenceTimeout, Witnesses: c.Inherited}
	if c.Report == a.Report { // a later report may show a contact that the record has missed
		a.Evidence = c.Evidence
	}
	return a
}

// describeAbsences returns [ha.Answer.Absent] and [ha.Answer.Watched].
func (b *Barrier) describeAbsences(v view) (absent map[string]ha.Absence, watched map[string]int64) {
	if v.alwaysConsistent() {
		return nil, nil
	}
	absent, watched = map[string]ha.Absence{}, map[string]int64{}
	for _, node := range v.nodes(v.isOffline) {
		absent[node] = b.describeAbsence(node)
		if b.hasLastReport(node) {
			watched[node] = b.reports.table[node].Version
		}
	}
	return absent, watched
}
