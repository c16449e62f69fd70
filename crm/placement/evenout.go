package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pveha/crm/rules"
	"pveha/internal/ha"
)

// The limits of the moves that even out a spread policy. Times are in seconds.
const (
	// CommandHold is how long a member stays where a command has put it.
	CommandHold = 3600
	// After a member has failed to start on a node, no member is moved there for groupStartHold, and that member
	// not for ownStartHold. It would otherwise go there, fail, and come back for ever.
	groupStartHold = 3600
	ownStartHold   = 24 * 3600
	// spreadTries is after how many failures a move is given up, until they are forgotten.
	spreadTries = 3
)

// SpreadMove is a move that makes a spread policy more even.
type SpreadMove struct {
	Policy   string
	Services []ha.SID // a member, followed by the services that must stay with it
	From, To string
}

// SpreadStep is what the master can do now for one spread policy. It is zero if the members are spread evenly.
type SpreadStep struct {
	Move *SpreadMove
	// Obstacle is a clause that says why there is no move although two nodes differ by two or more.
	Obstacle string
}

// NextSpreadMove returns the move for the first spread policy that has one, or nil.
func (p *Placer) NextSpreadMove() *SpreadMove {
	for _, id := range slices.Sorted(maps.Keys(p.spread().groups)) {
		if move := p.EvenOut(id).Move; move != nil {
			return move
		}
	}
	return nil
}

// EvenOut looks for a move from the fullest possible node to the emptiest possible one.
func (p *Placer) EvenOut(policy string) SpreadStep {
	members := p.surplus(policy)
	if len(members) == 0 {
		return SpreadStep{}
	}
	for _, sid := range p.spread().groups[policy] {
		if !p.runsAtRest(sid) {
			return SpreadStep{Obstacle: fmt.Sprintf("%s does not run, or is being moved", sid)}
		}
	}
	avoided := p.failedForGroup(policy)
	var first string
	for _, sid := range members {
		move, obstacle := p.spreadMoveOf(sid, avoided)
		if move != nil {
			return SpreadStep{Move: move}
		}
		first = cmp.Or(first, obstacle)
	}
	return SpreadStep{Obstacle: first}
}

// surplus returns the members whose node has at least two more than another node. Those of the fullest nodes come
// first, and among them the VMs, which move without a restart.
func (p *Placer) surplus(policy string) (members []ha.SID) {
	c, nodes := p.spread(), p.Targets("")
	counts := c.counts[policy]
	if len(nodes) == 0 {
		return nil
	}
	emptiest := slices.MinFunc(nodes, func(a, b string) int { return counts[a] - counts[b] })
	for _, sid := range c.groups[policy] {
		if counts[c.nodeOf[sid]]-counts[emptiest] >= 2 {
			members = append(members, sid)
		}
	}
	slices.SortStableFunc(members, func(a, b ha.SID) int {
		return cmp.Or(counts[c.nodeOf[b]]-counts[c.nodeOf[a]], falseFirst(a.Type() != "vm", b.Type() != "vm"))
	})
	return members
}

// runsAtRest reports whether a service runs on a working node, and nothing is about to change that.
func (p *Placer) runsAtRest(sid ha.SID) bool {
	s := p.guest(sid)
	if s.ServiceStatus == nil || s.State != ha.Started || !s.Running || s.Cmd != nil {
		return false
	}
	asConfigured := s.config.State == ha.RequestStarted && s.config.Node == s.Node
	returns := s.MaintenanceNode != s.Node && p.Usage.Contains(s.MaintenanceNode) && p.Choose(sid, Stay).Node != s.Node
	nodeWorks := p.Status.NodeStatus[s.Node] == ha.NodeMaintenance || p.Usage.Contains(s.Node) && !p.Nodes.TakesNoService(s.Node)
	return asConfigured && nodeWorks && !returns
}

// failedForGroup returns the nodes on which a member has recently failed to start.
func (p *Placer) failedForGroup(policy string) map[string]bool {
	nodes := map[string]bool{}
	for _, sid := range p.spread().groups[policy] {
		for node, at := range p.Status.ServiceStatus[sid].FailedStarts {
			nodes[node] = nodes[node] || p.Now.Sub(at) < groupStartHold
		}
	}
	return nodes
}

