package perlcrm

import (
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
	"pveha/internal/ha"
	"pveha/internal/lease"
)

// Explainer is a master that has just taken over, and explains instead of acting. It reads the
// cluster once for any number of services.
type Explainer struct {
	round   *round
	view    *readOnlyEnv
	applied map[ha.SID][]*hacfg.Rule
	dropped map[ha.SID][]string // why rules are not applied; under "" those that may be about any service
}

// Explain returns how a master that took over now would place a service. It only reads
// from the environment.
func Explain(env Env, sid ha.SID) (*Explanation, error) {
	x, err := NewExplainer(env)
	if err != nil {
		return nil, err
	}
	return x.Explain(sid)
}

// NewExplainer only reads from the environment.
func NewExplainer(env Env) (*Explainer, error) {
	view := &readOnlyEnv{Env: env}
	m, err := newManager(view, Config{}, lease.New(view, lease.Config{Refresh: view.ManagerLock}))
	if err != nil {
		return nil, err
	}
	services, digest, err := env.Services()
	if err != nil {
		return nil, err
	}
	r := &round{Manager: m, configured: maps.Clone(services)}
	if err := r.readLRMs(); err != nil { // which of them are silent
		return nil, err
	}
	if err := r.rebuildUsage(); err != nil {
		return nil, err
	}
	groups, err := env.Groups()
	if err != nil {
		return nil, err
	}
	if err := r.compileRules(groups, digest); err != nil { // this may change failback, too
		return nil, err
	}
	config, err := env.Rules() // compileRules has transformed those that it read
	if err != nil {
		return nil, err
	}
	x := &Explainer{round: r, view: view, applied: map[ha.SID][]*hacfg.Rule{}, dropped: map[ha.SID][]string{}}
	x.sortRules(config)
	return x, nil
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
	for _, c := range rules.Check(config, x.round.nodes.Nodes()) {
		drop(c.RuleID, c.Message)
	}
	for _, p := range config.NotUnderstood() {
		drop(p.Section(), p.Cause())
	}
	for _, id := range slices.Sorted(maps.Keys(config.ByID)) {
		if rule := config.ByID[id]; rule.Disable == nil && !dropped[id] {
			for sid := range rule.Resources {
				x.applied[sid] = append(x.applied[sid], rule)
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
	r, env := x.round, x.view.Env
	switch cfg, configured := r.configured[sid]; {
	case !configured:
		return nil, fmt.Errorf("service '%s': %w", sid, ErrNotManaged)
	case r.services[sid] == nil:
		return nil, &NotTakenUpError{sid, cfg, notTakenUp(env, sid, cfg)}
	case r.services[sid].Raw != nil:
		return nil, fmt.Errorf("service '%s': its entry in the manager status cannot be read, so that it is left alone: %.200s", sid, r.services[sid].Raw)
	}
	one := &explainer{service: r.service(sid), applied: x.applied[sid]}
	e := one.explain()
	e.Notes, e.Fencing = slices.Concat(x.view.notes, x.dropped[sid], x.dropped[""]), EstimateFencing(env, e.Node)
	one.explainRetry(e)
	one.explainGuard(e)
	return e, nil
}

// Says returns what speaks for and against a node, as [Verdict.Says] does, for a service that has
// an entry in the manager status.
func (x *Explainer) Says(sid ha.SID, node string) []string {
	one := &explainer{service: x.round.service(sid), applied: x.applied[sid]}
	_, one.preferred = one.rules.NodeAffinity(sid, one.targets(one.Node))
	return one.says(node)
}

// notTakenUp returns why no master manages a configured service.
func notTakenUp(env Env, sid ha.SID, cfg ha.ServiceConfig) string {
	status, err := env.ReadManagerStatus()
	switch {
	case cfg.State == ha.RequestIgnored:
		return "it is requested to be ignored"
	case err != nil:
		return err.Error()
	case !env.Quorate():
		return "there is no quorum"
	case status.MasterNode == "" || env.Now()-status.Timestamp > SilentAfter:
		return "there is no master: the journal of pve-ha-crm on each node says why"
	case status.Disarm != nil:
		return "the HA stack is disarmed"
	case lacksRoom(status, sid):
		return "the manager status is full: remove other resources from HA"
	}
	return fmt.Sprintf("the master on '%s' does so in its next round", status.MasterNode)
}
