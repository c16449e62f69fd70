package inventory

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/safety"
)

// seenStatus identifies a version of another LRM's status, and records when this node first saw it, on the
// monotonic clock. It includes the barrier answer, because an LRM without its lock answers without changing the
// timestamp.
type seenStatus struct {
	written ha.Epoch
	echo    string
	since   ha.Instant
}

// observeStatus reads the status of another LRM, and returns for how long this node has seen it unchanged.
func (inv *Inventory) observeStatus(node string) (*ha.LRMStatus, ha.Seconds, error) {
	lrm, err := inv.env.ReadLRMStatus(node)
	if ha.OfOneFile(err) {
		lrm = &ha.LRMStatus{} // the master reports the corrupt file
	} else if err != nil {
		return nil, 0, err
	}
	now := inv.env.Monotonic()
	if last, known := inv.statuses[node]; !known || last.written != lrm.Timestamp || last.echo != lrm.Answer.Echo {
		inv.statuses[node] = seenStatus{lrm.Timestamp, lrm.Answer.Echo, now}
	}
	return lrm, now.Sub(inv.statuses[node].since), nil
}

// listings holds what the other nodes have published about their guests. It is evaluated guest by guest, because a
// round asks about only a few of them.
type listings struct {
	here   string
	claims map[ha.SID][]safety.Listing // from the guest reports
	lists  []guestList                 // sorted by node
}

// guestList is the guest list of one other node.
type guestList struct {
	base        safety.Listing // the fields that all its listings share
	guests      map[ha.SID]ha.Presence
	migrations  map[ha.SID]ha.Migration
	dead        bool // the node is fenced, or has had the time to fence itself
	expired     bool // its status has not changed for the lifetime of a lock
	unprotected bool // its watchdog may be closed
}

// isSilent reports whether an entry of the list is too old to count, see [safety.Listing.Silent].
func (list guestList) isSilent(p ha.Presence) bool {
	onlyExpected := p.Role == ha.RoleIncoming && p.State == ""
	switch {
	case list.dead:
		return true
	case !list.expired:
		return false
	case list.base.Online && list.unprotected: // its LRM has stopped, and no watchdog has ended its guests
		return onlyExpected
	}
	return true
}

// of returns what the other nodes have published about one guest.
func (all *listings) of(sid ha.SID) []safety.Listing {
	found := slices.Clone(all.claims[sid])
	for _, list := range all.lists {
		p, listed := list.guests[sid]
		if !listed {
			continue
		}
		l := list.base
		l.Presence = p
		l.Silent = list.isSilent(p)
		l.Void = list.migrations[sid].Void && list.migrations[sid].From == all.here
		found = append(found, l)
	}
	return found
}

// collectListings reads the guest lists and the guest reports of the other nodes. current holds the nodes that have
// answered the latest barrier.
func (inv *Inventory) collectListings(current map[string]bool) (*listings, error) {
	nodes, err := inv.env.Online()
	if err != nil {
		return nil, err
	}
	claims, err := inv.env.CollectClaims()
	if err != nil {
		return nil, err
	}
	all := &listings{here: inv.round.Node, claims: map[ha.SID][]safety.Listing{}}
	for _, claim := range claims {
		if claim.Node != inv.round.Node && inv.claimStands(claim, nodes[claim.Node]) {
			l := safety.Listing{Node: claim.Node, Online: nodes[claim.Node], Claimed: true, Unprotected: claim.Unprotected}
			all.claims[claim.SID] = append(all.claims[claim.SID], l)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		if node == inv.round.Node {
			continue
		}
		if err := inv.addList(all, safety.Listing{Node: node, Online: nodes[node], Current: current[node]}); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// claimStands reports whether a guest may still run on the node that has claimed it. Only a fencing ends a claim, and
// not that of a guest without a watchdog.
func (inv *Inventory) claimStands(claim ha.Claim, online bool) bool {
	return claim.Unprotected || online || !inv.fencedSinceItsList(claim.Node)
}

// isDead reports whether an offline node is known to run no guest under its watchdog.
func (inv *Inventory) isDead(node string) bool {
	return inv.env.IsDown(node) || inv.fencedSinceItsList(node)
}

// addList adds the guests from the status of one node. base has the fields that all its listings share.
func (inv *Inventory) addList(all *listings, base safety.Listing) error {
	lrm, age, err := inv.observeStatus(base.Node)
	if err != nil {
		return err
	}
	base.Seen = inv.statuses[base.Node].since
	if !lrm.ListsGuests() {
		inv.addInferred(all, base, lrm)
		return nil
	}
	if inv.env.ListIsVoid(base.Node, lrm) {
		return nil
	}
	all.lists = append(all.lists, guestList{
		base:       base,
		guests:     lrm.Guests,
		migrations: lrm.Migrations,
		dead:       !base.Online && inv.isDead(base.Node),
		expired:    age > ha.LockLifetime,
		// A restarting LRM may exit before it has published that its watchdog is closed.
		unprotected: lrm.WatchdogClosed || lrm.Mode == ha.ModeRestart,
	})
	return nil
}

// fencedSinceItsList reports whether the master has fenced a node after its LRM wrote its last list. A join
// can bring back the record of an earlier fencing, so the times are compared. Fencing proves nothing about
// guests without a watchdog.
func (inv *Inventory) fencedSinceItsList(node string) bool {
	fenced := inv.round.Manager.Fenced[node]
	if !fenced.Away || len(fenced.Times) == 0 {
		return false
	}
	lrm, err := inv.env.ReadLRMStatus(node)
	if err != nil || lrm.WatchdogClosed || lrm.Mode == ha.ModeRestart {
		return false
	}
	return lrm.Timestamp < fenced.Times[len(fenced.Times)-1]
}

// addInferred infers listings for an LRM that publishes no guest list, such as the Perl LRM. It covers the guests
// that have a process here while that node has their configuration.
//
// The node runs such a guest if its status has a successful start result, which it renews in every round. It starts
// nothing while it waits for its lock. In all other cases the guest may be about to run there.
func (inv *Inventory) addInferred(all *listings, base safety.Listing, lrm *ha.LRMStatus) {
	if base.Current && lrm.State == ha.LRMWaitForAgentLock {
		return
	}
	guests := map[ha.SID]ha.Presence{}
	for sid, owner := range inv.owners {
		s := inv.round.Manager.ServiceStatus[sid]
		assignedToOwner := s != nil && s.Node == owner
		if owner != base.Node || !assignedToOwner || s.State == ha.Stopped {
			continue
		}
		guests[sid] = ha.Presence{Role: ha.RoleStarting}
		for _, result := range lrm.Results {
			startSucceeded := result.State == ha.Started && result.ExitCode == ha.ExitSuccess
			if result.SID == sid && s.State == ha.Started && startSucceeded {
				guests[sid] = ha.Presence{Role: ha.RoleOwn}
			}
		}
	}
	all.lists = append(all.lists, guestList{base: base, guests: guests})
}
