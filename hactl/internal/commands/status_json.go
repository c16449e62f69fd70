package commands

import (
	"cmp"
	"context"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/feasible"
	"pveha/hactl/internal/cli"
	"pveha/hactl/outlook"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/node/hang"
)

// StatusVersion is the version of [StatusReport]. It changes when a key is removed or
// its meaning changes, but not when a key is added.
const StatusVersion = 1

// StatusReport is the output of "status --json". The tags "doc" describe the keys, also for the manual page.
type StatusReport struct {
	Version         int                    `json:"version" doc:"Version of this format. It changes when a key is removed or changes its meaning, not when one is added."`
	Node            string                 `json:"node" doc:"Node on which the command ran."`
	Time            int64                  `json:"time" doc:"When it ran, in seconds since 1970."`
	Quorate         bool                   `json:"quorate" doc:"Whether this node is in the quorate partition."`
	Master          *MasterReport          `json:"master" doc:"The current or last master, null if there has never been one."`
	Fencing         FencingReport          `json:"fencing" doc:"The fencing of nodes."`
	Nodes           []NodeReport           `json:"nodes" doc:"The nodes that the manager knows, sorted by name."`
	Services        []ServiceReport        `json:"services" doc:"The services, sorted by ID."`
	IgnoredRules    []snapshot.IgnoredRule `json:"ignored_rules" doc:"Rules that are not applied because a part of them is not understood, in the order of the file."`
	PendingCommands []string               `json:"pending_commands" doc:"Commands that the CRM has not read yet, in order."`
	DamagedFiles    []snapshot.DamagedFile `json:"damaged_files,omitempty" doc:"Status files that cannot be parsed; absent if there are none. The exit status is then 255. If manager_status is among them, the states of master, fencing and services are unknown, and the other keys from it are empty."`
	Lost            []outlook.Loss         `json:"lost,omitempty" doc:"The offline nodes that have services which are to run, and a master that is lost; absent if there are none."`
	Failover        *FailoverReport        `json:"failover,omitempty" doc:"Present for an hour after a node was fenced, if the master records that."`
	Cluster         *ClusterReport         `json:"cluster,omitempty" doc:"Present from 'cluster shutdown' until the {guests} run again."`
	Drain           *snapshot.DrainReport  `json:"drain,omitempty" doc:"Present while a node is drained, or the cluster is rebooted."`
	Wait            *WaitReport            `json:"wait,omitempty" doc:"Present while nodes start no {guest} because their replica of the cluster files may be stale: offline nodes may have continued alone."`
	StoreFaults     []hang.Fault           `json:"store_faults,omitempty" doc:"The members on which {the cluster file system} is known not to work; absent if there are none."`
	StuckLock       *snapshot.StuckLock    `json:"stuck_lock,omitempty" doc:"Present while the lock of the HA configuration has been held for 15 seconds or more, so that no command takes effect."`
	Isolation       *ha.Isolation          `json:"isolation,omitempty" doc:"Present if this node has stopped its {guests} instead of being reset, and has not rejoined the cluster."`
	Faults          []snapshot.FaultGroup  `json:"faults,omitempty" doc:"Paused {VMs}, and faults of the links, storages and replication jobs that services need; absent if there are none."`
	NotChecked      []feasible.Gap         `json:"not_checked,omitempty" doc:"What could not be examined for such faults; absent if there is nothing."`
	Suspended       []SuspendedDevice      `json:"suspended_devices,omitempty" doc:"Fence devices that may be wired to the wrong node; absent if there are none."`
	Misplaced       []snapshot.Misplaced   `json:"misplaced,omitempty" doc:"{Guests} that run twice, or on a node that does not have their configuration; absent if there are none."`
}

// WaitReport describes a wait for offline nodes.
type WaitReport struct {
	Nodes           []string `json:"nodes" doc:"The nodes that wait."`
	Awaited         []string `json:"awaited" doc:"The offline nodes that they wait for."`
	Timed           bool     `json:"timed" doc:"Whether the wait ends by itself."`
	ConfirmCommands []string `json:"confirm_commands" doc:"The commands that end it, each to be run once its node is off."`
}

