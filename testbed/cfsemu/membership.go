package cfsemu

import (
	"fmt"
	"slices"
	"syscall"
	"time"
)

// Partition disconnects the named nodes from the others. They can still reach each
// other. Nodes disconnected earlier stay disconnected.
func (c *Cluster) Partition(names ...string) error {
	return c.relink(names, func(nodes []*Node) {
		side := 0
		for _, n := range c.nodes {
			side = max(side, n.side+1)
		}
		for _, n := range nodes {
			n.side, n.noQDevice = side, true
		}
		c.topologyChanged(c.cfg.Timing.Heal)
	})
}

// Mute is Partition for a node that can still receive, but no longer send. Corosync delivers
// a message to its sender without waiting for any other node (exec/totemsrp.c). So for d, the
// changes of the node succeed there alone. On real corosync d was below a second; a longer one
// stands for a network that loses messages and still passes the token.
func (c *Cluster) Mute(name string, d time.Duration) error {
	return c.relink([]string{name}, func(nodes []*Node) {
		n := nodes[0]
		if !n.blocked() {
			n.flush()
			n.mutedUntil = c.now.Add(d)
		}
		n.side, n.noQDevice = -n.id, true
		c.topologyChanged(c.cfg.Timing.Heal)
	})
}

// Overlook makes the round that is under way end without a node, though it is connected. It is
// taken in again as after a Heal. Real corosync did that in 3 of 13 rounds during which another
// node returned. Without a round nothing happens.
func (c *Cluster) Overlook(name string) error {
	return c.relink([]string{name}, func(nodes []*Node) { nodes[0].overlooked = nodes[0].blocked() })
}

// Heal reconnects the named nodes, or all nodes, to those that were never disconnected.
func (c *Cluster) Heal(names ...string) error {
	if len(names) == 0 {
		for _, n := range c.nodes {
			names = append(names, n.name)
		}
	}
	return c.relink(names, func(nodes []*Node) {
		for _, n := range nodes {
			n.side, n.noQDevice = 0, false
		}
		c.topologyChanged(c.cfg.Timing.Heal)
	})
}

// Split connects the nodes of each group with each other, and with no other nodes.
// Nodes in no group are alone.
func (c *Cluster) Split(groups ...[]string) error {
	var all []string
	sides := map[string]int{}
	for i, group := range groups {
		for _, name := range group {
			sides[name] = i + 1
		}
		all = append(all, group...)
	}
	return c.relink(all, func([]*Node) {
		for i, n := range c.nodes {
			side := sides[n.name]
			if side == 0 {
				side = len(groups) + 1 + i
			}
			n.side = side
		}
		c.topologyChanged(c.cfg.Timing.Heal)
	})
}

func (c *Cluster) relink(names []string, change func([]*Node)) error {
	if c.cfg.Local {
		return fmt.Errorf("cfsemu: nodes in local mode have no network")
	}
	nodes := make([]*Node, len(names))
	for i, name := range names {
		n, err := c.find(name)
		if err != nil {
			return err
		}
		nodes[i] = n
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settle()
	change(nodes)
	return nil
}

// StopCorosync stops corosync on a node, like systemctl: it signs off.
func (c *Cluster) StopCorosync(name string) error {
	return c.relink([]string{name}, func(nodes []*Node) {
		if n := nodes[0]; n.corosync {
			n.lostCorosync()
			n.busyOnce = true
			c.signOff(n)
		}
	})
}

// KillCorosync ends corosync on a node without signing off.
func (c *Cluster) KillCorosync(name string) error {
	return c.relink([]string{name}, func(nodes []*Node) {
		if n := nodes[0]; n.corosync {
			n.lostCorosync()
			c.topologyChanged(0)
		}
	})
}

// StartCorosync starts corosync on a node; pmxcfs reconnects by itself.
func (c *Cluster) StartCorosync(name string) error {
	return c.relink([]string{name}, func(nodes []*Node) {
		if n := nodes[0]; !n.corosync {
			n.corosync, n.busyOnce, n.waitsForAll = true, false, c.cfg.Quorum.WaitForAll
			n.accepts = c.now.Add(c.cfg.Timing.Start)
			n.connectLater()
			c.topologyChanged(c.cfg.Timing.Join)
		}
	})
}

// lostCorosync keeps the member list unchanged; only the quorum is lost.
func (n *Node) lostCorosync() {
	n.corosync, n.quorate, n.voted = false, false, false
	n.ring, n.mutedUntil = nil, time.Time{}
	n.detach(n.c.now.Add(n.c.cfg.Timing.Start))
	n.dropQueue(syscall.EACCES)
	n.failWaiting(syscall.EACCES)
}

// reach returns the nodes that corosync can reach now, sorted by ID.
func (c *Cluster) reach(n *Node) []*Node {
	if !n.corosync {
		return nil
	}
	var found []*Node
	for _, m := range c.nodes {
		if m.corosync && m.side == n.side {
			found = append(found, m)
		}
	}
	return found
}

// refuseWaiting ends the pending calls on a node that has lost quorum. The first
// message is delivered and refused. The others never come back, which is noticed when
// pmxcfs has left its group (dcdb_deliver in its dcdb.c).
func (n *Node) refuseWaiting() {
	if len(n.waiting) == 0 {
		return
	}
	first, others := n.waiting[0], n.waiting[1:]
	n.waiting = nil
	first.fail(syscall.EPERM)
	n.leaveGroup()
	refuse := func() {
		for _, call := range others {
			call.fail(syscall.EBUSY)
		}
		n.c.broadcast()
	}
	if n.c.cfg.Timing.Leave <= 0 {
		refuse()
		return
	}
	n.leaving = others
	n.c.schedule(n.c.now.Add(n.c.cfg.Timing.Leave), func() {
		n.leaving = nil
		refuse()
	})
	n.c.broadcast()
}

// failWaiting ends all pending calls.
func (n *Node) failWaiting(errno syscall.Errno) {
	for _, call := range append(n.waiting, n.leaving...) {
		call.fail(errno)
	}
	n.waiting, n.leaving = nil, nil
	n.c.broadcast()
}

// resume sends the messages that waited for the end of a membership change, in the
// order in which they were requested.
func (c *Cluster) resume() {
	var calls []*call
	for _, n := range c.nodes {
		if n.quorate && !n.blocked() && len(n.group) > 0 {
			calls = append(calls, n.waiting...)
			n.waiting = nil
		}
	}
	slices.SortFunc(calls, func(a, b *call) int { return int(a.seq) - int(b.seq) })
	for _, call := range calls {
		c.send(call.messages...)
	}
}
