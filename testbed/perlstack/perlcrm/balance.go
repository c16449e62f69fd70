package perlcrm

import (
	"maps"
	"slices"

	"pveha/crm/usage"
	"pveha/internal/ha"
)

// balance returns one move if the nodes have been loaded unevenly for long enough, and it improves that enough.
func (p *placer) balance(configured map[ha.SID]ha.ServiceConfig) (cmd ha.Command, ok bool) {
	opts, mode := p.settings.AutoRebalance, p.settings.Mode
	if !opts.Enabled || p.anyMotion() || mode != modeStatic && mode != modeDynamic {
		return cmd, false
	}
	if opts.Threshold <= 0 && opts.Margin <= 0 {
		p.log(ha.LevelWarning, "auto-rebalance threshold and margin both 0%%, skipping load balancing -"+
			" set at least one to a positive value to avoid migration churn")
		return cmd, false
	}
	imbalance := p.usage.Imbalance()
	if imbalance <= opts.Threshold/100 {
		p.unevenRounds = 0
		return cmd, false
	}
	p.unevenRounds++
	if p.unevenRounds < opts.Hold {
		return cmd, false
	}
	p.unevenRounds = 0
	found, ok, err := p.usage.BestMigration(opts.Method, p.candidates(configured))
	if err != nil {
		p.log(ha.LevelWarning, "%v", err)
	}
	if !ok || (imbalance-found.Imbalance)/imbalance < opts.Margin/100 {
		return cmd, false
	}
	cmd = ha.Command{Kind: ha.CommandRelocate, SID: found.SID, Node: found.Target}
	if cmd.SID.Type() == "vm" {
		cmd.Kind = ha.CommandMigrate
	}
	loggerOf(p.env, cmd.SID)(ha.LevelInfo, "auto rebalance - %s %s to %s (expected change for imbalance from %.1f%% to %.1f%%)",
		cmd.Kind, cmd.SID, cmd.Node, 100*imbalance, 100*found.Imbalance)
	return cmd, true
}

// anyMotion reports whether any service moves or is about to.
func (p *placer) anyMotion() bool {
	for _, s := range p.services {
		if s.State == ha.Migrate || s.State == ha.Relocate || len(s.Cmd) > 0 && (s.Cmd[0] == taskMigrate || s.Cmd[0] == taskRelocate) {
			return true
		}
	}
	return false
}

// candidates returns every bundle of services that can move, with its possible targets.
func (p *placer) candidates(configured map[ha.SID]ha.ServiceConfig) (found []usage.Candidate) {
	bundles := map[ha.SID][]ha.SID{}
	for _, sid := range p.services.sids() {
		if members := p.bundle(sid, configured); members != nil {
			bundles[members[0]] = members
		}
	}
	for _, leader := range slices.Sorted(maps.Keys(bundles)) {
		_, preferred := p.rules.NodeAffinity(leader, p.usage.Nodes())
		nodes := without(p.rules.ResourceAffinity(leader, p.places).KeepApart(preferred), p.services[leader].Node)
		if len(nodes) > 0 {
			found = append(found, usage.Candidate{Leader: leader, Resources: bundles[leader], Nodes: nodes})
		}
	}
	return found
}

// bundle returns a started service with the started ones that have to stay together with it, sorted. It returns
// nil if one of them must not be moved for balance, or is on another node.
func (p *placer) bundle(sid ha.SID, configured map[ha.SID]ha.ServiceConfig) (members []ha.SID) {
	if p.services[sid].State != ha.Started {
		return nil
	}
	for _, member := range append([]ha.SID{sid}, p.rules.Together(sid)...) {
		switch s := p.services[member]; {
		case s == nil || s.State != ha.Started:
		case !configured[member].AutoRebalance || s.Node != p.services[sid].Node:
			return nil
		default:
			members = append(members, member)
		}
	}
	slices.Sort(members)
	return members
}
