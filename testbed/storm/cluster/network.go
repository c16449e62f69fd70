package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The link between any two nodes can be down. Corosync needs both directions of a link,
// and forms rings of nodes that can all reach each other. If some links are down there
// are several possible rings, and it keeps switching between them.
const flapInterval = 25 * time.Second

// SetLinks takes the given links down and all others up: "1-3" is the link between
// node1 and node3, "2" means all links of node2.
func (c *Cluster) SetLinks(down []string) {
	clear(c.cut)
	for _, n := range c.Nodes {
		n.muting = muting{}
	}
	for _, link := range down {
		var a, b int
		if n, err := fmt.Sscanf(strings.Replace(link, "-", " ", 1), "%d %d", &a, &b); n == 2 && err == nil {
			c.cut[[2]int{min(a, b), max(a, b)}] = true
			continue
		}
		c.cutOff(a)
	}
	c.Relink()
}

// cutOff takes all links of a node down. The node's link to itself represents its link to the
// QDevice.
func (c *Cluster) cutOff(id int) {
	for _, n := range c.Nodes {
		c.cut[[2]int{min(id, n.ID), max(id, n.ID)}] = true
	}
}

// isCutOff reports whether a node has no network at all.
func (n *Node) isCutOff() bool { return n.StaysCutOff || n.Cluster.cut[[2]int{n.ID, n.ID}] }

// Relink makes corosync follow a change of the links.
func (c *Cluster) Relink() {
	for _, n := range c.Nodes {
		c.Must(c.Emu.CutQDevice(n.Name, n.isCutOff()))
	}
	for _, n := range c.Nodes {
		if n.HasLinkDown() {
			c.Observer.Suffers(n, 0) // it may be up again within the second
		}
	}
	c.flaps++
	c.form(c.flaps, 0)
}

// Reaches reports whether there is a link between two nodes.
func (c *Cluster) Reaches(a, b *Node) bool {
	return a == b || !a.StaysCutOff && !b.StaysCutOff && !c.cut[[2]int{min(a.ID, b.ID), max(a.ID, b.ID)}]
}

// form makes corosync form rings. It begins with a different node every time.
func (c *Cluster) form(flaps, first int) {
	if flaps != c.flaps {
		return // the links have changed in the meantime
	}
	left := slices.Concat(c.Nodes[first:], c.Nodes[:first])
	var rings [][]string
	partial := false
	for len(left) > 0 {
		var ring, rest []*Node
		for _, n := range left {
			if slices.ContainsFunc(ring, func(m *Node) bool { return !c.Reaches(m, n) }) {
				partial = partial || slices.ContainsFunc(ring, func(m *Node) bool { return c.Reaches(m, n) })
				rest = append(rest, n)
			} else {
				ring = append(ring, n)
			}
		}
		names := make([]string, len(ring))
		for i, n := range ring {
			names[i] = n.Name
		}
		rings = append(rings, names)
		left = rest
	}
	c.Must(c.Emu.Split(rings...))
	if partial {
		c.Loop.After(flapInterval, func() { c.form(flaps, (first+1)%len(c.Nodes)) })
	}
}

// HasLinkDown reports whether a node has a broken link that cannot be blamed on the other end. With
// two_node the faulty end cannot be determined, so both nodes count.
func (n *Node) HasLinkDown() bool {
	either := n.Cluster.Scenario.CorosyncSettings().TwoNode
	counts := func(m *Node) bool { return (either || !m.isCutOff()) && !n.Cluster.Reaches(n, m) }
	return n.isCutOff() || slices.ContainsFunc(n.Cluster.Nodes, counts)
}
