package perllrm

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/stray"
)

// census knows which managed guests are on this node, and what the other nodes say of theirs.
type census struct {
	env Env

	guests    map[ha.SID]ha.Presence // as they are published
	owners    map[ha.SID]string      // of those whose configuration is elsewhere
	migrated  map[ha.SID]bool        // those of them that came by an order of the master
	leftovers []ha.SID               // those of them that do not run, and whose migration is over
	statuses  map[string]sighting    // of the other LRMs
}

// sighting is the time in a status, and since when this node has seen that, by its monotonic clock.
type sighting struct{ written, since ha.Epoch }

func newCensus(env Env) *census {
	return &census{env: env, guests: map[ha.SID]ha.Presence{}, statuses: map[string]sighting{}}
}

// processes returns those of the managed guests that have a process here, or of which that is not known.
// It needs no cluster file system.
func processes(env Guests, managed func(ha.SID) bool, all func() []ha.SID) []ha.SID {
	sids, err := env.Processes()
	if err != nil {
		sids = all()
	}
	return slices.DeleteFunc(sids, func(sid ha.SID) bool {
		if !managed(sid) {
			return true
		}
		alive, known := env.GuestAlive(sid)
		return known && !alive
	})
}

// take looks at the processes, and then at the configuration. So the target of a migration is never found
// running without the configuration, which has moved before. If that cannot be read, the last list stays.
func (c *census) take(status *ha.ManagerStatus, queue map[ha.SID]*job) {
	here, entries := c.env.NodeName(), status.ServiceStatus
	for _, node := range slices.Sorted(maps.Keys(status.NodeStatus)) {
		if node != here && status.NodeStatus[node] == ha.NodeUnknown {
			_, _, _ = c.sight(node) // the time to die begins now, and not when its guests are recovered
		}
	}
	sids := processes(c.env, func(sid ha.SID) bool { return entries[sid] != nil }, func() []ha.SID { return slices.Sorted(maps.Keys(entries)) })
	var configured map[ha.SID]ha.ServiceConfig
	if len(sids) > 0 {
		var err error
		if configured, _, err = c.env.Services(); err != nil {
			return
		}
	}
	guests, owners, migrated := map[ha.SID]ha.Presence{}, map[ha.SID]string{}, map[ha.SID]bool{}
	for sid, j := range queue {
		if j.order.State == ha.Started {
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
		switch j := queue[sid]; {
		case guests[sid].Role == ha.RoleIncoming:
			p.Role = ha.RoleIncoming
		case byHand(cfg, status), isMove(s.State) && s.Node == here, j != nil && j.running && isMove(j.order.State):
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

// byHand reports whether people may start a guest where they like.
func byHand(cfg ha.ServiceConfig, status *ha.ManagerStatus) bool {
	return cfg.State == ha.RequestIgnored || status.Disarm != nil && status.Disarm.Mode == ha.DisarmIgnore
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
func (c *census) others(status *ha.ManagerStatus) (lists, error) {
	nodes, err := c.env.Online()
	if err != nil {
		return nil, err
	}
	all := lists{}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		if node == c.env.NodeName() {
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
			if s := status.ServiceStatus[sid]; lrm.Guests == nil && owner == node && s != nil && s.Node == node && s.State != ha.Stopped {
				all[sid] = append(all[sid], l)
			}
		}
	}
	return all, nil
}
