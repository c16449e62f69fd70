package status

import (
	"cmp"
	"context"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/clusterstate"
	"pveha/hactl/doctor"
	"pveha/hactl/subcmd"
	"pveha/internal/ha"
)

// Version is the version of [StatusReport]. It changes when a key is removed or
// its meaning changes, but not when a key is added.
const Version = 1

// Report is the output of "status --json".
type Report struct {
	Version int    `json:"version"` // StatusVersion
	Node    string `json:"node"`    // where the command ran
	Time    int64  `json:"time"`    // of the report, in seconds since 1970
	Quorate bool   `json:"quorate"` // this node is in the quorate partition

	Master   *MasterReport   `json:"master"` // null: there has never been one
	Fencing  FencingReport   `json:"fencing"`
	Nodes    []NodeReport    `json:"nodes"`    // sorted by name
	Services []ServiceReport `json:"services"` // sorted by ID
	// IgnoredRules are the rules that are not applied because a part of them is not
	// understood, in the order of the file.
	IgnoredRules []subcmd.IgnoredRule `json:"ignored_rules"`
	// PendingCommands are the commands that the CRM has not read yet, in order.
	PendingCommands []string `json:"pending_commands"`
	// DamagedFiles are the status files that cannot be parsed. What they would say is unknown.
	DamagedFiles []clusterstate.DamagedFile `json:"damaged_files,omitempty"`
	// Cluster is there from "cluster shutdown" until the guests run again.
	Cluster *ClusterReport `json:"cluster,omitempty"`
	// Wait is there while nodes start no guest because offline nodes may have newer files.
	Wait *WaitReport `json:"wait,omitempty"`
	// Misplaced are the guests that run twice, or without their configuration.
	Misplaced []doctor.Misplaced `json:"misplaced,omitempty"`
}

// WaitReport describes a wait for offline nodes.
type WaitReport struct {
	Nodes           []string `json:"nodes"` // that wait
	Awaited         []string `json:"awaited"`
	Timed           bool     `json:"timed"` // it ends by itself
	ConfirmCommands []string `json:"confirm_commands"`
}

// ClusterReport describes a shutdown of the whole cluster, or the start after it.
type ClusterReport struct {
	Phase       ha.ClusterPhase `json:"phase"`
	StartAtBoot bool            `json:"start_at_boot"`
	WaitingFor  []string        `json:"waiting_for,omitempty"`
}

// MasterReport describes the current master, or the last one.
type MasterReport struct {
	Node string `json:"node"`
	// State is active, idle, or the reason why its status is not reliable: "old
	// timestamp - dead?", "detected time drift!".
	State     string `json:"state"`
	Timestamp int64  `json:"timestamp"` // of its status, in seconds since 1970
	// CRS is how the load of nodes is measured: basic, static, dynamic.
	CRS string `json:"crs"`
}

// FencingReport describes the state of fencing.
type FencingReport struct {
	State        string `json:"state"`                   // armed, standby, disarming, disarmed
	ResourceMode string `json:"resource_mode,omitempty"` // freeze or ignore, while disarmed
	CRMWatchdog  string `json:"crm_watchdog"`            // active, standby, released
}

// NodeReport describes a node and its LRM.
type NodeReport struct {
	Node  string `json:"node"`
	State string `json:"state"` // as the CRM sees it: online, maintenance, unknown, fence, gone
	// LRM is the state of the LRM as "status" shows it; "unknown" if its
	// status cannot be read.
	LRM            string `json:"lrm"`
	LRMState       string `json:"lrm_state,omitempty"` // as it wrote it
	LRMMode        string `json:"lrm_mode,omitempty"`  // as it wrote it
	Watchdog       string `json:"watchdog,omitempty"`  // active, standby, released
	Timestamp      int64  `json:"timestamp,omitempty"` // of the LRM's status, in seconds since 1970
	Maintenance    bool   `json:"maintenance_requested"`
	ActiveServices int    `json:"active_services"` // that keep the node busy
	// MaintenanceQueued means that the CRM has not read a request to begin or end it yet.
	MaintenanceQueued bool `json:"maintenance_request_queued"`
	// HardwareFencing means that the node would use fence devices as master.
	HardwareFencing bool   `json:"hardware_fencing,omitempty"`
	FenceStep       string `json:"fence_step,omitempty"` // while it is being fenced
}

// ServiceReport describes a service.
type ServiceReport struct {
	SID   ha.SID `json:"sid"`
	Node  string `json:"node,omitempty"` // where it is; absent if unknown
	State string `json:"state"`          // as "status" shows it
	// CRMState is the state in the manager's status; absent if the manager has not seen
	// the service yet.
	CRMState        string   `json:"crm_state,omitempty"`
	RequestState    string   `json:"request_state,omitempty"` // absent: no longer configured
	Running         bool     `json:"running"`
	Target          string   `json:"target,omitempty"`
	FailedNodes     []string `json:"failed_nodes,omitempty"` // on which the start failed, in order
	MaintenanceNode string   `json:"maintenance_node,omitempty"`
	Group           string   `json:"group,omitempty"`
	Failback        bool     `json:"failback"`
	AutoRebalance   bool     `json:"auto_rebalance"`
	MaxRestart      int      `json:"max_restart"`
	MaxRelocate     int      `json:"max_relocate"`
	Comment         string   `json:"comment,omitempty"`
	// Guarded tells whether the lock of its node is proof for it; absent if the master does not
	// keep that.
	Guarded         *bool  `json:"guarded,omitempty"`
	WaitingForProof bool   `json:"waiting_for_proof,omitempty"`
	ConfirmCommand  string `json:"confirm_command,omitempty"` // ends that wait
	// Down is there while the guest of a started service is down and waits.
	Down *clusterstate.DownReport `json:"down,omitempty"`
}

