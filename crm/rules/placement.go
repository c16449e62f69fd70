package rules

import (
	"slices"

	"pveha/internal/ha"
)

// Placement is what resource affinity currently requires for a service: the
// nodes of the services that it must be together with, and the nodes of those
// that it must be kept apart from. The zero value requires nothing.
type Placement struct {
	together []population
	separate []string
}

// population is the number of services on a node.
type population struct {
	node     string
	services int
}

// ResourceAffinity finds the nodes of the services related to sid. place
// returns the online nodes that a service uses now and that it is moving to, or
// "" if there is none or the service is not managed. For services that must be
// together, the target counts instead of the current node. Otherwise, if two of
// them move, the second one would follow the first back to the old node. A
// service to be kept apart from blocks both nodes.
func (c *Compiled) ResourceAffinity(sid ha.SID, place func(ha.SID) (current, target string)) Placement {
	related, ok := c.peers[sid]
	if !ok {
		return Placement{}
	}
	var p Placement
	for _, other := range related.together.sids {
		if other == sid {
			continue
		}
		current, target := place(other)
		if target != "" {
			p.gather(target)
		} else if current != "" {
			p.gather(current)
		}
	}
	for _, other := range related.separate.sids {
		if other == sid {
			continue
		}
		current, target := place(other)
		p.avoid(current)
		p.avoid(target)
	}
	return p
}

func (p *Placement) gather(node string) {
	for i := range p.together {
		if p.together[i].node == node {
			p.together[i].services++
			return
		}
	}
	p.together = append(p.together, population{node, 1})
}

func (p *Placement) avoid(node string) {
	if node != "" && !slices.Contains(p.separate, node) {
		p.separate = append(p.separate, node)
	}
}

// Allows reports whether the service may be on the node: either no service that
// it must avoid is there, or a service that it must be together with is there.
func (p Placement) Allows(node string) bool {
	return p.Gathers(node) || !slices.Contains(p.separate, node)
}

// Gathers reports whether a service that this one must be together with is on the node.
func (p Placement) Gathers(node string) bool {
	return slices.ContainsFunc(p.together, func(g population) bool { return g.node == node })
}

// KeepTogether returns only the node with the most services that this service
// must be together with. If several nodes have equally many, the first one by
// name wins. If no node has any, it returns nodes. The result may be a part of
// the slice nodes.
func (p Placement) KeepTogether(nodes []string) []string {
	best := -1
	most := 0
	for _, g := range p.together {
		i := slices.Index(nodes, g.node)
		if i < 0 || g.services < most {
			continue
		}
		if g.services > most || g.node < nodes[best] {
			best, most = i, g.services
		}
	}
	if best < 0 {
		return nodes
	}
	return nodes[best : best+1 : best+1]
}

// KeepApart returns nodes without those used by services that must be kept
// apart from this one. If there is nothing to leave out, it returns nodes
// itself.
func (p Placement) KeepApart(nodes []string) []string {
	blocked := func(node string) bool { return slices.Contains(p.separate, node) }
	if len(p.separate) == 0 {
		return nodes
	}
	first := slices.IndexFunc(nodes, blocked)
	if first < 0 {
		return nodes
	}
	free := append(make([]string, 0, len(nodes)-1), nodes[:first]...)
	for _, node := range nodes[first+1:] {
		if !blocked(node) {
			free = append(free, node)
		}
	}
	return free
}
