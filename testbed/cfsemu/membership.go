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
			side = max(side, n.corosync.side+1)
		}
		for _, n := range nodes {
			n.corosync.side, n.corosync.noQDevice = side, true
		}
		c.net.topologyChanged(c.cfg.Timing.Heal)
	})
}

// Mute is Partition for a node that can still receive, but no longer send. Corosync delivers
// a message to its sender without waiting for any other node (exec/totemsrp.c). So for d, the
// changes of the node succeed there alone. On real corosync d was below a second; a longer one
// stands for a network that loses messages and still passes the token.
func (c *Cluster) Mute(name string, d time.Duration) error {
	return c.relink([]string{name}, func(nodes []*Node) {
		n := nodes[0]
		if !n.corosync.blocked() {
			n.pmxcfs.flush()
			n.corosync.mutedUntil = c.now.Add(d)
		}
		n.corosync.side, n.corosync.noQDevice = -n.id, true
		c.net.topologyChanged(c.cfg.Timing.Heal)
	})
}

// Overlook makes the round that is under way end without a node, though it is connected. It is
// taken in again as after a Heal. Real corosync did that in 3 of 13 rounds during which another
// node returned. Without a round nothing happens.
func (c *Cluster) Overlook(name string) error {
	return c.relink([]string{name}, func(nodes []*Node) { nodes[0].corosync.overlooked = nodes[0].corosync.blocked() })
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
			n.corosync.side, n.corosync.noQDevice = 0, false
		}
		c.net.topologyChanged(c.cfg.Timing.Heal)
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
			n.corosync.side = side
		}
		c.net.topologyChanged(c.cfg.Timing.Heal)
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
		if n := nodes[0]; n.corosync.running {
			n.corosync.end()
			n.pmxcfs.busyOnce = true
			c.net.signOff(n.corosync)
		}
	})
}

// KillCorosync ends corosync on a node without signing off.
func (c *Cluster) KillCorosync(name string) error {
	return c.relink([]string{name}, func(nodes []*Node) {
		if n := nodes[0]; n.corosync.running {
			n.corosync.end()
			c.net.topologyChanged(0)
		}
	})
}

// StartCorosync starts corosync on a node; pmxcfs reconnects by itself.
func (c *Cluster) StartCorosync(name string) error {
	return c.relink([]string{name}, func(nodes []*Node) {
		if n := nodes[0]; !n.corosync.running {
			n.corosync.running, n.pmxcfs.busyOnce, n.corosync.waitsForAll = true, false, c.cfg.Quorum.WaitForAll
			n.corosync.accepts = c.now.Add(c.cfg.Timing.Start)
			n.pmxcfs.connectLater()
			c.net.topologyChanged(c.cfg.Timing.Join)
		}
	})
}

// end keeps the member list unchanged; only the quorum is lost.
func (n *corosync) end() {
	n.running, n.pmxcfs.quorate, n.voted = false, false, false
	n.ring, n.mutedUntil = nil, time.Time{}
	n.expected = 0
	n.pmxcfs.detach(n.net.now.Add(n.net.cfg.Timing.Start))
	n.pmxcfs.dropQueue(syscall.EACCES)
	n.pmxcfs.failWaiting(syscall.EACCES)
}

// reach returns the nodes that corosync can reach now, sorted by ID.
func (net *network) reach(n *corosync) []*corosync {
	if !n.running {
		return nil
	}
	var found []*corosync
	for _, m := range net.nodes {
		if m.running && m.side == n.side {
			found = append(found, m)
		}
	}
	return found
}

// resume sends the messages that waited for the end of a membership change, in the
// order in which they were requested.
func (net *network) resume() {
	var calls []*call
	for _, n := range net.nodes {
		p := n.pmxcfs
		if p.quorate && !p.corosync.blocked() && len(p.group) > 0 {
			calls = append(calls, p.waiting...)
			p.waiting = nil
		}
	}
	slices.SortFunc(calls, func(a, b *call) int { return int(a.seq) - int(b.seq) })
	for _, call := range calls {
		net.send(call.messages...)
	}
}
