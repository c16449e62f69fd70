package placement

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pveha/crm/feasible"
	"pveha/crm/rules"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// Choice is the node on which a service should be.
type Choice struct {
	Node   string        // "" when no node is allowed
	Passed []SkippedNode // the nodes that would have come before it, and why they do not
	pref   Preference
}

// Choose returns the best node by rules and load, unless the guest cannot run there and can run on
// another allowed node. It does no feasibility check for a service that may stay where it is.
func (p *Placer) Choose(sid ha.SID, pref Preference) Choice {
	s := p.guest(sid)
	targets := p.Targets(s.Node)
	if s.State != ha.Recovery || p.noneClosed {
		return p.chooseFrom(s, targets, pref)
	}
	// An unfit node is the last resort of a recovery: it may be repaired, and the guest leaves it again if another node turns up.
	isUnfit := p.Nodes.Unfit
	choice := p.chooseFrom(s, slices.DeleteFunc(slices.Clone(targets), isUnfit), pref)
	canStart := func(c Choice) bool { return c.Node != "" && p.fit(sid, c.Node, feasible.Recovery).Flaw != CannotStart }
	if canStart(choice) {
		return choice
	}
	onlyUnfit := slices.DeleteFunc(slices.Clone(p.Usage.Nodes()), func(node string) bool {
		return !isUnfit(node) || node != s.Node && p.Nodes.IsAway(node)
	})
	if lastResort := p.chooseFrom(s, onlyUnfit, pref); choice.Node == "" || canStart(lastResort) {
		return lastResort
	}
	return choice
}

// chooseFrom is [Placer.Choose] among some nodes.
func (p *Placer) chooseFrom(s guest, targets []string, pref Preference) Choice {
	sid := s.sid
	first := p.chooseAmong(s, targets, pref)
	if pref == Stay && first == s.Node || pref != Another && first == "" {
		return Choice{Node: first, pref: pref}
	}
	partners := p.Rules.ResourceAffinity(sid, p.Places)
	free, way := partners.KeepApart(targets), Way(s.ServiceStatus)
	if pref == Another {
		// If the start has failed on a node for a known reason, that node's priority must not block
		// the other nodes.
		free = slices.DeleteFunc(slices.Clone(free), func(node string) bool {
			return slices.Contains(s.FailedNodes, node) && (p.checkFailedOn(sid, node) || p.fit(sid, node, way).Flaw == CannotStart)
		})
	}
	next := func(tried []string) string { return p.chooseAmong(s, Without(free, tried...), pref) }
	grade := func(node string) Grade {
		if pref == Stay && node == s.Node {
			return Grade{}
		}
		return p.Grade(sid, node, way, partners)
	}
	if first == "" && len(free) < len(partners.KeepApart(targets)) {
		if node, passed := ChooseFeasible(next(nil), next, grade); node != "" && grade(node).Worst.Flaw != CannotStart {
			return Choice{node, passed, pref}
		}
	}
	node, passed := ChooseFeasible(first, next, grade)
	if pref == Stay {
		return p.Reconsider(sid, Choice{node, passed, pref}, way, partners, next)
	}
	return Choice{node, passed, pref}
}

// IsSettled reports whether a service stays on its node regardless of where the other services are.
// That is true of most services, and is cheaper to determine than a [Choice].
func (p *Placer) IsSettled(sid ha.SID, s *ha.ServiceStatus) bool {
	if s.MaintenanceNode != "" || !p.Usage.Contains(s.Node) || p.Rules.HasPeers(sid) {
		return false
	}
	_, preferred := p.Rules.NodeAffinity(sid, p.Targets(s.Node))
	_, stays := slices.BinarySearch(preferred, s.Node)
	return stays
}

// Way returns how the guest of a service would come to another node now.
func Way(s *ha.ServiceStatus) feasible.Way {
	switch {
	case s.State == ha.Recovery, s.State == ha.Fence:
		return feasible.Recovery
	case s.State == ha.Started && s.Running:
		return feasible.Migration
	}
	return feasible.Relocation
}

func (p *Placer) fit(sid ha.SID, node string, way feasible.Way) Fit {
	origin := p.Status.UnstartedOf(sid).Origin
	return p.Fit(feasible.Question{SID: sid, From: p.guest(sid).config.Node, To: node, Way: way, Origin: origin})
}

// Grade rates a node for a service and for the services that must stay with it. If one of them is
// already there, the affinity rule takes precedence, unless the others were evacuated from there.
func (p *Placer) Grade(sid ha.SID, node string, way feasible.Way, partners rules.Placement) (g Grade) {
	if p.FailbackHold(sid, node) > 0 {
		g.Add(Fit{Flaw: Flapping, Why: "it has recently had to leave that node because of a fault"})
	}
	if partners.Gathers(node) {
		return g
	}
	if p.checkFailedOn(sid, node) {
		g.Add(Fit{Flaw: Flapping, Why: "its health check has kept failing there within the last hour"})
	}
	if p.AvoidedFor(node) > 0 {
		g.Add(Fit{Flaw: Flapping, Why: fmt.Sprintf("that node was fenced %d times within an hour", FlappingFences)})
	}
	g.Add(p.fit(sid, node, way))
	for _, partner := range p.Rules.Together(sid) {
		other := p.Status.ServiceStatus[partner]
		if _, configured := p.Config(partner); !configured || other == nil {
			continue
		}
		otherWay := Way(other)
		if way == feasible.Recovery && other.Node == p.Status.ServiceStatus[sid].Node { // it is lost too, whatever its state says yet
			otherWay = way
		}
		fit := p.fit(partner, node, otherWay)
		worst := g.Worst.Flaw
		g.Add(fit)
		if g.Worst.Flaw > worst {
			g.Worst.Why = fmt.Sprintf("for %s, which stays with it, %s", partner, g.Worst.Why)
		}
	}
	return g
}

// checkFailedOn reports whether a node has recently given up a member of a service's group because of its health check.
func (p *Placer) checkFailedOn(sid ha.SID, node string) bool {
	lrm := p.Nodes.LRMs[node]
	return lrm != nil && len(lrm.Health) > 0 && slices.ContainsFunc(p.Group(sid), func(member ha.SID) bool {
		return lrm.Health[member].FailedOver(p.Now)
	})
}

// AvoidedFor returns for how long a node is still avoided because it was fenced too often.
func (p *Placer) AvoidedFor(node string) time.Duration {
	f, fenced := p.Status.Fenced[node]
	if !fenced {
		return 0
	}
	return time.Duration(max(FailbackHeldUntil(f, p.Now).Sub(p.Now), 0)) * time.Second
}

// maxPassed is how many of the nodes that were passed over a decision names.
const maxPassed = 3

// passedOver returns those nodes, for the history.
func (c Choice) passedOver() (passed []history.Passed) {
	for _, p := range c.Passed[:min(len(c.Passed), maxPassed)] {
		passed = append(passed, history.Passed{Node: p.Node, Why: fmt.Sprintf("%.300s", p.Why)})
	}
	return passed
}

// PassedText returns the same for the log.
func (c Choice) PassedText() string {
	var parts []string
	for _, p := range c.passedOver() {
		parts = append(parts, fmt.Sprintf("node '%s' is passed over: %s", p.Node, p.Why))
	}
	return strings.Join(parts, "; ")
}
