package ha

import (
	"encoding/json"
	"maps"
	"slices"
)

// ManagerStatus is the content of ha/manager_status. The master writes it, and all
// nodes read it.
type ManagerStatus struct {
	MasterNode    string
	Timestamp     Epoch // time of writing
	NodeStatus    map[string]NodeState
	ServiceStatus map[SID]*ServiceStatus
	NodeRequest   map[string]NodeRequest
	Disarm        *Disarm // nil: armed
	// Imbalance is how unevenly the nodes are loaded, from 0 to 1. The web interface
	// shows it. It is nil if the master does not report it, like pve-ha-manager up to
	// 5.2.0.
	Imbalance *float64
	// Promise is zero if the master goes by the lock alone, or has released its own. Watchdog is
	// read with [ManagerStatus.PublishedTimeouts].
	Promise  Seconds
	Watchdog Timeouts
	// Fencing has a record for each node whose fence devices were used. A master of the
	// Perl stack drops these three keys.
	Fencing map[string]FenceRecord
	// Proofs is nil if the master does not keep [ServiceStatus.Guarded].
	Proofs *Proofs
	// Fenced has the nodes that were fenced in the last hour. A master of the Perl stack drops the key.
	Fenced map[string]Fenced

	Extra map[string]json.RawMessage // keys this version does not know
}

// NodeRequest is a request of a person for a node.
type NodeRequest struct {
	Maintenance bool

	Extra map[string]json.RawMessage
	Raw   json.RawMessage // the original entry if this version cannot read it, else nil
}

// Disarm is the request to disarm the HA stack, and its progress.
type Disarm struct {
	Mode  DisarmMode
	State DisarmState

	Extra map[string]json.RawMessage
}

// ServiceStatus is the CRM's record of one service.
type ServiceStatus struct {
	State ServiceState
	Node  string // where the service is
	UID   string // ID of this order; the result of the LRM has the same

	Target          string   // where it moves to; with Migrate, Relocate, RequestStartBalance
	Cmd             []string // command waiting for the service: task and its argument; nil for none
	Running         bool     // the LRM reported a successful start; meaningful in Started only
	FailedNodes     []string // nodes on which the start failed, in order; nil for none
	MaintenanceNode string   // node to return to after its maintenance
	Timeout         string   // seconds of a stop command, as it was given; "" for none
	// Unforced means that a stop or a relocation fails if the guest has not shut down after Timeout. It is set only for an LRM
	// that [LRMStatus.StopsCleanly].
	Unforced bool
	// CmdOptions belong to the move in Cmd. In the file they are its third part, which is left
	// out without options, as our releases before 0.17 cannot read it.
	CmdOptions MigrateOptions
	// MigrateOptions belong to the move that has begun.
	MigrateOptions MigrateOptions
	// FailedMoves has the failed moves from Node, by target. The Perl stack drops the key.
	FailedMoves map[string]FailedMove
	// Evacuated has the nodes that the service has left, or should leave, because of a fault. The Perl stack drops the key.
	Evacuated map[string]Evacuation
	// Evacuating is "" unless the move that has begun is an evacuation.
	Evacuating EvacuationCause
	// Guarded means that the guest does not run on Node, or runs under the watchdog of Node.
	// Only then is the lock of that node proof that the guest may start elsewhere.
	Guarded bool
	// Retry is zero unless the service has a retry policy, and its starts have failed.
	Retry Retry
	// Unstarted is zero once the guest runs. The Perl stack drops the key.
	Unstarted Unstarted
	// Commanded is when a command last asked to move the service, and FailedStarts when it last failed to start on each
	// node. Both are kept only for members of a spread policy, by the master's wall clock. The Perl stack drops the keys.
	Commanded    Epoch
	FailedStarts map[string]Epoch

	Extra map[string]json.RawMessage // keys this version does not know, or whose value it cannot read
	// Raw is the original entry if this version cannot read its node, else nil. With Raw, all
	// other fields are empty and the CRM does not touch the service.
	Raw json.RawMessage
}

// Clone returns a copy that shares nothing with s.
func (s *ServiceStatus) Clone() *ServiceStatus { return new(s.copied()) }

func (s *ServiceStatus) copied() ServiceStatus {
	c := *s
	c.Cmd = slices.Clone(s.Cmd)
	c.Evacuated = maps.Clone(s.Evacuated)
	c.FailedMoves = maps.Clone(s.FailedMoves)
	c.FailedStarts = maps.Clone(s.FailedStarts)
	c.FailedNodes = slices.Clone(s.FailedNodes)
	c.Extra = maps.Clone(s.Extra)
	return c
}

// Clone returns a copy that shares nothing with m.
func (m *ManagerStatus) Clone() *ManagerStatus {
	c := *m
	c.NodeStatus = maps.Clone(m.NodeStatus)
	c.NodeRequest = maps.Clone(m.NodeRequest)
	for node, r := range c.NodeRequest {
		r.Extra = maps.Clone(r.Extra)
		c.NodeRequest[node] = r
	}
	c.Fencing = maps.Clone(m.Fencing)
	c.Fenced = maps.Clone(m.Fenced)
	for node, f := range c.Fenced {
		f.Times = slices.Clone(f.Times)
		c.Fenced[node] = f
	}
	c.Extra = maps.Clone(m.Extra)
	if m.Proofs != nil {
		c.Proofs = &Proofs{Confirmed: maps.Clone(m.Proofs.Confirmed), Waiting: slices.Clone(m.Proofs.Waiting)}
		c.Proofs.Waits = maps.Clone(m.Proofs.Waits)
		c.Proofs.MovesUnstarted, c.Proofs.Steers = m.Proofs.MovesUnstarted, m.Proofs.Steers
		if cluster := m.Proofs.Cluster; cluster != nil {
			c.Proofs.Cluster = new(*cluster)
			c.Proofs.Cluster.Absent = slices.Clone(cluster.Absent)
			c.Proofs.Cluster.Awaits, c.Proofs.Cluster.Boots = slices.Clone(cluster.Awaits), maps.Clone(cluster.Boots)
		}
	}
	if m.Imbalance != nil {
		c.Imbalance = new(*m.Imbalance)
	}
	if m.Disarm != nil {
		d := *m.Disarm
		d.Extra = maps.Clone(d.Extra)
		c.Disarm = &d
	}
	if m.ServiceStatus != nil {
		c.ServiceStatus = make(map[SID]*ServiceStatus, len(m.ServiceStatus))
		entries := make([]ServiceStatus, 0, len(m.ServiceStatus)) // one allocation for all
		for sid, s := range m.ServiceStatus {
			entries = append(entries, s.copied())
			c.ServiceStatus[sid] = &entries[len(entries)-1]
		}
	}
	return &c
}
