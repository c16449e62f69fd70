package cfsemu

import (
	"slices"
	"time"
)

// Each pmxcfs is in two groups of corosync. That of the status decides which nodes .members
// shows online. That of the files orders the changes.

// member is a process of pmxcfs in the group of the status.
type member struct {
	*Node
	link int // see Node.link
}

// attach is a successful try of pmxcfs to connect to corosync, from which it learns the nodes.
func (n *Node) attach() {
	n.link++
	n.detached, n.outside = false, false
	if !n.c.cfg.Local {
		n.knowsNodes, n.quorate = true, n.voted
		n.clinfo++
	}
}

// detach ends the connection of pmxcfs to corosync. tried is when it fails to make a new one.
func (n *Node) detach(tried time.Time) {
	n.link++
	n.detached, n.tried, n.quorate = true, tried, false
	n.group, n.status, n.unseen = nil, nil, nil
}

// connectLater schedules the first try of pmxcfs that finds corosync running. It tries only every
// six seconds (service_start_job in its loop.c).
func (n *Node) connectLater() {
	c, link := n.c, n.link
	if n.state != StateRunning || !n.corosync {
		return
	}
	pause := c.cfg.Timing.Reconnect
	if pause <= 0 {
		n.attach()
		return
	}
	tries := max(1, int((n.accepts.Sub(n.tried)+pause-1)/pause))
	c.schedule(n.tried.Add(time.Duration(tries)*pause), func() {
		if n.link == link {
			n.attach()
			c.regroup()
			c.broadcast()
		}
	})
}

// leaveGroup takes pmxcfs out of the group of the files. Its first try to join again fails with
// CS_ERR_EXIST. Until the next one it may be online and have quorum, with old files.
func (n *Node) leaveGroup() {
	c, link := n.c, n.link
	if c.cfg.Timing.Reconnect <= 0 {
		return
	}
	n.outside, n.group = true, nil
	c.schedule(c.now.Add(c.cfg.Timing.Reconnect), func() {
		if n.link == link {
			n.outside = false
			c.regroup()
			c.broadcast()
		}
	})
}

func (n *Node) connected() bool { return n.state == StateRunning && n.corosync && !n.detached }

// regroup updates the groups of each pmxcfs to the members of its ring that are in them. A node
// that cannot be reached stays a member until a new ring is formed.
func (c *Cluster) regroup() {
	if c.cfg.Local {
		return
	}
	for _, n := range c.nodes {
		if n.connected() {
			n.updateGroups()
		}
	}
	for _, n := range c.nodes {
		if !n.unsynced || !n.connected() || n.blocked() {
			continue
		}
		if len(n.group) > 0 {
			syncGroup(n.group)
		}
		peers := n.statusGroup()
		syncStatus(peers)
		for _, m := range peers {
			m.unsynced = m.unsynced && !slices.Equal(m.group, n.group)
		}
	}
}

func (n *Node) updateGroups() {
	var status []member
	var group []*Node
	for _, m := range n.ring {
		if !n.hears(m) {
			if i := slices.IndexFunc(n.status, func(p member) bool { return p.Node == m }); i >= 0 {
				status = append(status, n.status[i])
			}
			if slices.Contains(n.group, m) {
				group = append(group, m)
			}
		} else if m.connected() {
			status = append(status, member{m, m.link})
			if !m.outside && !n.outside {
				group = append(group, m)
			}
		}
	}
	if !slices.Equal(group, n.group) {
		n.flush()
		n.group, n.unsynced = group, true
	}
	if !slices.Equal(status, n.status) { // dfsm_confchg in status.c counts every change
		n.status, n.unsynced = status, true
		n.clinfo++
		clear(n.online)
		for _, m := range status {
			n.online[m.id] = true
		}
	}
}

func (n *Node) statusGroup() []*Node {
	nodes := make([]*Node, len(n.status))
	for i, m := range n.status {
		nodes[i] = m.Node
	}
	return nodes
}

// syncGroup gives all members the newest files among them.
func syncGroup(group []*Node) {
	leader := group[0]
	for _, n := range group[1:] {
		if n.tree.newer(leader.tree) {
			leader = n
		}
	}
	for _, n := range group {
		if n.tree.same(leader.tree) {
			continue
		}
		n.tree = leader.tree.clone()
		n.recordReload()
		n.guests.rebuild(n.tree)
		n.restartLocks()
		n.readCorosyncConf()
	}
}

// syncStatus gives all members the log and the status of the others.
func syncStatus(group []*Node) {
	var entries []LogEntry
	for _, n := range group {
		entries = append(entries, n.log.entries...)
	}
	for _, n := range group {
		if len(group) > 1 {
			n.log.merge(entries)
		}
		for _, m := range group {
			m.setIP(n)
			if m != n {
				m.copyStatus(n)
			}
		}
	}
}

// setIP records the address of another node.
func (n *Node) setIP(other *Node) {
	if n.ips[other.id] != other.ip {
		n.ips[other.id] = other.ip
		n.clinfo++
	}
}

func (n *Node) copyStatus(other *Node) {
	for key, e := range other.kv {
		n.setOther(other, key, e.data)
	}
}

func (n *Node) setOther(other *Node, key string, data []byte) {
	if n.otherKV[other.id] == nil {
		n.otherKV[other.id] = kvStore{}
	}
	n.otherKV[other.id].set(key, data)
}
