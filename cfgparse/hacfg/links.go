package hacfg

import "slices"

// SingleLinked returns the nodes that have only one ringN_addr, sorted.
func (c Corosync) SingleLinked() (nodes []string) {
	for _, n := range c.nodes {
		if n.links == 1 {
			nodes = append(nodes, n.name)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// Redundant reports whether a node has more than one link.
func (c Corosync) Redundant() bool {
	return slices.ContainsFunc(c.nodes, func(n corosyncNode) bool { return n.links > 1 })
}

// NodeName returns the name of the node with an ID, or "".
func (c Corosync) NodeName(id int) string {
	if i := slices.IndexFunc(c.nodes, func(n corosyncNode) bool { return n.id == id }); i >= 0 {
		return c.nodes[i].name
	}
	return ""
}

// Lists reports whether the list of nodes has a node.
func (c Corosync) Lists(node string) bool {
	return slices.ContainsFunc(c.nodes, func(n corosyncNode) bool { return n.name == node })
}
