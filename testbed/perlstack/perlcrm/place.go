package perlcrm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

// The scheduler modes.
const (
	modeBasic   = "basic"
	modeStatic  = "static"
	modeDynamic = "dynamic"
)

// placer knows where services should be, by rules and load. It changes none.
type placer struct {
	env      Env
	log      logger
	nodes    *nodeStates
	services entries

	settings     scheduling      // as read last
	rules        *rules.Compiled // nil when they have to be compiled again
	compiledFrom [3]string       // the digests of rules, groups and services
	usage        usage.Usage     // of the nodes that are online
	unevenRounds int             // in a row, with too high an imbalance
}

// readSettings reads the cluster's scheduling settings and logs a change of the mode.
func (p *placer) readSettings() error {
	s, err := p.env.Scheduling()
	if err != nil {
		return err
	}
	switch old := p.settings.Mode; {
	case old == s.Mode:
	case old != "":
		p.log(ha.LevelInfo, "switching scheduler mode from '%s' to '%s'", old, s.Mode)
	case s.Mode != modeBasic:
		p.log(ha.LevelInfo, "using scheduler mode '%s'", s.Mode)
	}
	p.settings = s
	return nil
}

// compileRules compiles rules and groups, unless nothing that they depend on has changed.
func (p *placer) compileRules(groups *hacfg.Groups, configured map[ha.SID]ha.ServiceConfig, digest string) error {
	rs, err := p.env.Rules()
	if err != nil {
		return err
	}
	rules.FailbackFromGroups(groups, configured)
	digests := [3]string{rs.Digest, groups.Digest, digest}
	if p.rules != nil && digests == p.compiledFrom {
		return nil
	}
	nodes := p.nodes.all()
	rules.MigrateGroups(rs, groups, configured)
	for _, message := range rules.Transform(rs, nodes) {
		p.log(ha.LevelInfo, "%s", message)
	}
	p.rules, p.compiledFrom = rules.Compile(rs, nodes), digests
	return nil
}

// rebuildUsage calculates how loaded the nodes are, by services and by guests outside of HA. When the figures
// for a scheduler cannot be read, guests are counted.
func (p *placer) rebuildUsage() (err error) {
	var guests map[ha.SID]usage.Service
	p.usage = nil
	switch p.settings.Mode {
	case modeStatic:
		guests, err = p.weigh(p.env.StaticServices, p.env.StaticNodes, usage.NewStatic)
	case modeDynamic:
		guests, err = p.weigh(p.env.DynamicServices, p.env.DynamicNodes, usage.NewDynamic)
	case modeBasic:
	default:
		p.log(ha.LevelWarning, "got unknown scheduler mode '%s', using 'basic'", p.settings.Mode)
	}
	if err != nil {
		p.log(ha.LevelWarning, "fallback to 'basic' scheduler mode, init for '%s' failed - %v", p.settings.Mode, err)
	}
	if p.usage == nil || err != nil {
		if guests, err = p.env.BasicServices(); err != nil {
			return err
		}
		p.usage = usage.NewBasic(p.nodes.allOnline())
	}
	for _, sid := range p.services.sids() {
		p.add(sid, usage.PlacementOf(p.services[sid], p.usage.Contains))
	}
	for _, sid := range slices.Sorted(maps.Keys(guests)) {
		if g := guests[sid]; p.services[sid] == nil {
			p.add(sid, g.Placement(p.usage.Contains))
		}
	}
	return nil
}

// weigh sets up a scheduler that depends on the CPU and memory of guests and nodes, and returns all guests.
func (p *placer) weigh(services func() (map[ha.SID]usage.Service, error), nodes func() (map[string]usage.NodeStats, error),
	create func([]string, map[string]usage.NodeStats, map[ha.SID]usage.Service) (*usage.Weighted, error),
) (map[ha.SID]usage.Service, error) {
	guests, err := services()
	if err != nil {
		return nil, err
	}
	stats, err := nodes()
	if err != nil {
		return nil, fmt.Errorf("did not get %s node usage information - %w", p.settings.Mode, err)
	}
	p.usage, err = create(p.nodes.allOnline(), stats, guests)
	return guests, err
}

func (p *placer) add(sid ha.SID, place usage.Placement) {
	if err := p.usage.Add(sid, place); err != nil {
		p.log(ha.LevelWarning, "%v", err)
	}
}

// recount must be called after a change of a service's state or node.
func (p *placer) recount(sid ha.SID) {
	p.usage.Remove(sid)
	p.add(sid, usage.PlacementOf(p.services[sid], p.usage.Contains))
}

// preference says how much a service wants to move when a node is chosen.
type preference int

const (
	stay    preference = iota // the current node, unless a rule prefers another
	best                      // the node with the best score
	another                   // the next best node on which it has not failed yet
)

// choose returns the node on which a service should be, "" when none is allowed.
func (p *placer) choose(sid ha.SID, failback bool, pref preference) string {
	s := p.services[sid]
	allowed, preferred := p.rules.NodeAffinity(sid, p.usage.Nodes())
	if len(preferred) == 0 {
		return ""
	}
	partners := p.rules.ResourceAffinity(sid, p.places)
	if pref == stay && !failback && slices.Contains(allowed, s.Node) && partners.Allows(s.Node) {
		return s.Node
	}
	if pref == another {
		preferred = without(preferred, s.FailedNodes...)
	}
	preferred = partners.KeepTogether(partners.KeepApart(preferred))
	if s.MaintenanceNode != "" && slices.Contains(preferred, s.MaintenanceNode) {
		return s.MaintenanceNode
	}
	if pref == stay && slices.Contains(preferred, s.Node) {
		return s.Node
	}
	ranked := p.rank(sid, preferred)
	if len(ranked) == 0 {
		return ""
	}
	if i := slices.Index(ranked, s.Node); pref == another && i < len(ranked)-1 {
		return ranked[i+1] // so every node gets its turn
	}
	return ranked[0]
}

// places returns the nodes that a service uses: its current one and its target.
func (p *placer) places(sid ha.SID) (current, target string) {
	s := p.services[sid]
	if s == nil {
		return "", ""
	}
	used := usage.PlacementOf(s, p.usage.Contains)
	return used.Current, used.Target
}

// rank sorts nodes by their score for a service, best first, and by name where the scores are equal.
func (p *placer) rank(sid ha.SID, nodes []string) []string {
	scores, err := p.usage.Scores(sid)
	if err != nil {
		p.log(ha.LevelErr, "%v", err)
	}
	score := map[string]float64{}
	for i, s := range scores {
		score[p.usage.Nodes()[i]] = s
	}
	return slices.SortedFunc(slices.Values(nodes), func(a, b string) int {
		return cmp.Or(cmp.Compare(score[a], score[b]), cmp.Compare(a, b))
	})
}

// motion returns what the rules say about moving a service to a node.
func (p *placer) motion(sid ha.SID, target string, failback bool) rules.Motion {
	return p.rules.Motion(sid, target, p.nodes.allOnline(), failback, func(other ha.SID) (current, target string, managed bool) {
		if s := p.services[other]; s != nil {
			return s.Node, s.Target, true
		}
		return "", "", false
	})
}

func without(nodes []string, unwanted ...string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return slices.Contains(unwanted, n) })
}
