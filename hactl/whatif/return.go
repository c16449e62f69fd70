package whatif

import (
	"cmp"
	"fmt"
	"slices"

	"pveha/crm/feasible"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/rules"
	"pveha/internal/ha"
)

// ReturnRequest asks whether some guests can be moved back to a node.
type ReturnRequest struct {
	Node   string
	Guests []Returning
	// Restart, CopyDisks and Accept are those of [DrainRequest].
	Restart   []ha.SID
	CopyDisks bool
	Accept    []string
}

// Returning is a guest on another node.
type Returning struct {
	SID     ha.SID
	From    string
	Running bool
}

// Return judges the move of each guest to a node, which may still be in maintenance. It runs no simulation, and considers
// neither rules nor memory, because the guests were there before. A guest that does not run has the way [Restart].
func (s *Model) Return(request ReturnRequest) (*Drain, error) {
	if _, member := s.members[request.Node]; !member {
		return nil, fmt.Errorf("node '%s' is no member of the cluster", request.Node)
	}
	guests := slices.SortedFunc(slices.Values(request.Guests), func(a, b Returning) int { return cmp.Compare(a.SID, b.SID) })
	terms := moveTerms{restart: request.Restart, copyDisks: request.CopyDisks, accept: request.Accept}
	return s.withRestartAdvice(terms, func(m *Model) (*Drain, error) {
		drain := &Drain{}
		for _, guest := range guests {
			d, accepted := m.arrival(guest, request.Node)
			drain.Guests = append(drain.Guests, d)
			drain.Problems = append(drain.Problems, accepted...)
		}
		return drain, nil
	})
}

func (s *Model) arrival(guest Returning, node string) (d Departure, accepted []Problem) {
	d = Departure{SID: guest.SID, Managed: s.manages(guest.SID), Way: Restart, Target: node}
	if guest.Running {
		d.Way = s.terms.wayOf(guest.SID)
	}
	if guest.From == node {
		return d, nil
	}
	s.addDisks(&d, guest.From)
	objections := s.objectToMove(&d, guest.From, guest.Running)
	if why := s.recentFault(guest.SID, node); why != "" && guest.Running {
		objections = append(objections, d.objection("", "is not moved to %s: %s", node, why))
	}
	if why := s.lrms[node].WhyUnfit(); why != "" && guest.Running && d.Managed {
		objections = append(objections, d.objection("", "cannot move to %s: %.200s", node, why))
	}
	if !s.members[node].Online {
		objections = []Problem{d.objection("", "cannot move to %s: that node is offline", node)}
	}
	accepted = s.terms.block(&d, objections)
	return d, accepted
}

// recentFault returns the past fault for which the master still keeps a service away from a node, or "".
func (s *Model) recentFault(sid ha.SID, node string) string {
	if !s.manages(sid) || s.status.ServiceStatus[sid] == nil {
		return ""
	}
	placer := placement.Placer{Cluster: placement.Cluster{
		Status: s.status, Nodes: &nodestate.View{Members: s.members, LRMs: s.lrms}, Rules: s.compiled, Now: s.now,
		Config: func(other ha.SID) (ha.ServiceConfig, bool) { return s.services[other], s.manages(other) },
		Fit:    func(feasible.Question) placement.Fit { return placement.Fit{} },
	}}
	return placer.Grade(sid, node, feasible.Migration, rules.Placement{}).Worst.Why
}
