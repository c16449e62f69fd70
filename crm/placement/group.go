package placement

import (
	"cmp"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// Units and addresses with a positive affinity work only together, so such a group is placed as a whole. Guests with
// the same rule follow the majority of their group, as in the Perl stack.

// Group returns a managed service, followed by the managed services that must stay with it.
func (p *Placer) Group(sid ha.SID) []ha.SID {
	members := []ha.SID{sid}
	for _, partner := range p.Rules.Together(sid) {
		if p.Status.ServiceStatus[partner] != nil {
			members = append(members, partner)
		}
	}
	return members
}

// StuckPartner returns a member of the group of a unit or address that has failed to follow it and is waiting for its
// next attempt, or "". The service has to go back to that member, even if its node is in maintenance.
func (p *Placer) StuckPartner(sid ha.SID) ha.SID {
	if !sid.Guestless() {
		return ""
	}
	home := p.Status.ServiceStatus[sid].Node
	for _, partner := range p.Group(sid)[1:] {
		s := p.Status.ServiceStatus[partner]
		stuck := s.Node != home && s.State == ha.Started && s.Cmd == nil && p.ownPauseLeft(partner, home) > 0
		reachable := nodestate.States(p.Status.NodeStatus).Operational(s.Node) && p.Nodes.Members[s.Node].Online && !p.Nodes.Closed(s.Node)
		if stuck && reachable && p.ownPauseLeft(sid, s.Node) == 0 {
			return partner
		}
	}
	return ""
}

// groupReturns reports whether the whole group of a unit or address is due to return to the node that it has left for
// maintenance. Otherwise its members would keep each other on their current node.
func (p *Placer) groupReturns(s guest) bool {
	if !s.sid.Guestless() || s.MaintenanceNode == "" {
		return false
	}
	for _, partner := range p.Group(s.sid)[1:] {
		current, target := p.Places(partner)
		if current != "" && cmp.Or(target, p.Status.ServiceStatus[partner].MaintenanceNode, current) != s.MaintenanceNode {
			return false
		}
	}
	return true
}
