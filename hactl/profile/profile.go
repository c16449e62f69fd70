// Package profile says what a watchdog profile would change in a cluster, and what speaks against it. It does no I/O.
//
// The profile is one word in the cluster file system. Each LRM copies it to its own disk, where the multiplexer reads it at the next boot.
// Each LRM also publishes an [ha.WatchdogReport], from which every node derives the same [Plan].
package profile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/crm/fence"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/inert"
	"pveha/node/resetlog/gaps"
	"pveha/watchdogmux/wdconfig"
)

// Plan describes the cluster with a profile. Scripts read its JSON form.
type Plan struct {
	Profile    string      `json:"profile"`
	Nodes      []Node      `json:"nodes"`
	Objections []Objection `json:"objections"`
}

// Node is one node of a [Plan].
type Node struct {
	Node  string `json:"node"`
	State State  `json:"state"`
	// Why explains the states [Unable] and [Unknown], or says that the node has no copy of the profile yet.
	Why string `json:"why,omitempty"`
	// Overrides are the node's own variables, which take precedence over the profile.
	Overrides []string `json:"overrides,omitempty"`
	// Before has the present figures, and After those with the profile. Both are absent in the state [Unknown].
	Before *Figures `json:"before,omitempty"`
	After  *Figures `json:"after,omitempty"`
	// Forecast says whether the fast profile would have reset the node in the time for which it was Observed.
	Forecast gaps.Verdict `json:"forecast"`
	Observed ha.Seconds   `json:"observed"`

	lacksTimeToStop bool // the profile would keep "on-isolation: stop" from working
}

// State says how far a node is from the profile.
type State string

// The states.
const (
	Applied State = "applied" // a boot would change nothing
	Pending State = "pending" // the next boot applies the profile
	Unable  State = "unable"  // the node cannot follow the profile
	Unknown State = "unknown" // the node is offline, or has no current report
)

// Figures are the consequences of a node's timeouts, in seconds.
type Figures struct {
	// Failover lasts from the failure of the node until the recovery of its guests begins, and Fallback is the same if its fence
	// devices fail. Either is 0 if the administrator has to confirm the fencing.
	Failover ha.Seconds `json:"failover"`
	Fallback ha.Seconds `json:"fallback"`
	// Survived is the longest outage of the network or the system disk that the watchdog tolerates.
	Survived ha.Seconds `json:"outage_survived"`
}

// Cluster is the input of a plan.
type Cluster struct {
	*snapshot.Snapshot
	Fencing fence.Config
	// Stored is the profile that the cluster has now.
	Stored string
}

// Plan returns the plan for a profile. That of the stored profile shows the present state, and has no objections.
func (c Cluster) Plan(profile string) Plan {
	p := Plan{Profile: profile, Objections: []Objection{}}
	for _, name := range slices.Sorted(maps.Keys(c.Online)) {
		p.Nodes = append(p.Nodes, c.node(name, profile))
	}
	if profile == wdconfig.FastProfile && profile != c.Stored {
		p.object()
	}
	return p
}

// In returns the nodes that are in a state.
func (p Plan) In(state State) (names []string) {
	for _, n := range p.Nodes {
		if n.State == state {
			names = append(names, n.Node)
		}
	}
	return names
}

func (c Cluster) node(name, profile string) Node {
	n := Node{Node: name, State: Unknown, Forecast: gaps.Unknown}
	lrm := c.LRM(name)
	report := c.report(name)
	switch {
	case !c.Online[name]:
		n.Why = "it is offline"
	case report != nil:
		c.evaluate(&n, report, profile)
	case lrm.Timestamp == 0, lrm.ReportsFitness():
		n.Why = "its LRM has no current report"
	default:
		c.evaluateOtherStack(&n, profile)
	}
	return n
}

// report returns what a node has published about its watchdog, or nil if that is missing or stale.
func (c Cluster) report(node string) *ha.WatchdogReport {
	lrm := c.LRM(node)
	if !c.Online[node] || lrm.Fitness.Report == nil || c.StatusAge(node, lrm.Timestamp) > snapshot.MaxStatusAge {
		return nil
	}
	return lrm.Fitness.Report.Watchdog
}

// evaluateOtherStack is for a node that does not read the cluster's profile.
func (c Cluster) evaluateOtherStack(n *Node, profile string) {
	n.Before = c.figures(n.Node, c.LRM(n.Node).PublishedTimeouts())
	n.After = n.Before
	n.State = Applied
	if profile != wdconfig.DefaultProfile {
		n.State = Unable
		n.Why = "it runs the Perl stack, or pve-ha-go before 0.22"
	}
}

