package perlcrm

import (
	"fmt"
	"slices"
	"strings"

	"pveha/crm/feasible"
	"pveha/crm/prefer"
	"pveha/crm/rules"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// choose returns the node on which the service should be, "" when no node is allowed. It is the choice
// of rules and load, unless that does not suit the guest and another allowed node does. Nothing is asked
// about a service that may stay.
func (s *service) choose(pref preference) string {
	s.passed = nil
	targets := s.targets(s.Node)
	first := s.chooseAmong(targets, pref)
	if !s.native() || pref == stay && first == s.Node || pref != another && first == "" {
		return first
	}
	partners := s.rules.ResourceAffinity(s.sid, s.places)
	free, way := partners.KeepApart(targets), s.way()
	if pref == another {
		// Where it has failed for a known reason, the priority of that node need not keep it from the others.
		free = slices.DeleteFunc(slices.Clone(free), func(node string) bool {
			return slices.Contains(s.FailedNodes, node) && s.fit(s.question(node, way)).Flaw == prefer.CannotStart
		})
	}
	next := func(tried []string) string { return s.chooseAmong(without(free, tried), pref) }
	grade := func(node string) prefer.Grade {
		if pref == stay && node == s.Node {
			return prefer.Grade{}
		}
		return s.grade(node, way, partners)
	}
	if first == "" && len(free) < len(partners.KeepApart(targets)) {
		if node, passed := prefer.Choose(next(nil), next, grade); node != "" && grade(node).Worst.Flaw != prefer.CannotStart {
			s.passed = passed
			return node
		}
	}
	node, passed := prefer.Choose(first, next, grade)
	s.passed = passed
	return node
}

// way returns how the guest would come to another node now.
func (s *service) way() feasible.Way {
	switch {
	case s.State == ha.Recovery, s.State == ha.Fence:
		return feasible.Recovery
	case s.State == ha.Started && s.Running:
		return feasible.Migration
	}
	return feasible.Relocation
}

func (s *service) question(node string, way feasible.Way) feasible.Question {
	return feasible.Question{SID: s.sid, From: s.config.Node, To: node, Way: way}
}

// grade returns how a node suits the service, and those that have to follow it. Where one of them is
// already, the rule has decided.
func (s *service) grade(node string, way feasible.Way, partners rules.Placement) (g prefer.Grade) {
	if partners.Gathers(node) {
		return g
	}
	g.Add(s.shaky(node))
	g.Add(s.fit(s.question(node, way)))
	for _, sid := range s.rules.Together(s.sid) {
		if _, configured := s.configured[sid]; !configured || s.services[sid] == nil {
			continue
		}
		other := s.service(sid)
		otherWay := other.way()
		if way == feasible.Recovery && other.Node == s.Node { // it is lost too, whatever its state says yet
			otherWay = way
		}
		fit := s.fit(other.question(node, otherWay))
		if fit.Flaw > g.Worst.Flaw {
			fit.Why = fmt.Sprintf("for %s, which stays with it, %s", sid, fit.Why)
		}
		g.Add(fit)
	}
	return g
}

// maxPassed is how many of the nodes that were passed over a decision names.
const maxPassed = 3

// passedOver returns those nodes of the last choice, for the history.
func (s *service) passedOver() (passed []history.Passed) {
	for _, p := range s.passed[:min(len(s.passed), maxPassed)] {
		passed = append(passed, history.Passed{Node: p.Node, Why: fmt.Sprintf("%.300s", p.Why)})
	}
	return passed
}

// passedText returns the same for the log.
func (s *service) passedText() string {
	var parts []string
	for _, p := range s.passedOver() {
		parts = append(parts, fmt.Sprintf("node '%s' is passed over: %s", p.Node, p.Why))
	}
	return strings.Join(parts, "; ")
}

// tellHeld says once that the service stays on its node only because another does not suit it.
func (s *service) tellHeld() {
	if len(s.passed) == 0 || s.passed[0].Flaw == prefer.Unasked {
		return
	}
	if p := s.passed[0]; s.isNews(p.Node + p.Why) {
		text := fmt.Sprintf("stays on node '%s' - %s", s.Node, s.passedText())
		s.log(ha.LevelInfo, "service '%s' %s", s.sid, text)
		s.Record.Remark(s.sid, history.Remark{Subject: history.SubjectPlacement, Text: fmt.Sprintf("%s %s", s.sid, text)})
	}
}
