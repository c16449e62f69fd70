package barrier

import (
	"maps"

	"pveha/internal/ha"
)

// interruption is a loss of quorum that the record of contacts may outlast.
//
// The typical case is a clean shutdown that ends the quorum, after which a node without a record restores it. The node
// that has shut down might have had a quorum with that one meanwhile, but it cannot have got a guest there:
//   - It had to join that quorum. After a join, no guest is started or migrated until each absent node is down.
//   - This node had passed the barrier and held its lock, so it may have been running any guest. It therefore did not
//     count as down before its self-fencing timeout had passed.
//
// An entry that was [ha.Contact.Quorate] at the loss is therefore so again if quorum returns within that timeout.
// crm/model/absent.pml checks this.
type interruption struct {
	quorateSince ha.Instant // the start of the period of quorum that has ended
	lastView     ha.Instant // in that period
	// wasOnline has the nodes whose entry may become valid again, and whether each was a member in that view.
	wasOnline map[string]bool
}

// interrupt is called for a loss of quorum, before the record and the guest lists reflect it. last is the latest view.
// Further calls during the same loss change nothing.
func (a *absentNodes) interrupt(last membership, lists *guestLists) {
	// A half that can continue alone may skip the wait for the other, see [survivor].
	isAwaited := lists.trusted && !last.canHaveQuorum(last.isOffline)
	wasOnline := map[string]bool{}
	for node, c := range a.contacts {
		// The status of a member that has not answered since the last join may be from an earlier boot.
		isKnown := last.isOffline(node) || lists.answered[node]
		if c.Quorate && isKnown {
			wasOnline[node] = last.isOnline(node)
		}
	}
	if isAwaited && len(wasOnline) > 0 {
		a.interruption = &interruption{quorateSince: last.quorateSince, lastView: last.now, wasOnline: wasOnline}
	}
}

// endInterruption takes the next view, and ends the interruption if the members have quorum by corosync.conf.
func (b *Barrier) endInterruption() {
	i := b.absent.interruption
	if i == nil {
		return
	}
	maps.DeleteFunc(i.wasOnline, func(node string, _ bool) bool { return b.members.isOnline(node) })
	if b.members.isMinority() {
		return
	}
	b.absent.interruption = nil
	if len(i.wasOnline) == 0 {
		return
	}
	f, err := b.readFiles(b.members.view)
	if err != nil {
		return // starts wait for the absent nodes
	}
	in := b.inputsWith(f)
	// The Perl LRM starts and migrates guests without a wait, and older releases accept weaker evidence.
	waitsForAbsent := func(node string) bool { return in.generation(node) >= contesting }
	if all(in.all(), waitsForAbsent) && i.wasShort(in, b.boot, b.env.Now()) {
		i.restore(in, b.absent.contacts)
	}
}

// wasShort reports whether no other quorum can have fenced this node yet. A master counts the self-fencing timeout from
// a time after the last write of the node, and an LRM publishes that timeout only while it holds its lock.
func (i *interruption) wasShort(in inputs, boot string, wall ha.Epoch) bool {
	own := in.statuses[in.local]
	timeouts := own.PublishedTimeouts()
	sinceWrite := wall.Sub(own.Timestamp)
	isOfLastQuorum := own.Boot == boot && sinceWrite >= 0 && sinceWrite <= in.now.Sub(i.quorateSince)
	heldLock := isOfLastQuorum && timeouts != ha.Timeouts{}
	absence := max(sinceWrite, in.now.Sub(i.lastView))
	return heldLock && absence < min(timeouts.SelfFenceTimeout(), shortAbsence)
}

// restore makes the entries of the nodes valid again that cannot have been in another quorum without a join. A member
// can stay with the others while this node is cut off, unless it was shutting down.
func (i *interruption) restore(in inputs, contacts map[string]ha.Contact) {
	for node, wasOnline := range i.wasOnline {
		c, known := contacts[node]
		status, isInCluster := in.statuses[node]
		if !isInCluster { // it was deleted
			continue
		}
		hasShutDown := status.Farewell != "" && isAsRecentAs(status, c.Report)
		hadToJoin := !wasOnline || hasShutDown
		if known && hadToJoin {
			c.Quorate = true
			contacts[node] = c
		}
	}
}
