package perlcrm

import (
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
	"pveha/internal/ha"
)

func (r *round) readConfig() error {
	if err := r.readScheduling(); err != nil {
		return err
	}
	if err := r.migrateGroups(); err != nil {
		return err
	}
	services, digest, err := r.env.Services()
	if err != nil {
		return err
	}
	r.inputs.Services, r.configured = services, maps.Clone(services)
	if r.configured == nil {
		r.configured = map[ha.SID]ha.ServiceConfig{}
	}
	groups, err := r.env.Groups()
	if err != nil {
		return err
	}
	if r.status.Disarm == nil {
		if err := r.syncServices(); err != nil {
			return err
		}
	}
	if err := r.rebuildUsage(); err != nil {
		return err
	}
	return r.compileRules(groups, digest)
}

// readScheduling reads the cluster's scheduling settings and logs a change of the
// mode. At the start it logs a mode other than basic.
func (m *Manager) readScheduling() error {
	s, err := m.env.Scheduling()
	if err != nil {
		return err
	}
	old := m.scheduling.Mode
	m.scheduling = s
	switch {
	case old == s.Mode:
	case old != "":
		m.log(ha.LevelInfo, "", "switching scheduler mode from '%s' to '%s'", old, s.Mode)
	case s.Mode != SchedulerBasic:
		m.log(ha.LevelInfo, "", "using scheduler mode '%s'", s.Mode)
	}
	return nil
}

// syncServices adds services that are newly configured and removes those that are
// not configured any more.
func (r *round) syncServices() error {
	var added, stale []ha.SID
	for sid, cfg := range r.configured {
		if r.services[sid] == nil && cfg.State != ha.RequestIgnored {
			added = append(added, sid)
		}
	}
	for sid := range r.services {
		if cfg, ok := r.configured[sid]; !ok || cfg.State == ha.RequestIgnored {
			stale = append(stale, sid)
		}
	}
	slices.Sort(added)
	slices.Sort(stale)
	for _, sid := range r.admit(added, stale) {
		cfg := r.configured[sid]
		r.log(ha.LevelInfo, sid, "adding new service '%s' on node '%s'", sid, cfg.Node)
		// It may be running already. An order to stop or start finds out, and
		// does not move it.
		state := ha.RequestStop
		if cfg.State == ha.RequestStarted {
			state = ha.RequestStart
		}
		s := &service{round: r, ServiceStatus: &ha.ServiceStatus{}, sid: sid}
		if err := s.enter(ha.ServiceStatus{State: state, Node: cfg.Node}); err != nil {
			return err
		}
		r.services[sid], r.sorted = s.ServiceStatus, nil
	}
	// In reverse order, as in the only recorded log with two of them. The Perl
	// stack uses the order of a hash, which differs between its runs.
	for _, sid := range slices.Backward(stale) {
		reason := "no config"
		if _, ok := r.configured[sid]; ok {
			reason = "ignored state requested"
		}
		r.log(ha.LevelInfo, sid, "removing stale service '%s' (%s)", sid, reason)
		delete(r.services, sid)
		r.sorted = nil
	}
	return nil
}

// ruleDigests identify the configuration that the rules were compiled from.
type ruleDigests struct {
	rules, groups, services string
}

// compileRules compiles rules and groups for the placement, unless nothing that they
// depend on has changed.
func (r *round) compileRules(groups *hacfg.Groups, digest string) error {
	rs, err := r.env.Rules()
	if err != nil {
		return err
	}
	rules.FailbackFromGroups(groups, r.configured)
	digests := ruleDigests{rules: rs.Digest, groups: groups.Digest, services: digest}
	if r.rules != nil && digests == r.compiledFrom {
		return nil
	}
	nodes := r.nodes.Nodes()
	r.newRules = r.ruleBook != nil && (digests.rules != r.compiledFrom.rules || digests.groups != r.compiledFrom.groups)
	r.ruleBook = rules.NewBook(rs, groups, r.configured, nodes)
	rules.MigrateGroups(rs, groups, r.configured)
	for _, message := range rules.Transform(rs, nodes) {
		r.complain(ha.LevelInfo, "", "%s", message)
	}
	r.rules, r.compiledFrom = rules.Compile(rs, nodes), digests
	return nil
}
