package storm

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

// setLinks takes the given links down and all others up: "1-3" is the link between
// node1 and node3, "2" means all links of node2.
func (c *Cluster) setLinks(down []string) {
	clear(c.cut)
	for _, n := range c.nodes {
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
	c.relink()
}

// cutOff takes all links of a node down. The node's link to itself represents its link to the
// QDevice.
func (c *Cluster) cutOff(id int) {
	for _, n := range c.nodes {
		c.cut[[2]int{min(id, n.id), max(id, n.id)}] = true
	}
}

// isCutOff reports whether a node has no network at all.
func (n *node) isCutOff() bool { return n.isolated || n.c.cut[[2]int{n.id, n.id}] }

// relink makes corosync follow a change of the links.
func (c *Cluster) relink() {
	for _, n := range c.nodes {
		c.must(c.emu.CutQDevice(n.name, n.isCutOff()))
	}
	for _, n := range c.nodes {
		if n.hasLinkDown() {
			c.observer.Suffers(n, 0) // it may be up again within the second
		}
	}
	c.flaps++
	c.form(c.flaps, 0)
}

// reaches reports whether there is a link between two nodes.
func (c *Cluster) reaches(a, b *node) bool {
	return a == b || !a.isolated && !b.isolated && !c.cut[[2]int{min(a.id, b.id), max(a.id, b.id)}]
}

// form makes corosync form rings. It begins with a different node every time.
func (c *Cluster) form(flaps, first int) {
	if flaps != c.flaps {
		return // the links have changed in the meantime
	}
	left := slices.Concat(c.nodes[first:], c.nodes[:first])
	var rings [][]string
	partial := false
	for len(left) > 0 {
		var ring, rest []*node
		for _, n := range left {
			if slices.ContainsFunc(ring, func(m *node) bool { return !c.reaches(m, n) }) {
				partial = partial || slices.ContainsFunc(ring, func(m *node) bool { return c.reaches(m, n) })
				rest = append(rest, n)
			} else {
				ring = append(ring, n)
			}
		}
		names := make([]string, len(ring))
		for i, n := range ring {
			names[i] = n.name
		}
		rings = append(rings, names)
		left = rest
	}
	c.must(c.emu.Split(rings...))
	if partial {
		c.loop.After(flapInterval, func() { c.form(flaps, (first+1)%len(c.nodes)) })
	}
}

// hasLinkDown reports whether a node has a broken link that cannot be blamed on the other end. With
// two_node the faulty end cannot be determined, so both nodes count.
func (n *node) hasLinkDown() bool {
	either := n.c.history.corosync().TwoNode
	return n.isCutOff() || len(n.c.cut) > 0 &&
		slices.ContainsFunc(n.c.nodes, func(m *node) bool { return (either || !m.isCutOff()) && !n.c.reaches(n, m) })
}
