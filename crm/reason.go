package crm

import (
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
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
	if s.Record == nil {
		return
	}
	var why history.Reason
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
		why.Cause, why.Rules = s.ruleAgainstNode()
	}
	s.decided(s.sid, node, why)
}

// ruleAgainstNode returns why the rules do not leave the service on its node.
func (s *service) ruleAgainstNode() (history.Cause, []string) {
	allowed, preferred := s.rules.NodeAffinity(s.sid, s.targets(s.Node))
	switch {
	case !slices.Contains(allowed, s.Node):
		return history.CauseRule, s.ruleBook.about(s.sid, forNodes)
	case len(s.rules.ResourceAffinity(s.sid, s.places).KeepApart([]string{s.Node})) == 0:
		return history.CauseRule, s.ruleBook.about(s.sid, apart)
	case slices.Contains(preferred, s.Node):
		return history.CauseRule, s.ruleBook.about(s.sid, together)
	case s.newRules:
		return history.CauseRule, s.ruleBook.about(s.sid, forNodes)
	}
	return history.CauseFailback, s.ruleBook.about(s.sid, forNodes)
}

// choice returns the last step of [service.choose] that still had a choice, and its rules.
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
	_, preferred := s.rules.NodeAffinity(s.sid, targets)
	partners := s.rules.ResourceAffinity(s.sid, s.places)
	free := partners.KeepApart(preferred)
	several := func(nodes []string) bool { return len(without(nodes, out)) > 1 }
	switch {
	case !several(targets):
		return history.ChoiceOnly, nil
	case !several(preferred):
		return history.ChoicePreferred, s.ruleBook.about(s.sid, forNodes)
	case !several(free):
		return history.ChoiceApart, s.ruleBook.about(s.sid, apart)
	case len(partners.KeepTogether(without(free, out))) == 1:
		return history.ChoiceTogether, s.ruleBook.about(s.sid, together)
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

// ruleBook has the rules as they are configured. The compiled ones have no names.
type ruleBook struct {
	rules    hacfg.Rules
	groups   *hacfg.Groups
	services map[ha.SID]ha.ServiceConfig
	nodes    []string
	ids      map[ruleKind]map[ha.SID][]string // nil until it is needed
}

// ruleKind is what a rule does to its services.
type ruleKind int

const (
	forNodes ruleKind = iota
	together
	apart
)

// newRuleBook must get rules that are not transformed yet.
func newRuleBook(r *hacfg.Rules, groups *hacfg.Groups, services map[ha.SID]ha.ServiceConfig, nodes []string) *ruleBook {
	b := &ruleBook{rules: *r, groups: groups, services: services, nodes: nodes}
	b.rules.ByID, b.rules.Broken = maps.Clone(r.ByID), maps.Clone(r.Broken)
	return b
}

// about returns the IDs of the applied rules of a kind that name a service. If there is none, it has
// such a rule from the services with which it stays together.
func (b *ruleBook) about(sid ha.SID, kind ruleKind) []string {
	if b.ids == nil {
		b.index()
	}
	if ids := b.ids[kind][sid]; ids != nil {
		return ids
	}
	return b.ids[together][sid]
}

func (b *ruleBook) index() {
	all := b.rules
	all.ByID, all.Broken = maps.Clone(all.ByID), nil
	rules.MigrateGroups(&all, b.groups, b.services)
	for _, conflict := range rules.Check(&all, b.nodes) {
		delete(all.ByID, conflict.RuleID)
	}
	b.ids = map[ruleKind]map[ha.SID][]string{forNodes: {}, together: {}, apart: {}}
	for _, id := range slices.Sorted(maps.Keys(all.ByID)) {
		rule, kind := all.ByID[id], forNodes
		switch {
		case rule.Disable != nil || rule.NotUnderstood() != nil:
			continue
		case rule.Type == hacfg.ResourceAffinity && rule.Affinity == hacfg.Positive:
			kind = together
		case rule.Type == hacfg.ResourceAffinity:
			kind = apart
		}
		for sid := range rule.Resources {
			b.ids[kind][sid] = append(b.ids[kind][sid], id)
		}
	}
}
