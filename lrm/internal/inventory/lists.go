package inventory

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// seenStatus identifies a version of another LRM's status, and records when this node first saw it, on the
// monotonic clock. It includes the barrier answer, because an LRM without its lock answers without changing the
// timestamp.
type seenStatus struct {
	written ha.Epoch
	echo    string
	since   ha.Epoch
}

// observeStatus reads the status of another LRM, and returns for how long this node has seen it unchanged.
func (inv *Inventory) observeStatus(node string) (*ha.LRMStatus, ha.Epoch, error) {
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
	return lrm, now - inv.statuses[node].since, nil
}

// listingsByGuest holds what the other nodes have published about each guest.
type listingsByGuest map[ha.SID][]action.Listing

// collectListings reads the guest lists and the guest reports of the other nodes. current holds the nodes that have
// answered the latest barrier.
func (inv *Inventory) collectListings(current map[string]bool) (listingsByGuest, error) {
	nodes, err := inv.env.Online()
	if err != nil {
		return nil, err
	}
	claims, err := inv.env.CollectClaims()
	if err != nil {
		return nil, err
	}
	all := listingsByGuest{}
	for _, claim := range claims {
		if claim.Node != inv.round.Node && (claim.Unprotected || nodes[claim.Node] || !inv.fencedSinceItsList(claim.Node)) {
			l := action.Listing{Node: claim.Node, Online: nodes[claim.Node], Claimed: true, Unprotected: claim.Unprotected}
			all[claim.SID] = append(all[claim.SID], l)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		if node == inv.round.Node {
			continue
		}
		if err := inv.addList(all, action.Listing{Node: node, Online: nodes[node], Current: current[node]}); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// addList adds the guests from the status of one node. base has the fields that all its listings share.
func (inv *Inventory) addList(all listingsByGuest, base action.Listing) error {
	lrm, age, err := inv.observeStatus(base.Node)
	if err != nil {
		return err
	}
	base.Seen = inv.statuses[base.Node].since
	if lrm.Guests == nil {
		inv.addInferred(all, base, lrm)
		return nil
	}
	if inv.env.ListIsVoid(base.Node, lrm) {
		return nil
	}
	// A restarting LRM may exit before it has published that its watchdog is closed.
	unprotected := lrm.WatchdogClosed || lrm.Mode == ha.ModeRestart
	dead := !base.Online && (inv.env.IsDown(base.Node) || inv.fencedSinceItsList(base.Node))
	for sid, p := range lrm.Guests {
		l := base
		l.Presence = p
		onlyExpected := p.Role == ha.RoleIncoming && p.State == ""
		l.Silent = dead || age > ha.LockLifetime && (!l.Online || !unprotected || onlyExpected)
		l.Void = lrm.Migrations[sid].Void && lrm.Migrations[sid].From == inv.round.Node
		all[sid] = append(all[sid], l)
	}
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
func (inv *Inventory) addInferred(all listingsByGuest, base action.Listing, lrm *ha.LRMStatus) {
	if base.Current && lrm.State == ha.LRMWaitForAgentLock {
		return
	}
	for sid, owner := range inv.owners {
		s := inv.round.Manager.ServiceStatus[sid]
		if owner != base.Node || s == nil || s.Node != owner || s.State == ha.Stopped {
			continue
		}
		l := base
		l.Role = ha.RoleStarting
		for _, result := range lrm.Results {
			if result.SID == sid && s.State == ha.Started && result.State == ha.Started && result.ExitCode == ha.ExitSuccess {
				l.Role = ha.RoleOwn
			}
		}
		all[sid] = append(all[sid], l)
	}
}
