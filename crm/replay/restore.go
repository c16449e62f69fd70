package replay

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/decide"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
	"pveha/internal/release"
)

// recorded is a round that was read back.
type recorded struct {
	before, after *ha.ManagerStatus
	inputs        *decide.Inputs
	facts         decide.Facts
	followUps     []decide.Results
}

var (
	errIncomplete = errors.New("a part of its inputs is missing in the record")
	errRecorded   = errors.New("it failed in the recorded round")
)

// restore is the opposite of [Store].
func restore(text json.RawMessage, files history.Files) (rec recorded, err error) {
	var r round
	var set settings
	switch err := json.Unmarshal(text, &r); {
	case err != nil:
		return rec, err
	case r.Unplayable != "":
		return rec, errors.New(r.Unplayable)
	case json.Unmarshal([]byte(files[fileSettings]), &set) != nil || sum(files, set) != r.Sum:
		return rec, errIncomplete
	}
	var services map[ha.SID]service
	var guests map[ha.SID]guest
	var beforeErr, afterErr error
	rec.before, beforeErr = ha.ParseManagerStatus(fileBefore, []byte(files[fileBefore]))
	rec.after, afterErr = ha.ParseManagerStatus(fileAfter, []byte(files[fileAfter]))
	if err := cmp.Or(beforeErr, afterErr, json.Unmarshal([]byte(files[fileServices]), &services), json.Unmarshal([]byte(files[fileGuests]), &guests)); err != nil {
		return rec, err
	}
	in := &decide.Inputs{
		Status: new(*rec.before), Now: r.Now, Extra: r.Extra, SplitBrainRisk: set.Uncertainty, Revived: r.Revived, Unprotected: r.Unprotected,
		Confirmed:  r.Confirmed,
		Stalled:    r.Stalled,
		Dormant:    r.Dormant,
		Impaired:   r.Impaired,
		SpreadDue:  r.SpreadDue,
		Commands:   strings.Join(r.Commands, "\n"),
		Memory:     decide.Memory{Established: !r.Inherited, ImbalancedRounds: r.Uneven, Recovered: r.Recovered},
		Nodes:      &nodestate.View{Away: r.Away, Booting: r.Booting},
		Scheduling: placement.Scheduling{Mode: set.Scheduler, RebalanceOnStart: set.RebalanceOnStart, AutoRebalance: placement.AutoRebalance(set.AutoRebalance)},
	}
	in.Status.MasterNode = set.Master
	in.Withdrawable = r.Withdrawable
	rec.inputs = in
	rec.facts = decide.Facts{Outage: set.Outage, Blockers: set.Awaits, Free: r.FreeMemory, Drain: &set.Steering}
	rec.restoreResults(&r)
	in.Load.Guests = mapped(guests, func(g guest) usage.Service {
		return usage.Service{Node: g.Node, State: g.State, Running: g.Running, Missing: g.Missing, Stats: (*usage.ServiceStats)(g.Load)}
	})
	if err := rec.restoreNodes(set.Nodes, files); err != nil {
		return rec, err
	}
	rules, _ := hacfg.ParseRules(fileRules, []byte(files[fileRules])) // the master has logged the problems
	groups, _ := hacfg.ParseGroups(fileGroups, []byte(files[fileGroups]))
	in.Services = placement.WithGroups(mapped(services, func(s service) ha.ServiceConfig { return ha.ServiceConfig(s) }), groups)
	in.Rules = placement.Compile(rules, groups, in.Services, nodestate.States(in.Status.NodeStatus).Nodes())
	if set.Advised {
		err = restoreAdvice(&rec.facts, files[fileAdvice])
	}
	return rec, err
}

// restoreNodes also works out the node states again.
func (rec *recorded) restoreNodes(nodes map[string]member, files history.Files) (err error) {
	in := rec.inputs
	v := in.Nodes
	v.Heard = mapped(nodes, func(m member) bool { return m.Read && !m.Silent })
	v.Modes = mapped(nodes, func(m member) ha.LRMMode { return m.Mode })
	v.LRMs, v.Joined = map[string]*ha.LRMStatus{}, map[string]*ha.LRMStatus{}
	var releases release.Cluster
	for node, m := range nodes {
		if m.Online != nil {
			lazymap.Set(&v.Members, node, nodestate.Member{Online: *m.Online})
		}
		if m.Load != nil {
			lazymap.Set(&in.Load.Nodes, node, usage.NodeStats(*m.Load))
		}
		if m.Release != nil {
			lazymap.Set(&releases, node, release.Node(*m.Release))
			rec.facts.Releases = &decide.Releases{Nodes: releases}
		}
		if !m.Read {
			continue
		}
		lrms := v.LRMs
		if in.Status.NodeStatus[node] == "" {
			lrms = v.Joined
		}
		if lrms[node], err = ha.ParseLRMStatus(fileLRM+node, []byte(files[fileLRM+node])); err != nil {
			return fmt.Errorf("the LRM of node %q: %w", node, err)
		}
	}
	rec.facts.LRMs = v.LRMs
	v.Results = nodestate.Results(v.LRMs)
	if in.Load.Nodes == nil && in.Scheduling.Mode != placement.SchedulerBasic {
		in.Load.Err = errRecorded
	}
	in.Status.NodeStatus, _, _ = nodestate.States(in.Status.NodeStatus).Next(v) // an invalid state stays
	return nil
}