// ClusterReport describes a shutdown of the whole cluster, or the start after it.
type ClusterReport struct {
	Phase       ha.ClusterPhase `json:"phase" doc:"stopping, off, waiting (for nodes and storage) or starting."`
	StartAtBoot bool            `json:"start_at_boot" doc:"Whether the cluster is to start after its next boot."`
	WaitingFor  []string        `json:"waiting_for,omitempty" doc:"In the phase waiting: descriptions of up to five things that are still missing."`

	Since        int64  `json:"since" doc:"When the phase began, or the last wave of starts, in seconds since 1970."`
	By           string `json:"by,omitempty" doc:"The user who has asked for the shutdown; absent if that is not known."`
	MaySwitchOff bool   `json:"may_switch_off" doc:"Whether the shutdown is complete, and no online node uses its watchdog."`
}

// MasterReport describes the current master, or the last one.
type MasterReport struct {
	Node      string `json:"node" doc:"Its node."`
	State     string `json:"state" doc:"active, idle, \"old timestamp - dead?\" or \"detected time drift!\"."`
	Timestamp int64  `json:"timestamp" doc:"When it wrote its status, in seconds since 1970."`
	CRS       string `json:"crs" doc:"How the load of nodes is measured: basic, static, dynamic."`
}

// FencingReport describes the state of fencing.
type FencingReport struct {
	State        string `json:"state" doc:"armed, standby, disarming or disarmed."`
	ResourceMode string `json:"resource_mode,omitempty" doc:"freeze or ignore, while disarming or disarmed."`
	CRMWatchdog  string `json:"crm_watchdog" doc:"active, standby or released."`
}

// NodeReport describes a node and its LRM.
type NodeReport struct {
	Node              string `json:"node" doc:"Name of the node."`
	State             string `json:"state" doc:"As the manager sees it: online, maintenance, unknown, fence, gone."`
	Stack             string `json:"stack" doc:"The HA stack that has written the status of its LRM: pve-ha-go, perl or unknown."`
	Online            bool   `json:"online" doc:"Whether it is a member of the cluster now. A node in maintenance keeps its state when it goes offline."`
	LRM               string `json:"lrm" doc:"State of the LRM as in the plain status, unknown if it cannot be read."`
	LRMState          string `json:"lrm_state,omitempty" doc:"State that the LRM wrote."`
	LRMMode           string `json:"lrm_mode,omitempty" doc:"Mode that the LRM wrote."`
	Watchdog          string `json:"watchdog,omitempty" doc:"active, standby or released; absent if the LRM cannot be read."`
	WatchdogOpen      *bool  `json:"watchdog_open,omitempty" doc:"Whether its LRM or CRM uses the watchdog; absent if that is not known."`
	Timestamp         int64  `json:"timestamp,omitempty" doc:"When the LRM wrote its status, in seconds since 1970."`
	Maintenance       bool   `json:"maintenance_requested" doc:"Whether maintenance is requested."`
	ActiveServices    int    `json:"active_services" doc:"Number of services that keep the node busy."`
	MaintenanceQueued bool   `json:"maintenance_request_queued" doc:"Whether a request to enable or disable maintenance has not been read by the CRM yet."`
	HardwareFencing   bool   `json:"hardware_fencing,omitempty" doc:"True if the node would use fence devices as master; otherwise absent."`
	FenceStep         string `json:"fence_step,omitempty" doc:"What the master is doing to fence the node; absent if nothing."`
}

