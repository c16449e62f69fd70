// Package placement chooses nodes for services. crm/rules determines the allowed nodes, crm/usage
// ranks them, and crm/feasible checks whether the guest can run there. The package changes no
// service, has no clock and does no I/O.
package placement

import (
	"cmp"
	"slices"

	"pveha/crm/feasible"
	"pveha/crm/internal/capacity"
	"pveha/crm/nodestate"
	"pveha/crm/rules"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

// Cluster is what a Placer looks at.
type Cluster struct {
	// Status may change between two calls. The caller then calls [Placer.Update].
	Status *ha.ManagerStatus
	// Config returns the configuration of a service, and whether it has one.
	Config func(ha.SID) (ha.ServiceConfig, bool)
	Nodes  *nodestate.View
	Rules  *Rules
	Now    ha.Epoch
	Budget *capacity.Budget
	// Fit returns whether a guest can run on a node.
	Fit func(feasible.Question) Fit
	// SpreadGroups and Memory are read only when there is a choice to make. Either may be nil.
	SpreadGroups func() SpreadGroups
	Memory       Memory
	// Before is the status with which the round began. It is needed only with Memory.
	Before *ha.ManagerStatus
	// Warn takes the warnings of the scheduler.
	Warn func(level ha.Level, sid ha.SID, format string, args ...any)
}

// Placer chooses nodes within one round.
type Placer struct {
	Cluster
	Usage      usage.Usage // of the nodes that are online
	weighted   bool        // Usage depends on CPU and memory, and does not only count
	noneClosed bool        // no online node is closed

	sids         []ha.SID                 // of the status, sorted
	guests       map[ha.SID]usage.Service // see [Load.Guests]
	spreadCounts *spreadCounts            // nil until it is needed
	ledger       *memoryLedger            // likewise
}

// Preference says how much a service wants to move when a node is chosen.
type Preference int

// The preferences.
const (
	Stay    Preference = iota // the current node, unless a rule prefers another
	Best                      // the node with the best score
	Another                   // the next best node on which it has not failed yet
)

// guest is a managed service with its configuration.
type guest struct {
	*ha.ServiceStatus
	sid    ha.SID
	config ha.ServiceConfig
}

func (p *Placer) guest(sid ha.SID) guest {
	config, _ := p.Config(sid)
	return guest{p.Status.ServiceStatus[sid], sid, config}
}

// Targets returns the nodes that can take a service which is on the node current.
// The service may always stay there.
func (p *Placer) Targets(current string) []string {
	nodes := p.Usage.Nodes()
	if p.noneClosed { // fast path for the usual case
		return nodes
	}
	closed := func(node string) bool { return node != current && p.Nodes.TakesNoService(node) }
	if !slices.ContainsFunc(nodes, closed) {
		return nodes
	}
	return slices.DeleteFunc(slices.Clone(nodes), closed)
}

// chooseAmong returns the one of the targets on which the service should be by rules
// and load, "" when none is allowed.
func (p *Placer) chooseAmong(s guest, targets []string, pref Preference) string {
	allowed, _ := p.Rules.NodeAffinity(s.sid, targets)
	if len(allowed) == 0 {
		return ""
	}
	partners := p.Rules.ResourceAffinity(s.sid, p.Places)
	if pref == Stay && p.waitsForSeparation(s, allowed, partners) {
		return ""
	}
	preferred := p.PreferredApart(s.sid, allowed, partners)

	// Without failback any allowed node will do, so that no service moves needlessly.
	if pref == Stay && !s.config.Failback &&
		slices.Contains(allowed, s.Node) && partners.Allows(s.Node) {
		return s.Node
	}
	if pref == Another {
		preferred = Without(preferred, s.FailedNodes...)
		if fresh := Without(preferred, p.failedForPartners(s.sid)...); len(partners.KeepApart(fresh)) > 0 {
			preferred = fresh
		}
	}
	preferred = partners.KeepApart(preferred)
	if pref == Stay && p.groupReturns(s) && slices.Contains(preferred, s.MaintenanceNode) {
		return s.MaintenanceNode
	}
	preferred = partners.KeepTogether(preferred)
	if s.MaintenanceNode != "" && slices.Contains(preferred, s.MaintenanceNode) {
		return s.MaintenanceNode
	}
	if pref == Stay && slices.Contains(preferred, s.Node) {
		return s.Node
	}
	ranked := p.Rank(s.sid, preferred)
	if len(ranked) == 0 {
		return ""
	}
	if pref == Another {
		// Every node gets its turn when the next one after the current is taken.
		if i := slices.Index(ranked, s.Node); i >= 0 && i < len(ranked)-1 {
			return ranked[i+1]
		}
	}
	if s.State == ha.Recovery {
		return p.Budget.Affordable(s.Node, ranked)
	}
	return ranked[0]
}

// PreferredApart returns the nodes of the highest priority. If the service must be kept apart from all of them, it returns those of the
// highest priority that the separation leaves.
func (p *Placer) PreferredApart(sid ha.SID, nodes []string, partners rules.Placement) []string {
	_, preferred := p.Rules.NodeAffinity(sid, nodes)
	if len(partners.KeepApart(preferred)) == 0 && !p.Rules.keepsPriority {
		_, preferred = p.Rules.NodeAffinity(sid, partners.KeepApart(nodes))
	}
	return preferred
}

// waitsForSeparation reports whether the service could only go to a lower priority, and has no need to: those that it must be kept apart
// from are already leaving its node.
func (p *Placer) waitsForSeparation(s guest, allowed []string, partners rules.Placement) bool {
	here := []string{s.Node}
	if len(partners.KeepApart(here)) > 0 || !slices.Contains(allowed, s.Node) {
		return false
	}
	if _, best := p.Rules.NodeAffinity(s.sid, allowed); len(partners.KeepApart(best)) > 0 {
		return false
	}
	afterMoves := p.Rules.ResourceAffinity(s.sid, func(other ha.SID) (string, string) {
		current, target := p.Places(other)
		return cmp.Or(target, current), ""
	})
	return len(afterMoves.KeepApart(here)) > 0
}

// failedForPartners returns the nodes on which the services that stay with one could not start.
func (p *Placer) failedForPartners(sid ha.SID) (nodes []string) {
	for _, partner := range p.Rules.Together(sid) {
		if s := p.Status.ServiceStatus[partner]; s != nil {
			nodes = append(nodes, s.FailedNodes...)
		}
	}
	return nodes
}

// Places returns the nodes that a service uses: its current one and its target.
func (p *Placer) Places(sid ha.SID) (current, target string) {
	s := p.Status.ServiceStatus[sid]
	if s == nil {
		return "", ""
	}
	used := usage.PlacementOf(s, p.Usage.Contains)
	return used.Current, used.Target
}

// Motion returns what the rules say about moving a service to a node.
func (p *Placer) Motion(sid ha.SID, target string) rules.Motion {
	return p.Rules.Motion(sid, target, p.Usage.Nodes(), p.guest(sid).config.Failback,
		func(other ha.SID) (current, target string, managed bool) {
			if s := p.Status.ServiceStatus[other]; s != nil {
				return s.Node, s.Target, true
			}
			return "", "", false
		})
}

// Without returns a copy of nodes without the unwanted ones.
func Without(nodes []string, unwanted ...string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return slices.Contains(unwanted, n) })
}
