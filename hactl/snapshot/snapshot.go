// Package snapshot is the one view of the cluster that the commands of ha-manager share.
//
// [Read] is the only code that reads the membership and the statuses for a report, and the methods of [Snapshot] are the
// only code that decides whether a daemon is alive or why a service waits. The status in all its forms, the metrics,
// the checks of doctor, the predictions and the commands that wait start from a snapshot, and add only what they alone
// need. A command that edits one file reads just that file, through [Files].
package snapshot

import (
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/risks"
	"pveha/crm/feasible"
	"pveha/crm/fencecheck"
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/hang"
)

// Snapshot is the state of the cluster as one node sees it. What could not be read counts as empty.
type Snapshot struct {
	Node      string // the node that took the snapshot
	Now       time.Time
	Quorate   bool
	QuorumErr error

	// Members reports for each node of the cluster whether it is online. It is empty on a node without
	// a cluster, and if MembersErr is set.
	Members    map[string]bool
	MembersErr error
	// Online is Members with this node, which always counts as online.
	Online map[string]bool

	Guests     map[string]store.Guest // by ID
	Resources  *hacfg.Resources
	Services   map[ha.SID]ha.ServiceConfig // the resources with their defaults and nodes
	Rules      *hacfg.Rules
	Datacenter *hacfg.Datacenter
	Corosync   hacfg.Corosync

	Manager *ha.ManagerStatus
	// LRMs has the intact statuses of the members and of the other nodes in the manager status. See also [Snapshot.LRM].
	LRMs   map[string]*ha.LRMStatus
	Alarms Alarms
	// Lags has the online nodes with an old status, whose clock may be behind.
	Lags           map[string]feasible.Lag
	SplitBrainRisk string // why lost nodes may have quorum too, or ""

	// StoreStarted is when pmxcfs was started on this node, or 0. After a start on all nodes, a lock has its whole
	// lifetime again.
	StoreStarted ha.Epoch

	Drain *record.Record // nil unless a drain or a reboot of the cluster is under way
	// ObsoleteDrain is the record of a drained node that has been deleted, and has left nothing to do. The next run replaces it.
	ObsoleteDrain *record.Record

	FenceDevices fencecheck.Status

	StuckLock     *StuckLock // nil unless the lock of the configuration is known to be stuck
	ConfigLockErr error      // why that is not known

	StoreFaults    []hang.Fault // the nodes whose pmxcfs does not work
	StoreFaultsErr error        // why some may be missing

	// Contents has the files that were read and exist, and Problems what is wrong in those of the configuration.
	Contents map[string][]byte
	Problems map[string][]hacfg.Problem
	// Unread lists what could not be read, in the order of the attempts.
	Unread []Unread
	// Damaged lists the files of the master and of its nodes that cannot be parsed.
	Damaged []*ha.StatusError
	// ParseErrs has the error of every status file that cannot be used, by its name.
	ParseErrs map[string]error

	// These are empty until [Snapshot.ReadFaults] is called.
	Faults   []feasible.Fault
	Gaps     []feasible.Gap
	accepted *risks.File
	Replicas map[ha.SID][]feasible.Replica
	UsageErr error // why pvestatd's figures were not available for them

	names map[string]string // by the ID of the guest; see [Snapshot.ReadNames]

	// Isolation is set by the caller if this node has stopped its guests instead of being reset.
	Isolation *ha.Isolation
}

// Epoch returns Now in the form of the times in status files.
func (s *Snapshot) Epoch() ha.Epoch { return ha.Epoch(s.Now.Unix()) }

// Home returns the node that has the configuration of a guest, or "".
func (s *Snapshot) Home(sid ha.SID) string { return s.Guests[sid.Name()].Node }

// LRM returns the status of a node's LRM, or an empty one. If the file is missing, its mode is "unknown".
func (s *Snapshot) LRM(node string) *ha.LRMStatus {
	switch {
	case s.LRMs[node] != nil:
		return s.LRMs[node]
	case s.Contents[store.LRMStatusFile(node)] == nil:
		return &ha.LRMStatus{Mode: ha.ModeUnknown}
	}
	return &ha.LRMStatus{}
}