// statusJSON is "status --json".
func statusJSON(ctx context.Context, q *subcmd.Query) error {
	s, report, err := statusReport(ctx, q)
	if err != nil {
		return err
	}
	if err := q.PrintJSON(report); err != nil {
		return err
	}
	return clusterstate.FailIfDamaged(q, s)
}

// statusReport reads the status for programs.
func statusReport(ctx context.Context, q *subcmd.Query) (*clusterstate.State, *Report, error) {
	s, err := clusterstate.Read(ctx, q)
	if err != nil {
		return nil, nil, err
	}
	resources, err := q.Resources(ctx)
	if err != nil {
		return nil, nil, err
	}
	report := newReport(s, resources)
	if c := s.Manager.Cluster(); c != nil {
		report.Cluster = &ClusterReport{Phase: c.Phase, StartAtBoot: c.AtBoot, WaitingFor: c.Awaits}
	}
	commands, err := q.PendingCommands(ctx)
	if err != nil {
		return nil, nil, err
	}
	report.PendingCommands = append(report.PendingCommands, commands...)
	queued := subcmd.ParseCommands(commands)
	for i := range report.Nodes {
		report.Nodes[i].MaintenanceQueued = maintenanceQueued(queued, report.Nodes[i].Node)
	}
	return s, report, nil
}

// newReport returns the status for programs.
func newReport(s *clusterstate.State, resources *hacfg.Resources) *Report {
	r := &Report{
		Version: Version, Node: s.Node, Time: s.Now.Unix(), Quorate: s.Quorate, IgnoredRules: s.Ignored,
		Fencing: fencingReport(s), Nodes: []NodeReport{}, Services: []ServiceReport{}, PendingCommands: []string{},
		DamagedFiles: s.DamagedFiles(), Misplaced: s.Alarms.Misplaced,
	}
	if a := s.Alarms; a.Waiting != nil {
		r.Wait = &WaitReport{Nodes: a.Waiting, Awaited: a.Answer.Awaits, Timed: a.Answer.Timed}
		for _, node := range a.Answer.Awaits {
			r.Wait.ConfirmCommands = append(r.Wait.ConfirmCommands, ha.ConfirmCommand(node))
		}
	}
	if s.ManagerDamaged() {
		r.Master = &MasterReport{State: clusterstate.Unknown}
	} else if s.HasMaster() {
		r.Master = &MasterReport{
			Node: s.Manager.MasterNode, State: s.MasterState(),
			Timestamp: int64(s.Manager.Timestamp), CRS: string(hacfg.SchedulerBasic),
		}
		if crs := s.Settings.CRS; crs != nil && crs.Mode != "" {
			r.Master.CRS = string(crs.Mode)
		}
	}
	for _, node := range s.Nodes() {
		r.Nodes = append(r.Nodes, nodeReport(s, node))
	}
	for _, line := range s.ServiceList() {
		service := serviceReport(line, resources.ByID[line.SID])
		if s.Manager.Proofs != nil {
			service.Guarded = new(s.Manager.Guarded(line.SID))
		}
		r.Services = append(r.Services, service)
	}
	slices.SortFunc(r.Services, func(a, b ServiceReport) int { return cmp.Compare(a.SID, b.SID) })
	return r
}

func fencingReport(s *clusterstate.State) FencingReport {
	switch disarm := s.Manager.Disarm; {
	case s.ManagerDamaged():
		return FencingReport{State: clusterstate.Unknown, CRMWatchdog: clusterstate.Unknown}
	case disarm != nil:
		r := FencingReport{
			State: cmp.Or(string(disarm.State), "unknown"), ResourceMode: cmp.Or(string(disarm.Mode), "unknown"),
			CRMWatchdog: "active",
		}
		if r.State == string(ha.Disarmed) {
			r.CRMWatchdog = "released"
		}
		return r
	case s.Manager.Extra["disarm"] != nil: // in an unknown shape
		return FencingReport{State: "unknown", CRMWatchdog: "active"}
	case s.IsManaged():
		return FencingReport{State: "armed", CRMWatchdog: "active"}
	}
	return FencingReport{State: "standby", CRMWatchdog: "standby"}
}

func nodeReport(s *clusterstate.State, node string) NodeReport {
	lrm := s.LRMs[node]
	r := NodeReport{
		Node: node, State: string(s.Manager.NodeStatus[node]),
		LRMState: string(lrm.State), LRMMode: string(lrm.Mode), Timestamp: int64(lrm.Timestamp),
		Maintenance:     s.Manager.NodeRequest[node].Maintenance,
		ActiveServices:  s.ActiveServices(node),
		HardwareFencing: lrm.HardwareFencing, FenceStep: s.FenceStep(node),
	}
	r.LRM, r.Watchdog = s.LRMState(node)
	return r
}

func serviceReport(l clusterstate.Service, resource *hacfg.Resource) ServiceReport {
	r := ServiceReport{
		SID: l.SID, Node: l.Node, State: l.State, CRMState: string(l.Status.State),
		Running: l.Status.Running, Target: l.Status.Target,
		FailedNodes: l.Status.FailedNodes, MaintenanceNode: l.Status.MaintenanceNode, Down: l.DownReport(),
	}
	if l.Config != nil {
		r.RequestState, r.Group, r.Failback = string(l.Config.State), l.Config.Group, l.Config.Failback
		r.AutoRebalance = l.Config.AutoRebalance
		r.MaxRestart, r.MaxRelocate = l.Config.MaxRestart, l.Config.MaxRelocate
	}
	if l.Waits {
		r.WaitingForProof, r.ConfirmCommand = true, ha.ConfirmCommand(l.Node)
	}
	if resource != nil {
		r.Comment = resource.Comment
	}
	return r
}