func (c Cluster) evaluate(n *Node, report *ha.WatchdogReport, profile string) {
	own, _ := wdconfig.Parse([]byte(report.Overrides))
	wanted, refusal := own.Inheriting(profile).Timeouts()
	fast, _ := own.Inheriting(wdconfig.FastProfile).Timeouts()
	running, unknownMultiplexer := ha.ParseTimeouts(report.Running)
	if unknownMultiplexer != nil { // it does not read the cluster's profile
		running, _ = own.Timeouts()
	}
	for line := range strings.Lines(report.Overrides) {
		n.Overrides = append(n.Overrides, inert.Line(strings.TrimSpace(line)))
	}
	n.Observed = report.Observed
	n.Forecast = forecast(report, min(c.negotiated(report, fast).Client, c.negotiated(report, ha.FastTimeouts).Client))

	before := cmp.Or(c.LRM(n.Node).PublishedTimeouts(), c.negotiated(report, running))
	after := c.negotiated(report, wanted)
	n.State = Pending
	if profile == c.Stored && profile != report.Inherited {
		n.Why = "its LRM has not copied the profile to its disk yet"
	}
	switch {
	case report.CopyFailure != "" && profile == c.Stored:
		n.State = Unable
		n.Why = "its LRM cannot copy the profile to its disk: " + inert.Line(fmt.Sprintf("%.200s", report.CopyFailure))
	case report.Unreliable && profile != wdconfig.DefaultProfile:
		n.State = Unable
		n.Why = "the master cannot rely on its watchdog"
	case refusal != nil && profile != wdconfig.DefaultProfile:
		n.State = Unable
		n.Why = "its own settings do not go with the profile, so the default timeouts apply"
	case wanted == running:
		n.State = Applied
		after = before
	}
	n.lacksTimeToStop = c.hasTimeToStop(before) && !c.hasTimeToStop(after)
	if report.Unreliable {
		before, after = ha.Timeouts{}, ha.Timeouts{}
	}
	n.Before = c.figures(n.Node, before)
	n.After = c.figures(n.Node, after)
}

// negotiated returns the timeouts that the daemons of a node get if its multiplexer is configured with these.
func (c Cluster) negotiated(report *ha.WatchdogReport, t ha.Timeouts) ha.Timeouts {
	if report.Timeout > 0 { // the device may be slower than its timeout
		t.Device = (t.Device*report.Reset + report.Timeout - 1) / report.Timeout
	}
	hang := c.Corosync.Hang(0)
	return t.FitLock().Fit(hang).FitGrace(hang)
}

func (c Cluster) hasTimeToStop(t ha.Timeouts) bool {
	return c.Fencing.Isolation.Stop && c.Fencing.Isolation.Lead(t, c.Corosync.Hang(0)) > 0
}

// figures returns the figures of a node that has services, and publishes these timeouts. They are zero for none.
func (c Cluster) figures(node string, t ha.Timeouts) *Figures {
	lrm := *c.LRM(node)
	lrm.State, lrm.Mode = ha.LRMActive, ha.ModeActive
	lrm.Promise, lrm.Watchdog = ha.LegacyTimeoutKey(t), t
	manager := c.master()
	if manager.MasterNode == node {
		manager.Watchdog = t
	}
	estimate := c.Fencing.Estimate(node, &manager, &lrm)
	f := &Figures{Failover: estimate.Seconds, Fallback: estimate.Fallback, Survived: cmp.Or(t, ha.DefaultTimeouts).LongestHang()}
	switch {
	case lrm.Daemons() == "":
		f.Survived = ha.PerlTimeouts.LongestHang()
	case t != ha.Timeouts{} && c.hasTimeToStop(t):
		f.Survived, _ = c.Fencing.Isolation.Outage(t, c.Corosync.Hang(0))
	}
	return f
}

// master returns a copy of the manager status. Without an active master, it is the status that one of pve-ha-go would write.
func (c Cluster) master() ha.ManagerStatus {
	if c.IsManaged() {
		return *c.Manager
	}
	status := ha.ManagerStatus{Proofs: &ha.Proofs{}, Promise: ha.LockLifetime, NodeStatus: map[string]ha.NodeState{}}
	for node, isOnline := range c.Online {
		status.NodeStatus[node] = ha.NodeUnknown
		if isOnline {
			status.NodeStatus[node] = ha.NodeOnline
		}
	}
	return status
}

// Restart describes the restart of a node's daemons that have longer timeouts than corosync.conf calls for now. A running daemon
// never shortens them.
type Restart struct {
	Node string
	// Survived is as in [Figures] after the restart, and Forecast says whether the node would have been reset with those timeouts.
	Survived ha.Seconds
	Forecast gaps.Verdict
}

// Restarts returns the restarts that would shorten a failover.
func (c Cluster) Restarts() (restarts []Restart) {
	for _, name := range slices.Sorted(maps.Keys(c.Online)) {
		report := c.report(name)
		if report == nil {
			continue
		}
		running, err := ha.ParseTimeouts(report.Running)
		if err != nil {
			continue
		}
		fitting := c.negotiated(report, running)
		isLonger := func(t ha.Timeouts) bool {
			return t.Client > fitting.Client || t.Grace > max(fitting.Grace, running.Grace)
		}
		isMaster := c.Manager.MasterNode == name
		if isLonger(c.LRM(name).PublishedTimeouts()) || isMaster && isLonger(c.Manager.PublishedTimeouts()) {
			restarts = append(restarts, Restart{Node: name, Survived: fitting.LongestHang(), Forecast: forecast(report, fitting.Client)})
		}
	}
	return restarts
}
