package rules

import (
	"maps"
	"math"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// lowPriority is the priority of nodes that a non-strict rule does not name;
// configured priorities start at 0.
const lowPriority = -1

// maxListed is the largest number of services in a rule for which each service
// gets its own list of the others. The memory for these lists grows with the
// square of that number: 4 MiB for 512 services, but 1.6 GB for 10,000.
const maxListed = 512

// Compiled holds the rules in a form for fast lookups by service. It never
// changes, so it is safe for concurrent use.
type Compiled struct {
	nodes map[ha.SID]*nodePriorities
	peers map[ha.SID]relations
}

// nodePriorities holds the nodes of one node affinity rule, sorted by name. All
// services of the rule share it.
type nodePriorities struct {
	names      []string
	priorities []int // by position in names
}

// relations holds the services that resource affinity rules relate to one
// service.
type relations struct {
	together, separate peers
}

// peers is a sorted list of services. The services of a large rule share one
// list, which then also contains the service itself.
type peers struct {
	sids   []ha.SID
	shared bool
}

// Compile creates the lookups from rules that Transform has prepared for the
// same nodes. In rare cases, a service is still in several node affinity rules
// after the checks. It then follows the last one by ID.
func Compile(r *hacfg.Rules, nodes []string) *Compiled {
	v := viewOf(r)
	c := &Compiled{
		nodes: make(map[ha.SID]*nodePriorities),
		peers: make(map[ha.SID]relations),
	}
	for _, rule := range v.node {
		priorities := effectiveNodes(rule, nodes)
		for sid := range rule.Resources {
			c.nodes[sid] = priorities
		}
	}
	for sid, p := range relate(v.positive) {
		c.peers[sid] = relations{together: p}
	}
	for sid, p := range relate(v.negative) {
		c.peers[sid] = relations{together: c.peers[sid].together, separate: p}
	}
	return c
}

// effectiveNodes returns the nodes of a rule. For a non-strict rule, it adds
// all other nodes with lowPriority.
func effectiveNodes(rule *hacfg.Rule, nodes []string) *nodePriorities {
	all := maps.Clone(rule.Nodes)
	if all == nil {
		all = make(map[string]int)
	}
	if !rule.IsStrict() {
		for _, node := range nodes {
			if _, named := all[node]; !named {
				all[node] = lowPriority
			}
		}
	}
	p := &nodePriorities{names: slices.Sorted(maps.Keys(all))}
	p.priorities = make([]int, len(p.names))
	for i, name := range p.names {
		p.priorities[i] = all[name]
	}
	return p
}

// relate returns, for each service, the other services in its rules. Services
// without any others are left out.
func relate(rules []*hacfg.Rule) map[ha.SID]peers {
	groups := make(map[ha.SID][][]ha.SID) // by service: the members of each rule that names it
	for _, rule := range rules {
		if len(rule.Resources) < 2 {
			continue
		}
		members := slices.Sorted(maps.Keys(rule.Resources))
		for _, sid := range members {
			groups[sid] = append(groups[sid], members)
		}
	}
	related := make(map[ha.SID]peers, len(groups))
	for sid, members := range groups {
		if len(members) == 1 && len(members[0]) > maxListed {
			related[sid] = peers{sids: members[0], shared: true}
			continue
		}
		all := slices.Concat(members...)
		if len(members) > 1 {
			slices.Sort(all)
			all = slices.Compact(all)
		}
		related[sid] = peers{sids: slices.DeleteFunc(all, func(s ha.SID) bool { return s == sid })}
	}
	return related
}

// NodeAffinity returns which of the online nodes the service may use, and which
// of these it prefers. online must be sorted; the results are sorted too.
// Without a rule, both results are online itself, so the caller must not modify
// them. If no node of a strict rule is online, both are empty.
func (c *Compiled) NodeAffinity(sid ha.SID, online []string) (allowed, preferred []string) {
	p, ok := c.nodes[sid]
	if !ok {
		return online, online
	}
	return p.among(online)
}

// among implements NodeAffinity for one rule. It goes through both sorted lists
// at once, first to count the nodes and then, if the result is not simply
// online, to collect them.
func (p *nodePriorities) among(online []string) (allowed, preferred []string) {
	highest, usable, best := 0, 0, 0
	next := 0
	for _, node := range online {
		at := p.find(next, node)
		if at < 0 {
			continue
		}
		next = at + 1
		usable++
		switch priority := p.priorities[at]; {
		case best == 0 || priority > highest:
			highest, best = priority, 1
		case priority == highest:
			best++
		}
	}
	allowed = p.collect(online, usable, math.MinInt)
	if best == usable {
		return allowed, allowed
	}
	return allowed, p.collect(online, best, highest)
}

// collect returns the first n nodes of online that have at least this priority.
func (p *nodePriorities) collect(online []string, n, least int) []string {
	switch n {
	case 0:
		return nil
	case len(online):
		return online
	}
	nodes := make([]string, 0, n)
	next := 0
	for _, node := range online {
		at := p.find(next, node)
		if at < 0 {
			continue
		}
		next = at + 1
		if p.priorities[at] >= least {
			if nodes = append(nodes, node); len(nodes) == n {
				break
			}
		}
	}
	return nodes
}

// find returns the position of the node in names, starting at the given
// position, or -1 if it is not there.
func (p *nodePriorities) find(from int, node string) int {
	for i := from; i < len(p.names); i++ {
		// The two lists are mostly equal, so the cheaper comparison comes
		// first.
		if p.names[i] == node {
			return i
		}
		if p.names[i] > node {
			break
		}
	}
	return -1
}

// Together returns the services that must be on the same node as sid, sorted
// and without sid. The caller must not modify the result. Only for a service of
// a rule with more than 512 services does each call create a new list.
func (c *Compiled) Together(sid ha.SID) []ha.SID { return c.peers[sid].together.without(sid) }

// HasPeers reports whether a resource affinity rule applies to sid.
func (c *Compiled) HasPeers(sid ha.SID) bool {
	_, related := c.peers[sid]
	return related
}

// Separate returns the services that must not be on the same node as sid,
// sorted and without sid. The notes on Together apply here too.
func (c *Compiled) Separate(sid ha.SID) []ha.SID { return c.peers[sid].separate.without(sid) }

func (p peers) without(sid ha.SID) []ha.SID {
	if !p.shared {
		return p.sids
	}
	others := make([]ha.SID, 0, len(p.sids)-1)
	for _, other := range p.sids {
		if other != sid {
			others = append(others, other)
		}
	}
	return others
}
