// Package snapshot reads the state of the cluster for ha-manager, and interprets it for each node and service.
//
// The status in all its forms, the metrics, the checks of doctor and the commands that wait all use a
// [Snapshot]. A command that edits one file reads only what it needs, through [Files].
package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/risks"
	"pveha/crm/feasible"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// Snapshot is the state of the cluster as one node sees it.
type Snapshot struct {
	Node    string // the node that took the snapshot
	Now     time.Time
	Quorate bool

	// Members reports for each node of the cluster whether it is online. It is empty on a node without
	// a cluster, and if MembersErr is set.
	Members    map[string]bool
	MembersErr error
	// Online is Members with this node, which always counts as online.
	Online map[string]bool

	Guests     map[string]store.Guest // by ID
	Resources  *hacfg.Resources
	Services   map[ha.SID]ha.ServiceConfig // the resources with their defaults and nodes
	Datacenter *hacfg.Datacenter           // [Take] reads it only if there is a master

	Manager *ha.ManagerStatus
	LRMs    map[string]*ha.LRMStatus // by node; after [Take], every node of the manager status has an entry
	Alarms  Alarms

	Lags map[string]feasible.Lag // by node; empty until [Snapshot.ReadLags] is called

	StuckLock     *StuckLock // nil unless the lock of the configuration is known to be stuck
	ConfigLockErr error      // why that is not known

	// These are empty until [Snapshot.ReadFaults] is called.
	Faults   []feasible.Fault
	Gaps     []feasible.Gap
	accepted *risks.File
	Replicas map[ha.SID][]feasible.Replica
	UsageErr error // why pvestatd's figures were not available for them

	// Package doctor leaves the remaining fields empty, because its checks report the same in more detail.

	IgnoredRules   []IgnoredRule
	SplitBrainRisk string        // why lost nodes may have quorum too, or ""
	Isolation      *ha.Isolation // set if this node has stopped its guests instead of being reset
	// Damaged lists the status files that cannot be parsed. An empty status stands in for each.
	Damaged []*ha.StatusError

	corosync hacfg.Corosync // read only if there is a master
}

// Take reads the files that "status" needs, and fails at the first one that cannot be read. A status file that
// cannot be parsed is only added to Damaged.
func Take(ctx context.Context, files Files, node string, now func() time.Time) (*Snapshot, error) {
	s := &Snapshot{Node: node, LRMs: map[string]*ha.LRMStatus{}}
	var err error
	if s.Quorate, err = files.Quorate(ctx); err != nil {
		return nil, err
	}
	s.Manager, err = files.ManagerStatus(ctx)
	if s.noteDamage(err) {
		s.Manager, err = placeholderStatus(ctx, files, node)
	}
	if err != nil {
		return nil, err
	}
	if s.Resources, err = files.Resources(ctx); err != nil {
		return nil, err
	}
	if s.Guests, err = files.Guests(ctx); err != nil {
		return nil, err
	}
	s.Services = ServicesOf(s.Resources, s.Guests)
	if s.IgnoredRules, err = files.IgnoredRules(ctx); err != nil {
		return nil, err
	}
	s.Now = now()
	if s.HasMaster() {
		if s.Datacenter, err = ReadConfig(ctx, files, store.DatacenterFile, hacfg.ParseDatacenter); err != nil {
			return nil, err
		}
		if err := readSplitBrainRisk(ctx, files, s); err != nil {
			return nil, err
		}
	}
	for _, node := range slices.Sorted(maps.Keys(s.Manager.NodeStatus)) {
		s.LRMs[node], err = files.LRMStatus(ctx, node)
		if s.noteDamage(err) {
			s.LRMs[node] = &ha.LRMStatus{}
		} else if err != nil {
			return nil, err
		}
	}
	s.ReadMembers(ctx, files)
	s.ReadConfigLock(ctx, files.Source)
	s.Alarms = s.withNewLRMs(ctx, files).FindAlarms(func(sid ha.SID) string { return s.Services[sid].Node })
	return s, nil
}

// ReadMembers sets Members, MembersErr and Online.
func (s *Snapshot) ReadMembers(ctx context.Context, files Files) {
	s.Members, s.MembersErr = files.Members(ctx)
	s.Online = maps.Clone(s.Members)
	s.Online[s.Node] = true
}

// withNewLRMs returns a copy that also has the LRMs of the online nodes that no master has seen yet. It skips
// those that cannot be read: the Perl command does not need them, so they must not make "status" fail.
func (s *Snapshot) withNewLRMs(ctx context.Context, files Files) *Snapshot {
	all := *s
	all.LRMs = maps.Clone(s.LRMs)
	for node, online := range s.Online {
		if online && all.LRMs[node] == nil {
			if lrm, err := files.quiet().LRMStatus(ctx, node); err == nil {
				all.LRMs[node] = lrm
			}
		}
	}
	return &all
}

// Unknown is shown in place of what a damaged file would say.
const Unknown = "unknown"

// DamagedFile is a status file that cannot be parsed.
type DamagedFile struct {
	File  string `json:"file" doc:"Path of the file."`
	Line  int    `json:"line" doc:"Line in the file, from 1."`
	Cause string `json:"cause" doc:"What is wrong there."`
}

func (d DamagedFile) String() string { return fmt.Sprintf("%s line %d (%s)", d.File, d.Line, d.Cause) }

// noteDamage records err if it is a parse error of a status file, and reports whether it was.
func (s *Snapshot) noteDamage(err error) bool {
	damage, is := errors.AsType[*ha.StatusError](err)
	if is {
		s.Damaged = append(s.Damaged, damage)
	}
	return is
}

// placeholderStatus stands in for a damaged manager status: it has the nodes of the cluster, in an unknown state.
func placeholderStatus(ctx context.Context, files Files, self string) (*ha.ManagerStatus, error) {
	nodes, err := files.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	if len(nodes) == 0 { // there is no cluster
		nodes = []string{self}
	}
	status := &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{}}
	for _, node := range nodes {
		status.NodeStatus[node] = "" // ha.NodeUnknown would say that it is lost
	}
	return status, nil
}

func (s *Snapshot) isDamaged(name string) bool {
	return slices.ContainsFunc(s.Damaged, func(e *ha.StatusError) bool { return e.File == Path(name) })
}

// ManagerDamaged reports whether the status of the master cannot be parsed.
func (s *Snapshot) ManagerDamaged() bool { return s.isDamaged(store.ManagerStatusFile) }

// LRMDamaged reports the same of the LRM of a node.
func (s *Snapshot) LRMDamaged(node string) bool { return s.isDamaged(store.LRMStatusFile(node)) }

// DamagedFiles returns all status files that cannot be parsed.
func (s *Snapshot) DamagedFiles() (files []DamagedFile) {
	for _, e := range s.Damaged {
		files = append(files, DamagedFile{e.File, e.Line, e.SyntaxError.Error()})
	}
	return files
}
