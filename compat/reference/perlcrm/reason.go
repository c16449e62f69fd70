package perlcrm

import (
	"fmt"

	"pveha/crm/fence"
	"pveha/crm/rules"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// This file says why the master does what it does, for the history. Nothing in it decides.

// decided records that a service is sent to a node, or was found there. It comes before the change.
func (m *Manager) decided(sid ha.SID, node string, why history.Reason) {
	why.From = m.services[sid].Node
	m.Record.Record(history.Event{Kind: history.KindDecision, SID: sid, Node: node, Reason: &why})
}

// chose records why the service goes to the node that [service.choose] has returned.
func (s *service) chose(node string, pref preference) {
	if len(s.passed) > 0 {
		s.log(ha.LevelInfo, "service '%s': %s", s.sid, s.passedText())
	}
	if s.Record == nil {
		return
	}
	why := history.Reason{Passed: s.passedOver()}
	why.Choice, why.Rules = s.choice(node, pref)
	switch {
	case s.State == ha.Recovery:
		why.Cause = history.CauseRecovery
	case s.State == ha.RequestStart:
		why.Cause = history.CauseStart
	case pref == another:
		why.Cause = history.CauseFailedStart
	case !s.nodes.Online(s.Node):
		why.Cause = history.CauseMaintenance
	case node == s.MaintenanceNode:
		why.Cause = history.CauseReturn
	default:
		kind, priority, _ := s.rules.Objection(s.sid, s.Node, s.targets(s.Node), s.places)
		if why.Cause, why.Rules = history.CauseRule, s.ruleBook.About(s.sid, kind); priority && !s.newRules {
			why.Cause = history.CauseFailback
		}
	}
	s.decided(s.sid, node, why)
}

// choice returns the last step of [service.chooseAmong] that still had a choice, and its rules.
func (s *service) choice(node string, pref preference) (history.Choice, []string) {
	var out []string
	switch pref {
	case another:
		out = s.FailedNodes
	case stay:
		out = []string{s.Node}
	case best:
	}
	targets := s.targets(s.Node)
	for _, p := range s.passed {
		targets = without(targets, []string{p.Node})
	}
	_, preferred := s.rules.NodeAffinity(s.sid, targets)
	partners := s.rules.ResourceAffinity(s.sid, s.places)
	free := partners.KeepApart(preferred)
	several := func(nodes []string) bool { return len(without(nodes, out)) > 1 }
	switch {
	case !several(targets):
		return history.ChoiceOnly, nil
	case !several(preferred):
		return history.ChoicePreferred, s.ruleBook.About(s.sid, rules.ForNodes)
	case !several(free):
		return history.ChoiceApart, s.ruleBook.About(s.sid, rules.Apart)
	case len(partners.KeepTogether(without(free, out))) == 1:
		return history.ChoiceTogether, s.ruleBook.About(s.sid, rules.Together)
	case node == s.MaintenanceNode:
		return history.ChoiceReturn, nil
	case s.inputs.Nodes == nil:
		return history.ChoiceFewest, nil
	}
	return history.ChoiceLoad, nil
}

// recordProof records that a node is dead.
func (cfg Config) recordProof(kind history.Kind, node string, proof fence.Proof) {
	cfg.Record.Record(history.Event{Kind: kind, Node: node, Fence: &history.Fence{Proof: string(proof)}})
}

// refuse logs and records why a command is not carried out.
func (m *Manager) refuse(level ha.Level, sid ha.SID, format string, args ...any) {
	m.refusal(ha.Entry{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
}

func (m *Manager) refuseNode(level ha.Level, node, text string) {
	m.refusal(ha.Entry{Level: level, Node: node, Text: text})
}

func (m *Manager) refusal(e ha.Entry) {
	m.env.Log(e)
	m.Record.Record(history.Event{Kind: history.KindCommand, SID: e.SID, Node: e.Node, Command: &history.Command{Refusal: fmt.Sprintf("%.300s", e.Text)}})
}
