package rules

import (
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// Kind is what a rule does to its services.
type Kind int

// The kinds.
const (
	ForNodes Kind = iota
	Together
	Apart
)

// Objection returns the kind of rule that would take a service with failback off its node, if any would.
// priority means that the node is allowed, and only another preferred. online and place are as for
// NodeAffinity and ResourceAffinity.
func (c *Compiled) Objection(sid ha.SID, node string, online []string, place func(ha.SID) (current, target string)) (kind Kind, priority, objects bool) {
	allowed, preferred := c.NodeAffinity(sid, online)
	partners := c.ResourceAffinity(sid, place)
	switch {
	case !slices.Contains(allowed, node):
		return ForNodes, false, true
	case slices.Contains(partners.separate, node):
		return Apart, false, true
	case !slices.Contains(preferred, node):
		return ForNodes, true, true
	}
	return Together, false, !slices.Contains(partners.KeepTogether(partners.KeepApart(preferred)), node)
}

// Book has the rules as they are configured, because compiled ones have no names.
type Book struct {
	Rules  hacfg.Rules
	Groups *hacfg.Groups

	services map[ha.SID]ha.ServiceConfig
	nodes    []string
	ids      map[Kind]map[ha.SID][]string // nil until it is needed
}

// NewBook returns the book of rules that are not transformed yet. They may be afterwards.
func NewBook(r *hacfg.Rules, groups *hacfg.Groups, services map[ha.SID]ha.ServiceConfig, nodes []string) *Book {
	b := &Book{Rules: *r, Groups: groups, services: services, nodes: nodes}
	b.Rules.ByID, b.Rules.Broken = maps.Clone(r.ByID), maps.Clone(r.Broken)
	return b
}

// About returns the IDs of the applied rules of a kind that name a service. If there is none, it has
// such a rule from the services with which it stays together.
func (b *Book) About(sid ha.SID, kind Kind) []string {
	if b.ids == nil {
		b.index()
	}
	if ids := b.ids[kind][sid]; ids != nil {
		return ids
	}
	return b.ids[Together][sid]
}

func (b *Book) index() {
	all := b.Rules
	all.ByID, all.Broken = maps.Clone(all.ByID), nil
	MigrateGroups(&all, b.Groups, b.services)
	for _, conflict := range Check(&all, b.nodes) {
		delete(all.ByID, conflict.RuleID)
	}
	v := viewOf(&all)
	b.ids = map[Kind]map[ha.SID][]string{}
	for kind, rules := range map[Kind][]*hacfg.Rule{ForNodes: v.node, Together: v.positive, Apart: v.negative} {
		b.ids[kind] = map[ha.SID][]string{}
		for _, rule := range rules {
			for sid := range rule.Resources {
				b.ids[kind][sid] = append(b.ids[kind][sid], rule.ID)
			}
		}
	}
}
