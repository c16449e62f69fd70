package cfsemu

import (
	"slices"
	"time"
)

// formation is a pending change of the rings by corosync. If a ring is broken, it takes a round:
// first its nodes wait for the token, then for a consensus on who is left.
type formation struct {
	at        time.Time
	broke     time.Time // zero: no ring is broken, they only merge
	tokenLost time.Time // until then a broken ring can go on as if nothing had happened
	links     []int     // as they were last seen, see Cluster.links
	// apart has the pairs of nodes of one ring that can no longer stay in it, even if they reach
	// each other again.
	apart map[[2]*Node]bool
}

// tokenAge is how long ago a node has last seen the token when a ring breaks: with three nodes
// changes were measured to block for 7.98 s, and the timeouts add up to 8.03 s.
const tokenAge = 50 * time.Millisecond

// timeouts returns those of the token and of the consensus (exec/totemconfig.c).
func (c *Cluster) timeouts() (token, consensus time.Duration) {
	t := c.cfg.Timing
	if t.Token <= 0 {
		return 0, 0
	}
	token = t.Token + time.Duration(max(len(c.nodes)-2, 0))*t.TokenCoefficient
	return token - tokenAge, token * 12 / 10
}

// links returns for each node the lowest ID that its corosync can reach, or 0.
func (c *Cluster) links() []int {
	links := make([]int, len(c.nodes))
	for i, n := range c.nodes {
		if n.corosync {
			links[i] = 1 + slices.IndexFunc(c.nodes, func(m *Node) bool { return m.corosync && m.side == n.side })
		}
	}
	return links
}

// hears reports whether a node of the ring of n still answers as a member of that ring.
func (n *Node) hears(m *Node) bool {
	f := n.c.forming
	return m.corosync && m.side == n.side && m.ring != nil && (f == nil || !f.apart[[2]*Node{n, m}])
}

// blocked reports whether changes of n have to wait, because a node in its ring does
// not answer and no new ring has been formed yet.
func (n *Node) blocked() bool {
	return n.c.forming != nil && n.broken()
}

func (n *Node) broken() bool {
	return slices.ContainsFunc(n.ring, func(m *Node) bool { return !n.hears(m) })
}

// muted reports whether the changes of n succeed on it alone.
func (n *Node) muted() bool { return n.mutedUntil.After(n.c.now) && n.blocked() }

// Blocked reports whether changes by this node have to wait until corosync has formed a
// new ring.
func (n *Node) Blocked() bool { return n.ask(n.blocked) }

// Muted reports whether the changes of this node succeed on it alone, see [Cluster.Mute].
func (n *Node) Muted() bool { return n.ask(n.muted) }

// Member reports whether pmxcfs on this node has quorum, and gets the changes of the others.
func (n *Node) Member() bool { return n.ask(n.member) }

func (n *Node) member() bool { return n.state == StateRunning && n.quorate && !n.outside }

// Writable reports whether a change by this node would now reach its group.
func (n *Node) Writable() bool { return n.ask(func() bool { return n.member() && !n.blocked() }) }

func (n *Node) ask(question func() bool) bool {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	n.c.settle()
	return question()
}

// signOff takes a node out of its ring at once, unless that is broken anyway.
func (c *Cluster) signOff(n *Node) {
	if c.forming != nil && !c.forming.broke.IsZero() {
		c.topologyChanged(0)
		return
	}
	c.install(func(a, b *Node) bool { return slices.Contains(a.ring, b) && b != n })
	c.topologyChanged(0)
}

// topologyChanged schedules the forming of new rings: after a round if one is broken, else after
// merge. This never happens earlier than already scheduled, and not at all if the rings fit.
func (c *Cluster) topologyChanged(merge time.Duration) {
	if c.forming == nil {
		c.forming = &formation{apart: map[[2]*Node]bool{}}
	}
	f, links := c.forming, c.links()
	late := !f.broke.IsZero() && !c.now.Before(f.tokenLost)
	if late {
		f.separate(c.nodes)
	}
	again := late && f.disturbed(c.nodes, links)
	f.links = links
	at := c.now.Add(merge)
	switch broken := slices.ContainsFunc(c.nodes, (*Node).broken); {
	case !broken && !slices.ContainsFunc(c.nodes, func(n *Node) bool { return !slices.Equal(n.ring, c.reach(n)) }):
		c.forming = nil
		c.goOn()
		return
	case !broken:
		if !f.broke.IsZero() { // mended in time; other nodes still wait to join
			f.at, f.broke = time.Time{}, time.Time{}
			c.goOn()
		}
	case f.broke.IsZero():
		f.broke = c.now
		at = c.beginRound(f)
	case again:
		// A node that returns or dies during the consensus makes it begin again. With five
		// nodes and a round of 10.9 s, changes were seen to block for 15.3 and 16.3 s.
		token, consensus := c.timeouts()
		at = c.awaitVote(f, c.now.Add(token+consensus))
	default:
		at = f.at
	}
	c.formAt(f, at)
}