// ServiceReport describes a service.
type ServiceReport struct {
	SID                ha.SID                `json:"sid" doc:"ID of the service."`
	Name               string                `json:"name,omitempty" doc:"Name in the configuration of its {guest}; absent if there is none."`
	Node               string                `json:"node,omitempty" doc:"Node of the service; absent if unknown."`
	State              string                `json:"state" doc:"State as in the plain status."`
	CRMState           string                `json:"crm_state,omitempty" doc:"State in the manager's status; absent if the manager does not know it yet."`
	RequestState       string                `json:"request_state,omitempty" doc:"Requested state; absent if the service is no longer configured."`
	Running            bool                  `json:"running" doc:"Whether its LRM reported that it is running, and does not say that it is down."`
	Target             string                `json:"target,omitempty" doc:"Node to which it is being moved."`
	FailedNodes        []string              `json:"failed_nodes,omitempty" doc:"Nodes on which its start failed, in order."`
	MaintenanceNode    string                `json:"maintenance_node,omitempty" doc:"Node to return to after its maintenance."`
	Group              string                `json:"group,omitempty" doc:"Its group."`
	Failback           bool                  `json:"failback" doc:"Whether it returns to a preferred node."`
	AutoRebalance      bool                  `json:"auto_rebalance" doc:"Whether automatic balancing may move it."`
	MaxRestart         int                   `json:"max_restart" doc:"Number of tries to start it again on a node."`
	MaxRelocate        int                   `json:"max_relocate" doc:"Number of other nodes to try after that."`
	Comment            string                `json:"comment,omitempty" doc:"Its comment."`
	Protected          *bool                 `json:"guarded,omitempty" doc:"Whether it is covered by the watchdog, so that its recovery needs neither a fence device nor the administrator; absent if the master does not track this."`
	AwaitsConfirmation bool                  `json:"waiting_for_proof,omitempty" doc:"True if it is not covered by the watchdog and its node is lost; otherwise absent."`
	ConfirmCommand     string                `json:"confirm_command,omitempty" doc:"The command that ends this wait, to be run once the node is off."`
	Down               *snapshot.DownReport  `json:"down,omitempty" doc:"Present while the service is started and its LRM reports that the {guest} is down and waits. The state is then starting."`
	Delay              *snapshot.DelayReport `json:"delay,omitempty" doc:"Present while its start, move or recovery is delayed, for any reason."`
}

// statusJSON is "status --json".
func statusJSON(ctx context.Context, q *cli.Query) error {
	s, report, err := statusReport(ctx, q)
	if err != nil {
		return err
	}
	if err := q.Answer.Print(report); err != nil {
		return err
	}
	return failIfDamaged(q, s)
}

// statusReport reads the status for programs.
func statusReport(ctx context.Context, q *cli.Query) (*snapshot.Snapshot, *StatusReport, error) {
	s, err := q.SnapshotWithFaults(ctx, cli.FaultPatience)
	if err != nil {
		return nil, nil, err
	}
	q.ReadNames(ctx, s)
	report := newStatusReport(s)
	report.Lost = lossesOf(ctx, q, s)
	report.Failover = newFailoverReport(ctx, q, s)
	report.Cluster = newClusterReport(ctx, q, s)
	commands, err := q.PendingCommands(ctx)
	if err != nil {
		return nil, nil, err
	}
	report.PendingCommands = commands
	queued := parseCommands(commands)
	for i := range report.Nodes {
		report.Nodes[i].MaintenanceQueued = maintenanceQueued(queued, report.Nodes[i].Node)
	}
	return s, report, nil
}

