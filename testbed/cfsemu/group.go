package cfsemu

import (
	"slices"
	"time"
)

// Each pmxcfs is in two groups of corosync. That of the status decides which nodes .members
// shows online. That of the files orders the changes.

// member is a process of pmxcfs in the group of the status.
type member struct {
	*pmxcfs
	link int // see pmxcfs.link
}

// attach is a successful try of pmxcfs to connect to corosync, from which it learns the nodes.
func (p *pmxcfs) attach() {
	p.link++
	p.detached, p.outside = false, p.failure.halted
	p.failure.deaf = p.failure.halted
	if !p.net.cfg.Local {
		p.status.knowsNodes, p.quorate = true, p.corosync.voted
		p.status.clinfo++
	}
}

// detach ends the connection of pmxcfs to corosync. tried is when it fails to make a new one.
func (p *pmxcfs) detach(tried time.Time) {
	p.link++
	p.detached, p.tried, p.quorate = true, tried, false
	p.group, p.statusMembers, p.unseen = nil, nil, nil
}

// connectLater schedules the first try of pmxcfs that finds corosync running. It tries only every
// six seconds (service_start_job in its loop.c).
func (p *pmxcfs) connectLater() {
	net, link := p.net, p.link
	if p.state != StateRunning || !p.corosync.running {
		return
	}
	pause := net.cfg.Timing.Reconnect
	if pause <= 0 {
		p.attach()
		return
	}
	tries := max(1, int((p.corosync.accepts.Sub(p.tried)+pause-1)/pause))
	net.schedule(p.tried.Add(time.Duration(tries)*pause), func() {
		if p.link == link {
			p.attach()
			net.regroup()
			net.broadcast()
		}
	})
}

// leaveGroup takes pmxcfs out of the group of the files. Its first try to join again fails with
// CS_ERR_EXIST. Until the next one it may be online and have quorum, with old files.
func (p *pmxcfs) leaveGroup() {
	net, link := p.net, p.link
	if net.cfg.Timing.Reconnect <= 0 {
		return
	}
	p.outside, p.group = true, nil
	net.schedule(net.now.Add(net.cfg.Timing.Reconnect), func() {
		if p.link == link {
			p.outside = false
			net.regroup()
			net.broadcast()
		}
	})
}

func (p *pmxcfs) connected() bool {
	return p.state == StateRunning && p.corosync.running && !p.detached
}

// regroup updates the groups of each pmxcfs to the members of its ring that are in them. A node
// that cannot be reached stays a member until a new ring is formed.
func (net *network) regroup() {
	if net.cfg.Local {
		return
	}
	for _, n := range net.nodes {
		p := n.pmxcfs
		if p.connected() {
			p.updateGroups()
		}
	}
	for _, n := range net.nodes {
		p := n.pmxcfs
		if !p.unsynced || !p.connected() || p.corosync.blocked() {
			continue
		}
		if len(p.group) > 0 {
			syncGroup(p.group)
		}
		peers := p.statusGroup()
		syncStatus(peers)
		for _, m := range peers {
			m.unsynced = m.unsynced && !slices.Equal(m.group, p.group)
		}
	}
}

func (p *pmxcfs) updateGroups() {
	var status []member
	var group []*pmxcfs
	for _, n := range p.corosync.ring {
		if m := n.pmxcfs; !p.corosync.hears(n) {
			if i := slices.IndexFunc(p.statusMembers, func(known member) bool { return known.pmxcfs == m }); i >= 0 {
				status = append(status, p.statusMembers[i])
			}
			if slices.Contains(p.group, m) {
				group = append(group, m)
			}
		} else if m.connected() {
			status = append(status, member{m, m.link})
			if !m.outside && !p.outside {
				group = append(group, m)
			}
		}
	}
	if !slices.Equal(group, p.group) {
		p.flush()
		p.group, p.unsynced = group, true
	}
	if !slices.Equal(status, p.statusMembers) { // dfsm_confchg in status.c counts every change
		p.statusMembers, p.unsynced = status, true
		p.status.clinfo++
		clear(p.status.online)
		for _, m := range status {
			p.status.online[m.id] = true
		}
	}
}

func (p *pmxcfs) statusGroup() []*pmxcfs {
	nodes := make([]*pmxcfs, len(p.statusMembers))
	for i, m := range p.statusMembers {
		nodes[i] = m.pmxcfs
	}
	return nodes
}

// syncGroup gives all members the newest files among them.
func syncGroup(group []*pmxcfs) {
	leader := group[0]
	for _, p := range group[1:] {
		if p.db.tree.newer(leader.db.tree) {
			leader = p
		}
	}
	for _, p := range group {
		if p.failure.deaf || p.db.tree.same(leader.db.tree) {
			continue
		}
		if p.diskFull {
			p.failSync()
			continue
		}
		p.db.tree = leader.db.tree.clone()
		p.db.replaced()
		p.readCorosyncConf()
	}
}

// syncStatus gives all members the log and the status of the others.
func syncStatus(group []*pmxcfs) {
	var entries []LogEntry
	for _, p := range group {
		entries = append(entries, p.status.log.entries...)
	}
	for _, p := range group {
		if len(group) > 1 {
			p.status.log.merge(entries)
		}
		for _, m := range group {
			m.status.setIP(p.host)
			if m != p {
				m.status.copyStatus(&p.status)
			}
		}
	}
}
