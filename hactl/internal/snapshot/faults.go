package snapshot

import (
	"context"
	"io/fs"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// FaultSources is what [Snapshot.ReadFaults] needs beside the snapshot.
type FaultSources struct {
	Cluster Source
	// Read returns the content of a file, nil if it is missing.
	Read func(name string) ([]byte, error)
	// Replicas is the replication state of this node, as far as it is known.
	Replicas ha.Conditions
}

// ReadFaults sets Faults and Replicas. Whatever cannot be read counts as unknown, and is no fault.
func (s *Snapshot) ReadFaults(ctx context.Context, src FaultSources) {
	if !s.Quorate || len(s.Manager.ServiceStatus) == 0 {
		return
	}
	source := faultSource{snapshot: s, src: src, rows: map[string][]string{}}
	rows, _ := src.Cluster.Usage(ctx)
	for key, row := range rows {
		source.rows[key] = row
	}
	cluster := feasible.New(source)
	s.Faults = cluster.Faults(s.Manager, func(node string) bool { return s.Online[node] })
	s.Replicas = map[ha.SID][]feasible.Replica{}
	for sid, entry := range s.Manager.ServiceStatus {
		if replicas := cluster.Replicas(sid, entry.Node); replicas != nil {
			s.Replicas[sid] = replicas
		}
	}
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
	Critical bool               `json:"critical" doc:"Whether it is known to keep the services from working."`
	Node     string             `json:"node" doc:"The node that has the fault."`
	Name     string             `json:"name,omitempty" doc:"The bridge, storage or replication job; absent for a unit or an address."`
	Text     string             `json:"text" doc:"What is wrong."`
	SIDs     []ha.SID           `json:"sids" doc:"The affected services."`
}

// FaultGroups returns the faults in the order of their first service.
func (s *Snapshot) FaultGroups() (groups []FaultGroup) {
	index := map[feasible.Fault]int{}
	for _, f := range s.Faults {
		key := f
		key.SID = ""
		if _, seen := index[key]; !seen {
			index[key] = len(groups)
			groups = append(groups, FaultGroup{Kind: f.Kind, Critical: f.Kind.Critical(), Node: f.Node, Name: f.Name, Text: f.Text})
		}
		group := &groups[index[key]]
		group.SIDs = append(group.SIDs, f.SID)
	}
	return groups
}
