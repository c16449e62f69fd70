package placement

import (
	"pveha/crm/usage"
	"pveha/internal/ha"
)

// SpreadGroups has the members of each spread policy, sorted, by its ID. A service is a member of one at most.
type SpreadGroups map[string][]ha.SID

// spreadCounts counts the members of the spread policies on each node.
type spreadCounts struct {
	groups  SpreadGroups
	groupOf map[ha.SID]string
	nodeOf  map[ha.SID]string         // "" for a member that uses no online node
	counts  map[string]map[string]int // by group and node
}

// spread returns the counts. The first call reads the policies.
func (p *Placer) spread() *spreadCounts {
	if p.spreadCounts != nil {
		return p.spreadCounts
	}
	c := &spreadCounts{groupOf: map[ha.SID]string{}, nodeOf: map[ha.SID]string{}, counts: map[string]map[string]int{}}
	if p.SpreadGroups != nil {
		c.groups = p.SpreadGroups()
	}
	for id, members := range c.groups {
		c.counts[id] = map[string]int{}
		for _, sid := range members {
			c.groupOf[sid] = id
			c.place(sid, p.countedOn(sid))
		}
	}
	p.spreadCounts = c
	return c
}

// countedOn returns the node on which a member counts. One that moves counts on its target. One that is not in the
// status counts where its guest runs.
func (p *Placer) countedOn(sid ha.SID) string {
	var at usage.Placement
	if s := p.Status.ServiceStatus[sid]; s != nil {
		at = usage.PlacementOf(s, p.Usage.Contains)
	} else if g, exists := p.guests[sid]; exists {
		at = g.Placement(p.Usage.Contains)
	}
	if at.Target != "" {
		return at.Target
	}
	return at.Current
}

func (c *spreadCounts) place(sid ha.SID, node string) {
	id, member := c.groupOf[sid]
	if !member {
		return
	}
	if before := c.nodeOf[sid]; before != "" {
		c.counts[id][before]--
	}
	if node != "" {
		c.counts[id][node]++
	}
	c.nodeOf[sid] = node
}

// SpreadPolicy returns the ID of a service's spread policy, or "".
func (p *Placer) SpreadPolicy(sid ha.SID) string { return p.spread().groupOf[sid] }

// OtherMembersOn returns how many other members of a service's spread policy are on a node, or on their way there.
func (p *Placer) OtherMembersOn(sid ha.SID, node string) int {
	c := p.spread()
	id, member := c.groupOf[sid]
	if !member {
		return 0
	}
	if c.nodeOf[sid] == node {
		return c.counts[id][node] - 1
	}
	return c.counts[id][node]
}

// crowding is the sum of [Placer.OtherMembersOn] for services that stay together.
func (p *Placer) crowding(members []ha.SID, node string) (sum int) {
	for _, sid := range members {
		sum += p.OtherMembersOn(sid, node)
	}
	return sum
}

// spreadEffect says what a move does to the spread policies.
type spreadEffect struct {
	evensOut bool // at least one group
	worsens  bool // at least one group
}

// effectOf returns the effect of moving services together from one node to another. A group becomes more even if the
// two nodes end up closer to each other, which lowers the sum of the squares of its counts. Moves that even out one
// group and worsen none therefore come to an end.
func (c *spreadCounts) effectOf(moved []ha.SID, from, to string) (effect spreadEffect) {
	if len(c.groups) == 0 {
		return effect
	}
	leaving := map[string]int{}
	for _, sid := range moved {
		if id, member := c.groupOf[sid]; member {
			leaving[id]++
		}
	}
	for id, n := range leaving {
		lead := c.counts[id][from] - c.counts[id][to]
		effect.evensOut = effect.evensOut || lead > n
		effect.worsens = effect.worsens || lead < n
	}
	return effect
}