// separate notes the nodes that did not reach each other when the token was lost, or since.
func (f *formation) separate(nodes []*Node) {
	for _, n := range nodes {
		for _, m := range n.ring {
			if f.links[n.id-1] != f.links[m.id-1] {
				f.apart[[2]*Node{n, m}] = true
			}
		}
	}
}

// disturbed reports whether a node of a broken ring now reaches other nodes than before.
func (f *formation) disturbed(nodes []*Node, links []int) bool {
	for i, n := range nodes {
		for j := range nodes {
			if (f.links[i] == f.links[j]) != (links[i] == links[j]) && n.broken() {
				return true
			}
		}
	}
	return false
}

// beginRound returns when the round ends that begins now.
func (c *Cluster) beginRound(f *formation) time.Time {
	token, consensus := c.timeouts()
	f.tokenLost = c.now.Add(token)
	for _, n := range c.nodes {
		f.tokenLost = later(f.tokenLost, n.mutedUntil)
	}
	return c.awaitVote(f, f.tokenLost.Add(consensus))
}

// awaitVote returns when changes go on after a consensus. Corosync holds them until a QDevice
// has voted (votequorum_sync_process in exec/votequorum.c).
func (c *Cluster) awaitVote(f *formation, consensus time.Time) time.Time {
	if !c.cfg.Quorum.QDevice {
		return consensus
	}
	return later(consensus.Add(c.cfg.Timing.Vote), f.broke.Add(c.cfg.Timing.Heartbeat))
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func (c *Cluster) formAt(f *formation, at time.Time) {
	f.at = later(f.at, at)
	if !f.at.After(c.now) {
		c.form()
		return
	}
	c.schedule(f.at, func() {
		if c.forming == f && !f.at.After(c.now) {
			c.form()
		}
	})
}

// goOn lets the rings go on as they are. What a muted node has sent is sent again.
func (c *Cluster) goOn() {
	for _, n := range c.nodes {
		unseen := n.unseen
		n.unseen, n.mutedUntil, n.overlooked = nil, time.Time{}, false
		if len(unseen) > 0 {
			c.sendTo(slices.DeleteFunc(slices.Clone(n.group), func(m *Node) bool { return m == n }), unseen)
		}
	}
	c.countVotes()
	c.regroup() // all nodes see those that have started in the meantime
	c.resume()
	c.broadcast()
}

// form forms the rings that the network and the processes allow, with all consequences:
// quorum, groups, synchronization, waiting calls.
func (c *Cluster) form() {
	if c.cfg.Local {
		for _, n := range c.nodes {
			n.quorate = n.state == StateRunning
		}
		c.broadcast()
		return
	}
	if slices.ContainsFunc(c.nodes, func(n *Node) bool {
		return slices.ContainsFunc(n.ring, func(m *Node) bool { return !n.hears(m) && m.corosync && m.side == n.side })
	}) {
		// A node that is back leaves and joins in one moment: "Members joined: 5 left: 5".
		c.install(func(a, b *Node) bool { return slices.Contains(a.ring, b) && a.hears(b) })
	}
	c.forming = nil
	c.install(func(a, b *Node) bool { return a.side == b.side && !a.overlooked && !b.overlooked })
	overlooked := slices.ContainsFunc(c.nodes, func(n *Node) bool { return n.overlooked })
	c.goOn()
	if overlooked {
		c.topologyChanged(c.cfg.Timing.Heal)
	}
}

// install gives every corosync a new ring of the nodes that are together with it.
func (c *Cluster) install(together func(a, b *Node) bool) {
	rings := make([][]*Node, len(c.nodes))
	for i, n := range c.nodes {
		for _, m := range c.nodes {
			if n.corosync && m.corosync && (m == n || together(n, m)) {
				rings[i] = append(rings[i], m)
			}
		}
	}
	for i, n := range c.nodes {
		n.flush()
		n.ring, n.unseen = rings[i], nil
	}
	c.countVotes()
	c.regroup()
}
