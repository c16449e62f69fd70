// Package census knows which managed guests are on this node, and what the other nodes say of theirs. Its
// [Warden] acts on that by the rule of package stray.
package census

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/orders"
	"pveha/lrm/stray"
	"pveha/lrm/view"
)

// Env is the part of lrm.Env that census and warden need.
type Env interface {
	Monotonic() ha.Epoch
	Current() bool
	Ask()
	Listed() bool
	Online() (map[string]bool, error)
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	GuestLock(sid ha.SID, owner string) (string, error)
	RunState(sid ha.SID) string
	Reclaim(sid ha.SID, from string) error
	Kill(sid ha.SID) error
	Alert(subject, text string)
}

// census has the lists of guests.
type census struct {
	env   Env
	round *view.Round
	queue *orders.Queue

	guests    map[ha.SID]ha.Presence // as they are published
	owners    map[ha.SID]string      // of those whose configuration is elsewhere
	migrated  map[ha.SID]bool        // those of them that came by an order of the master
	leftovers []ha.SID               // those of them that do not run, and whose migration is over
	statuses  map[string]sighting    // of the other LRMs
}

// sighting is the time in a status, and since when this node has seen that, by its monotonic clock.
type sighting struct{ written, since ha.Epoch }

// Take looks at the processes, and then at the configuration. So the target of a migration is never found
// running without the configuration, which has moved before. If that cannot be read, the last list stays.
func (c *census) Take() {
	status := c.round.Manager
	here, entries := c.round.Node, status.ServiceStatus
	for _, node := range slices.Sorted(maps.Keys(status.NodeStatus)) {
		if node != here && status.NodeStatus[node] == ha.NodeUnknown {
			_, _, _ = c.sight(node) // the time to die begins now, and not when its guests are recovered
		}
	}
	var sids []ha.SID
	if len(entries) > 0 { // to list the containers costs as much as the rest of an idle round
		sids = c.round.Processes(func(sid ha.SID) bool { return entries[sid] != nil }, maps.Keys(entries))
	}
	var configured map[ha.SID]ha.ServiceConfig
	if len(sids) > 0 {
		var err error
		if configured, _, err = c.env.Services(); err != nil {
			return
		}
	}
	guests, owners, migrated := map[ha.SID]ha.Presence{}, map[ha.SID]string{}, map[ha.SID]bool{}
	for sid, j := range c.queue.All() {
		if j.Order.State == ha.Started {
			guests[sid] = ha.Presence{Role: ha.RoleStarting}
		}
	}
	for sid, s := range entries {
		if s.ArrivesAt(here) {
			guests[sid], migrated[sid] = ha.Presence{Role: ha.RoleIncoming}, true
		}
	}
	var leftovers []ha.SID
	for _, sid := range sids {
		cfg, s := configured[sid], entries[sid]
		if cfg.Node == "" || cfg.Node == here {
			guests[sid] = ha.Presence{}
			continue
		}
		p := ha.Presence{Role: ha.RoleMoving, State: c.env.RunState(sid)}
		switch j, _ := c.queue.Job(sid); {
		case guests[sid].Role == ha.RoleIncoming:
			p.Role = ha.RoleIncoming
		case c.round.ByHand(cfg), s.State.Moves() && s.Node == here, j.Running && j.Order.State.Moves():
		case p.State != ha.RunStateRunning && (p.State == "" || c.migrates(sid, cfg.Node)):
		case p.Hollow() || p.State == ha.RunStatePaused:
			leftovers = append(leftovers, sid)
		default:
			p.Role = ha.RoleStray
		}
		guests[sid], owners[sid], migrated[sid] = p, cfg.Node, migrated[sid] || c.migrated[sid]
	}
	c.guests, c.owners, c.migrated, c.leftovers = guests, owners, migrated, leftovers
}

// migrates reports whether the node that has the configuration of a guest may be migrating it.
func (c *census) migrates(sid ha.SID, owner string) bool {
	online, unknown := c.env.Online()
	lock, err := c.env.GuestLock(sid, owner)
	if unknown != nil || err != nil || lock != ha.LockMigrate || !online[owner] {
		return unknown != nil || err != nil
	}
	lrm, err := c.env.ReadLRMStatus(owner)
	if err != nil || lrm.Guests == nil {
		return true
	}
	p, listed := lrm.Guests[sid] // the lock outlasts a boot
	return listed && p.Role != ha.RoleStarting
}

// strays returns the guests that run here without their configuration, sorted.
func (c *census) strays() []ha.SID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.owners)), func(sid ha.SID) bool { return c.guests[sid].Role != ha.RoleStray })
}

// sight reads the status of another LRM, and returns for how long this node has seen it unchanged.
func (c *census) sight(node string) (*ha.LRMStatus, ha.Epoch, error) {
	lrm, err := c.env.ReadLRMStatus(node)
	if ha.OfOneFile(err) {
		lrm = &ha.LRMStatus{} // the master says that it is damaged
	} else if err != nil {
		return nil, 0, err
	}
	now := c.env.Monotonic()
	if last, known := c.statuses[node]; !known || last.written != lrm.Timestamp {
		c.statuses[node] = sighting{lrm.Timestamp, now}
	}
	return lrm, now - c.statuses[node].since, nil
}

// lists is what the other nodes say, by guest.
type lists map[ha.SID][]stray.Listing

// others reads the lists of the other nodes. An LRM that writes none counts as running what the master
// has started there, if it has the configuration.
func (c *census) others() (lists, error) {
	nodes, err := c.env.Online()
	if err != nil {
		return nil, err
	}
	all := lists{}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		if node == c.round.Node {
			continue
		}
		lrm, age, err := c.sight(node)
		if err != nil {
			return nil, err
		}
		// An LRM that has ended for a restart has left its guests running.
		l := stray.Listing{Node: node, Online: nodes[node], Seen: c.statuses[node].since}
		l.Silent = age > ha.LockLifetime && (!l.Online || lrm.Mode != ha.ModeRestart)
		for sid, p := range lrm.Guests {
			l.Presence = p
			all[sid] = append(all[sid], l)
		}
		for sid, owner := range c.owners {
			if s := c.round.Manager.ServiceStatus[sid]; lrm.Guests == nil && owner == node && s != nil && s.Node == node && s.State != ha.Stopped {
				all[sid] = append(all[sid], l)
			}
		}
	}
	return all, nil
}