// newStatusReport returns the status for programs.
func newStatusReport(s *snapshot.Snapshot) *StatusReport {
	r := &StatusReport{
		Version: StatusVersion, Node: s.Node, Time: s.Now.Unix(), Quorate: s.Quorate, IgnoredRules: s.IgnoredRules(),
		Fencing:      fencingReport(s),
		DamagedFiles: s.DamagedFiles(), Misplaced: s.Alarms.Misplaced, Isolation: s.Isolation, Faults: s.FaultGroups(),
		NotChecked: s.Gaps, StoreFaults: s.StoreFaults, StuckLock: s.StuckLock, Drain: s.DrainReport(),
	}
	r.Suspended = suspendedDevices(&s.FenceDevices)
	if a := s.Alarms; a.Waiting != nil {
		r.Wait = &WaitReport{Nodes: a.Waiting, Awaited: a.Answer.Awaits, Timed: a.Answer.Timed}
		for _, node := range a.Answer.Awaits {
			r.Wait.ConfirmCommands = append(r.Wait.ConfirmCommands, ha.ConfirmCommand(node))
		}
	}
	if s.ManagerDamaged() {
		r.Master = &MasterReport{State: snapshot.Unknown}
	} else if s.HasMaster() {
		r.Master = &MasterReport{
			Node: s.Manager.MasterNode, State: s.MasterState(),
			Timestamp: int64(s.Manager.Timestamp), CRS: string(hacfg.SchedulerBasic),
		}
		if crs := s.Datacenter.CRS; crs != nil && crs.Mode != "" {
			r.Master.CRS = string(crs.Mode)
		}
	}
	for _, node := range s.ManagedNodes() {
		r.Nodes = append(r.Nodes, nodeReport(s, node))
	}
	for _, line := range s.ServiceList() {
		service := serviceReport(line, s.Resources.ByID[line.SID])
		service.Name = s.GuestName(line.SID)
		if s.Manager.TracksProtection() {
			service.Protected = new(s.Manager.IsProtected(line.SID))
		}
		r.Services = append(r.Services, service)
	}
	slices.SortFunc(r.Services, func(a, b ServiceReport) int { return cmp.Compare(a.SID, b.SID) })
	return r
}

func fencingReport(s *snapshot.Snapshot) FencingReport {
	r := FencingReport{State: s.FencingState(), CRMWatchdog: "active"}
	switch disarm := s.Manager.Disarm; {
	case s.ManagerDamaged():
		r.CRMWatchdog = snapshot.Unknown
	case disarm != nil:
		r.ResourceMode = cmp.Or(string(disarm.Mode), snapshot.Unknown)
		if disarm.State == ha.Disarmed {
			r.CRMWatchdog = "released"
		}
	case r.State == "standby":
		r.CRMWatchdog = "standby"
	}
	return r
}

func nodeReport(s *snapshot.Snapshot, node string) NodeReport {
	lrm := s.LRM(node)
	r := NodeReport{
		Node: node, State: string(s.Manager.NodeStatus[node]), Online: s.IsOnline(node), Stack: s.Stack(node),
		LRMState: string(lrm.State), LRMMode: string(lrm.Mode), Timestamp: int64(lrm.Timestamp),
		Maintenance:     s.Manager.NodeRequest[node].Maintenance,
		ActiveServices:  s.ActiveServices(node),
		HardwareFencing: lrm.HardwareFencing, FenceStep: s.FenceStep(node),
	}
	r.LRM, r.Watchdog = s.LRMState(node)
	if s.IsOnline(node) && lrm.Timestamp != 0 {
		r.WatchdogOpen = new(isWatchdogOpen(s, node))
	}
	return r
}

func serviceReport(l snapshot.Service, resource *hacfg.Resource) ServiceReport {
	r := ServiceReport{
		SID: l.SID, Node: l.Node, State: l.State, CRMState: string(l.Status.State),
		Running: l.Status.Running, Target: l.Status.Target,
		FailedNodes: l.Status.FailedNodes, MaintenanceNode: l.Status.MaintenanceNode, Down: l.DownReport(), Delay: l.Delay.Report(),
	}
	if l.Config != nil {
		r.RequestState, r.Group, r.Failback = string(l.Config.State), l.Config.Group, l.Config.Failback
		r.AutoRebalance = l.Config.AutoRebalance
		r.MaxRestart, r.MaxRelocate = l.Config.MaxRestart, l.Config.MaxRelocate
	}
	if l.Waits {
		r.AwaitsConfirmation, r.ConfirmCommand = true, ha.ConfirmCommand(l.Node)
	}
	if resource != nil {
		r.Comment = resource.Comment
	}
	return r
}
