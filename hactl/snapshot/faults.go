package snapshot

import (
	"context"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/risks"
	"pveha/crm/feasible"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// FaultSources is what [Snapshot.ReadFaults] needs beside the snapshot.
type FaultSources struct {
	Cluster Source
	// Read returns the content of a file, nil if it is missing.
	Read func(name string) ([]byte, error)
	// Replicas is the replication state of this node, as far as it is known.
	Replicas ha.Conditions
	// Thorough and OutOfTime are those of [feasible.Scope].
	Thorough  bool
	OutOfTime func() bool
}

// ReadFaults sets Faults, Gaps and Replicas. Whatever cannot be read counts as unknown, and is no fault.
func (s *Snapshot) ReadFaults(ctx context.Context, src FaultSources) {
	if !s.Quorate || len(s.Manager.ServiceStatus) == 0 {
		return
	}
	source := faultSource{snapshot: s, src: src, rows: map[string][]string{}}
	rows, err := src.Cluster.Usage(ctx)
	s.UsageErr = err
	for key, row := range rows {
		source.rows[key] = row
	}
	cluster := feasible.New(source)
	rules := sync.OnceValue(func() *placement.Rules { return s.compileRules(src) })
	survey := cluster.Survey(feasible.Scope{
		Status: s.Manager, Thorough: src.Thorough, OutOfTime: src.OutOfTime,
		Online:  func(node string) bool { return s.Online[node] },
		Allowed: func(sid ha.SID, node string) bool { return RulesAllow(rules(), sid, node) },
	})
	s.Faults, s.Gaps = survey.Faults, survey.Gaps
	if s.Faults != nil {
		raw, _ := src.Read(store.RisksFile) // then nothing is accepted
		s.accepted = risks.Parse(raw)
	}
	s.Replicas = map[ha.SID][]feasible.Replica{}
	for sid, entry := range s.Manager.ServiceStatus {
		if replicas := cluster.Replicas(sid, entry.Node); replicas != nil {
			s.Replicas[sid] = replicas
		}
	}
}

// compileRules returns the rules as the master applies them. Other reports name the problems of their files.
func (s *Snapshot) compileRules(src FaultSources) *placement.Rules {
	rules, _ := hacfg.ParseRules(store.RulesFile, s.Contents[store.RulesFile]) // compiling changes them
	raw, _ := src.Read(store.GroupsFile)
	groups, _ := hacfg.ParseGroups(store.GroupsFile, raw)
	return placement.Compile(rules, groups, maps.Clone(s.Services), slices.Sorted(maps.Keys(s.Manager.NodeStatus)))
}

// faultSource is a [feasible.Source] that takes the time and the LRM statuses from a snapshot.
type faultSource struct {
	snapshot *Snapshot
	src      FaultSources
	rows     map[string][]string
}

func (f faultSource) Now() ha.Epoch { return ha.Epoch(f.snapshot.Now.Unix()) }

func (f faultSource) Read(name string) ([]byte, error) { return f.src.Read(name) }

func (f faultSource) UsageRows() (map[string][]string, error) { return f.rows, nil }

// Published returns nothing, because no fault depends on a node's processor or release.
func (faultSource) Published(_, _ string) ([]byte, error) { return nil, fs.ErrNotExist }

func (f faultSource) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	if lrm := f.snapshot.LRMs[node]; lrm != nil {
		return lrm, nil
	}
	return nil, fs.ErrNotExist
}

func (f faultSource) LocalReplicas(node string) ha.Conditions {
	if node != f.snapshot.Node {
		return ha.Conditions{}
	}
	return f.src.Replicas
}

// FaultGroup is one fault of a node with all the services that it affects. Scripts read its JSON form.
type FaultGroup struct {
	Kind     feasible.FaultKind `json:"kind" doc:"The name of the check of doctor that reports it."`
	Critical bool               `json:"critical" doc:"Whether it is known to keep the services from working, and is not accepted."`
	Accepted bool               `json:"accepted,omitempty" doc:"Whether the administrator has accepted it."`
	Node     string             `json:"node" doc:"The node that has the fault."`
	Name     string             `json:"name,omitempty" doc:"The bridge, storage or replication job; absent for the state of a {VM}, a unit or an address."`
	Text     string             `json:"text" doc:"What is wrong."`
	SIDs     []ha.SID           `json:"sids" doc:"The affected services."`
}

// GroupedFaults is a [FaultGroup] with the fault of each of its services.
type GroupedFaults struct {
	FaultGroup
	Faults []feasible.Fault
}

// FaultGroups returns [Snapshot.GroupFaults] for scripts.
func (s *Snapshot) FaultGroups() (groups []FaultGroup) {
	for _, g := range s.GroupFaults() {
		groups = append(groups, g.FaultGroup)
	}
	return groups
}

// GroupFaults returns the faults in the order of their first service.
func (s *Snapshot) GroupFaults() (groups []GroupedFaults) {
	type groupKey struct {
		feasible.Fault
		accepted bool
	}
	index := map[groupKey]int{}
	for _, f := range s.Faults {
		key := groupKey{Fault: f}
		key.SID = ""
		_, key.accepted = f.AcceptedBy(s.accepted)
		if _, seen := index[key]; !seen {
			index[key] = len(groups)
			groups = append(groups, GroupedFaults{FaultGroup: FaultGroup{
				Kind: f.Kind, Critical: f.Kind.Critical() && !key.accepted, Accepted: key.accepted, Node: f.Node, Name: f.Name, Text: f.Text,
			}})
		}
		group := &groups[index[key]]
		group.SIDs = append(group.SIDs, f.SID)
		group.Faults = append(group.Faults, f)
	}
	return groups
}

// RulesAllow reports whether the node affinity rules and the groups let a service run on a node.
func RulesAllow(rules *placement.Rules, sid ha.SID, node string) bool {
	allowed, _ := rules.NodeAffinity(sid, []string{node})
	return len(allowed) > 0
}
