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
	for _, link := range down {
		var a, b int
		if n, err := fmt.Sscanf(strings.Replace(link, "-", " ", 1), "%d %d", &a, &b); n == 2 && err == nil {
			c.cut[[2]int{min(a, b), max(a, b)}] = true
			continue
		}
		for _, n := range c.nodes {
			c.cut[[2]int{min(a, n.id), max(a, n.id)}] = true
		}
	}
	c.relink()
}

// relink makes corosync follow a change of the links.
func (c *Cluster) relink() {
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

// needed reports whether the cluster file system needs this node, because written data
// must stay on a majority of the nodes. If the nodes took turns in running pmxcfs
// alone, the latest data would be lost.
func (c *Cluster) needed(without *node) bool {
	running := 0
	for _, n := range c.nodes {
		if n != without && n.power && n.emu.State() == "running" && n.emu.Quorate() {
			running++
		}
	}
	return 2*running <= len(c.nodes)
}