// spreadMoveOf returns the best move of a member to a node with at least two fewer, or else the first obstacle.
func (p *Placer) spreadMoveOf(sid ha.SID, avoided map[string]bool) (move *SpreadMove, obstacle string) {
	services, obstacle := p.movableWith(sid)
	if obstacle != "" {
		return nil, obstacle
	}
	c, home := p.spread(), p.Status.ServiceStatus[sid].Node
	policy := c.groupOf[sid]
	emptier := slices.DeleteFunc(slices.Clone(p.Targets("")), func(node string) bool { return c.counts[policy][home]-c.counts[policy][node] < 2 })
	for _, node := range p.Rank(sid, emptier) {
		candidate := &SpreadMove{Policy: policy, Services: services, From: home, To: node}
		why := "a member has recently failed to start there"
		if !avoided[node] {
			why = p.objection(candidate)
		}
		if why == "" {
			return candidate, ""
		}
		obstacle = cmp.Or(obstacle, fmt.Sprintf("%s cannot go to '%s': %s", sid, node, why))
	}
	return nil, obstacle
}

// movableWith returns a member and the running services that must stay with it, or why they must not be moved.
func (p *Placer) movableWith(sid ha.SID) (services []ha.SID, obstacle string) {
	home := p.Status.ServiceStatus[sid].Node
	for _, member := range p.Group(sid) {
		switch s := p.guest(member); {
		case s.State == ha.Stopped:
			continue // it follows when it starts
		case !p.runsAtRest(member) || s.Node != home:
			return nil, fmt.Sprintf("%s, which stays with %s, does not run beside it", member, sid)
		case !s.config.AutoRebalance:
			return nil, fmt.Sprintf("%s has 'auto-rebalance 0'", member)
		case s.Commanded != 0 && p.Now.Sub(s.Commanded) < CommandHold:
			return nil, fmt.Sprintf("%s was moved by a command within the last hour", member)
		}
		services = append(services, member)
	}
	return services, ""
}

// objection returns why a move must not take place, or "". It asks about the guests last, because that reads files.
func (p *Placer) objection(move *SpreadMove) string {
	for _, sid := range move.Services {
		s := p.Status.ServiceStatus[sid]
		_, preferred := p.Rules.NodeAffinity(sid, p.Targets(move.From))
		allowed := p.Rules.ResourceAffinity(sid, p.Places).KeepApart(preferred)
		switch {
		case !slices.Contains(allowed, move.To):
			return "the rules do not allow that, or prefer another node"
		case s.FailedStarts[move.To] != 0:
			return "it has failed to start there within the last day"
		case p.PauseLeft(sid, move.To) > 0, s.FailedMoves[move.To].Count >= spreadTries:
			return "a move has recently failed"
		}
	}
	leader := move.Services[0]
	switch effect := p.spread().effectOf(move.Services, move.From, move.To); {
	case effect.worsens, !effect.evensOut:
		return "the services that stay with it would be spread no better"
	case p.LacksMemory(leader, move.To):
		return "there is not enough free memory"
	}
	if worst := p.Grade(leader, move.To, Way(p.Status.ServiceStatus[leader]), rules.Placement{}).Worst; worst.Flaw != NoFlaw {
		return cmp.Or(worst.Why, "that node does not suit it") // a recorded round has no texts
	}
	return ""
}

// ForgetSpreadHolds drops the records of a service that have expired. A time in the future, after a clock was set back,
// counts from now.
func ForgetSpreadHolds(s *ha.ServiceStatus, now ha.Epoch) {
	s.Commanded = min(s.Commanded, now)
	if now.Sub(s.Commanded) >= CommandHold {
		s.Commanded = 0
	}
	for node, at := range s.FailedStarts {
		s.FailedStarts[node] = min(at, now)
		if now.Sub(at) >= ownStartHold {
			delete(s.FailedStarts, node)
		}
	}
	if len(s.FailedStarts) == 0 {
		s.FailedStarts = nil
	}
}
