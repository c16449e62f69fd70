// Package rationale explains why a service is on its node, and how suitable every other node is. It
// uses the same [placement.Placer] as the master, and changes nothing in the cluster.
package rationale

import (
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/crm/decide"
	"pveha/crm/feasible"
	"pveha/crm/fence"
	"pveha/crm/gather"
	"pveha/crm/internal/capacity"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/rules"
	"pveha/internal/ha"
)

// Cluster is what an explanation depends on.
type Cluster struct {
	Inputs   *decide.Inputs // of a master that has just taken over
	Quorate  bool
	Fencing  *fence.Config // nil if it cannot be read
	Advisor  feasible.Advisor
	Policies func() *policy.Applied
	Spread   gather.SpreadSource   // nil: there is no spread policy
	Drain    gather.SteeringSource // nil: there is no drain
	Notes    []string              // on what could not be read
}

// Explainer explains any number of services of one cluster.
type Explainer struct {
	*placement.Placer
	cluster Cluster
	in      *decide.Inputs
	states  nodestate.States

	notes   []string // with the warnings and errors of the scheduler
	rules   map[ha.SID][]*hacfg.Rule
	dropped map[ha.SID][]string // why rules are not applied; the key "" applies to all services
}

// New returns the explainer of a cluster.
func New(c Cluster) *Explainer {
	in := withLostNodes(c)
	x := &Explainer{
		cluster: c, in: in, states: in.Status.NodeStatus,
		notes: slices.Clone(c.Notes), rules: map[ha.SID][]*hacfg.Rule{}, dropped: map[ha.SID][]string{},
	}
	spreadGroups := func() placement.SpreadGroups {
		if c.Spread == nil {
			return nil
		}
		return c.Spread.SpreadGroups()
	}
	x.Placer = placement.New(placement.Cluster{
		SpreadGroups: spreadGroups, Memory: gather.Memory{Inputs: in, Advisor: c.Advisor}, Before: in.Status,
		Status: in.Status, Nodes: in.Nodes, Rules: in.Rules, Now: in.Now, Budget: capacity.NewBudget(in.Status, ha.MaxStatusSize),
		Config: func(sid ha.SID) (ha.ServiceConfig, bool) { return in.Config(sid, in.Status.ServiceStatus[sid]) },
		Fit: func(q feasible.Question) placement.Fit {
			return gather.Fit(c.Advisor, q).WithFailures(c.Inputs.Status, q)
		},
		Warn: func(_ ha.Level, _ ha.SID, format string, args ...any) {
			x.notes = append(x.notes, fmt.Sprintf(format, args...))
		},
	}, slices.Sorted(maps.Keys(in.Status.ServiceStatus)), in.Scheduling.Mode, in.Load)
	x.sortRules(&in.Rules.Book.Rules)
	return x
}

// withLostNodes returns the inputs in which no node that has left is online. The master's status still shows it so if
// that node is the master itself.
func withLostNodes(c Cluster) *decide.Inputs {
	if !c.Quorate {
		return c.Inputs // this node may be the one that is lost
	}
	in, status := *c.Inputs, *c.Inputs.Status
	in.Status, status.NodeStatus = &status, maps.Clone(status.NodeStatus)
	for node, member := range in.Nodes.Members {
		if !member.Online && status.NodeStatus[node] == ha.NodeOnline {
			status.NodeStatus[node] = ha.NodeUnknown
		}
	}
	return &in
}

func (x *Explainer) service(sid ha.SID) *service {
	config, _ := x.Config(sid)
	return &service{Explainer: x, ServiceStatus: x.Status.ServiceStatus[sid], sid: sid, config: config, applied: x.rules[sid]}
}

// sortRules finds for each service the rules that apply, and those that do not.
func (x *Explainer) sortRules(config *hacfg.Rules) {
	dropped := map[string]bool{}
	drop := func(id, why string) {
		dropped[id] = true
		about := map[ha.SID]bool{"": true}
		if rule := config.ByID[id]; rule != nil {
			about = rule.Resources
		}
		for sid := range about {
			x.dropped[sid] = append(x.dropped[sid], fmt.Sprintf("rule '%s' is not applied: %s", id, why))
		}
	}
	for _, c := range rules.Check(config, x.states.Nodes()) {
		drop(c.RuleID, c.Message)
	}
	for _, p := range config.NotUnderstood() {
		drop(p.Section(), p.Cause())
	}
	for _, id := range slices.Sorted(maps.Keys(config.ByID)) {
		if rule := config.ByID[id]; rule.Disable == nil && !dropped[id] {
			for sid := range rule.Resources {
				x.rules[sid] = append(x.rules[sid], rule)
			}
		}
	}
}

// NotTakenUpError is [ErrNotTakenUp] with the reason.
type NotTakenUpError struct {
	SID    ha.SID
	Config ha.ServiceConfig
	Why    string
}

func (e *NotTakenUpError) Error() string {
	return fmt.Sprintf("service '%s': %v: %s", e.SID, ErrNotTakenUp, e.Why)
}

func (e *NotTakenUpError) Unwrap() error { return ErrNotTakenUp }

// Explain returns how the master would place a service.
func (x *Explainer) Explain(sid ha.SID) (*Explanation, error) {
	switch cfg, configured := x.Config(sid); {
	case !configured:
		return nil, fmt.Errorf("service '%s': %w", sid, ErrNotManaged)
	case x.Status.ServiceStatus[sid] == nil:
		return nil, &NotTakenUpError{sid, cfg, x.notTakenUp(sid, cfg)}
	case x.Status.ServiceStatus[sid].Raw != nil:
		return nil, fmt.Errorf("service '%s': its entry in the manager status cannot be read, so that it is left alone: %.200s", sid, x.Status.ServiceStatus[sid].Raw)
	}
	one := x.service(sid)
	e := one.explain()
	e.Notes = slices.Concat(x.notes, x.dropped[sid], x.dropped[""])
	e.Fencing = EstimateFencing(x.cluster.Fencing, x.Status, x.Nodes.Read()[e.Node], e.Node)
	one.explainRetry(e)
	one.explainSpread(e)
	one.explainProtection(e)
	return e, nil
}

// Says returns the arguments for and against a node, as in [Verdict.Says]. The service must have an
// entry in the manager status.
func (x *Explainer) Says(sid ha.SID, node string) []string {
	one := x.service(sid)
	_, one.preferred = x.Rules.NodeAffinity(sid, x.Targets(one.Node))
	return one.says(node)
}

// notTakenUp returns why no master manages a configured service.
func (x *Explainer) notTakenUp(sid ha.SID, cfg ha.ServiceConfig) string {
	status := x.Status
	switch {
	case cfg.State == ha.RequestIgnored:
		return "it is requested to be ignored"
	case !x.cluster.Quorate:
		return "there is no quorum"
	case status.MasterNode == "" || x.Now.Sub(status.Timestamp) > nodestate.SilentAfter:
		return "there is no master: the journal of pve-ha-crm on each node says why"
	case status.Disarm != nil:
		return "the HA stack is disarmed"
	case !ha.StatusCapacity(nodestate.States(status.NodeStatus).Nodes(), maps.Keys(status.ServiceStatus)).Fits(sid):
		return "the manager status is full: remove other resources from HA"
	}
	return fmt.Sprintf("the master on '%s' does so in its next round", status.MasterNode)
}

// EstimateFencing returns how a node would be fenced if it failed now. It returns nil if config or
// lrm is nil, or if the stack is disarmed.
func EstimateFencing(config *fence.Config, status *ha.ManagerStatus, lrm *ha.LRMStatus, node string) *fence.Estimate {
	if config == nil || lrm == nil || status.Disarm != nil {
		return nil
	}
	return new(config.Estimate(node, status, lrm))
}
