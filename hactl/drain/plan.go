package drain

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"pveha/hactl/ceph"
	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// Plan says what a run would do. Scripts read its JSON form.
type Plan struct {
	Possible bool       `json:"possible"` // nothing blocks it
	Nodes    []NodePlan `json:"nodes"`    // in their order
	// Offline has the nodes that a reboot of the cluster leaves out.
	Offline []string `json:"offline"`
}

// NodePlan is the plan for the turn of one node.
type NodePlan struct {
	Node   string             `json:"node"`
	Guests []whatif.Departure `json:"guests"`
	// StartAtBoot has the stopped guests that the boot will start, because they have the setting onboot.
	StartAtBoot []ha.SID     `json:"start_at_boot"`
	Ceph        ceph.Daemons `json:"ceph"`
	// Blockers are all reasons against the turn, including those of its guests.
	Blockers []string `json:"blockers"`
	// Acceptable has the blockers that --accept can overrule, and Accepted the objections that it has overruled.
	Acceptable []Objection `json:"acceptable"`
	Accepted   []Objection `json:"accepted"`
	// Waits has the work on the node for whose end the turn would wait.
	Waits []string `json:"waits"`
	Risks []string `json:"risks"`
	// Unchecked has what only the administrator can check before the next node goes down.
	Unchecked []string `json:"unchecked"`
	// Packages has what --upgrade would install or remove. LeftAlone means that there is nothing, and that no reboot is due.
	Packages  []record.Package `json:"packages,omitempty"`
	LeftAlone bool             `json:"left_alone,omitempty"`
	// Names has the names of the guests. It is nil if the node could not be asked for them.
	Names map[ha.SID]string `json:"-"`

	objections []Objection // those of Blockers
	boot       string
}

// Order returns the nodes of a reboot in their order: those that are named, or else all that are online. The local node is
// the last, so that the driver rarely has to outlive a reboot with work left to do.
func Order(s *snapshot.Snapshot, named []string) (nodes, offline []string) {
	for _, node := range named {
		if !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	if len(named) == 0 {
		nodes = onlineNodes(s)
		offline = slices.DeleteFunc(slices.Sorted(maps.Keys(s.Online)), func(node string) bool { return s.Online[node] })
	}
	return withLast(nodes, s.Node), offline
}

// withLast moves a node to the end of a list that has it.
func withLast(nodes []string, last string) []string {
	if i := slices.Index(nodes, last); i >= 0 {
		return slices.Concat(nodes[:i], nodes[i+1:], []string{last})
	}
	return nodes
}

func onlineNodes(s *snapshot.Snapshot) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Online)), func(node string) bool { return !s.Online[node] })
}

// Plan makes the plan for some nodes. Each turn starts from the present state, since the turn before it ends with that.
func (e *Env) Plan(ctx context.Context, nodes []string, options record.Options) (*Plan, error) {
	s, err := e.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	online := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !s.Online[node] })
	answers := &survey{hosts: e.Nodes.Inspect(ctx, online...)}
	plan := &Plan{Possible: true}
	for _, node := range nodes {
		s, err := e.Snapshot(ctx) // the questions about one node may take longer than a status stays fresh
		if err != nil {
			return nil, err
		}
		turn, err := e.planTurn(ctx, s, node, answers.host(node), options)
		if err != nil {
			return nil, err
		}
		plan.Nodes = append(plan.Nodes, turn)
		plan.Possible = plan.Possible && len(turn.Blockers) == 0
	}
	return plan, nil
}

func (e *Env) planTurn(ctx context.Context, s *snapshot.Snapshot, node string, host Host, options record.Options) (NodePlan, error) {
	plan := NodePlan{Node: node}
	boot, err := e.bootOf(ctx, node, host)
	if err != nil {
		plan.object(options, Objection{Text: err.Error()})
		return plan, nil // the other nodes are still planned
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	gate, err := e.gate(ctx, s)
	if err != nil {
		return plan, err
	}
	running := slices.DeleteFunc(runningOn(host), func(sid ha.SID) bool { return s.Home(sid) != node })
	drain, err := gate.Predictor.Drain(request(node, running, options))
	if err != nil {
		return plan, err
	}
	verdict, err := gate.Ask(ctx, whatif.Absence{Node: node, Stopped: stoppedBy(drain)})
	if err != nil {
		return plan, err
	}
	plan.Guests, plan.StartAtBoot, plan.Ceph, plan.boot = drain.Guests, drain.StartAtBoot, verdict.Ceph, boot.ID
	var estimates, risks []whatif.Problem
	for _, p := range drain.Problems {
		if p.Name != "" {
			estimates = append(estimates, p)
		} else {
			risks = append(risks, p)
		}
	}
	busy := host.activity(node)
	plan.object(options, slices.Concat(objectionsOf(verdict.Objections), blocked(drain.Guests), busy.locks, busy.unconfigured, objectionsOf(estimates))...)
	plan.Waits = textsOf(standing(slices.Concat(busy.tasks, busy.upgrade), options))
	plan.Risks = textsOf(objectionsOf(risks))
	plan.Unchecked = append(gate.Predictor.Unchecked(node), host.uncheckedParts(node)...)
	plan.Names = map[ha.SID]string{}
	for sid, g := range host.Guests {
		plan.Names[sid] = g.Name
	}
	return plan, nil
}

// object sorts some objections into the lists of the plan.
func (p *NodePlan) object(options record.Options, objections ...Objection) {
	for _, o := range objections {
		if options.Accepts(o.Name) {
			p.Accepted = append(p.Accepted, o)
			continue
		}
		p.objections, p.Blockers = append(p.objections, o), append(p.Blockers, o.Text)
		if o.Name != "" {
			p.Acceptable = append(p.Acceptable, o)
		}
	}
}

// uncheckedParts names what a node could not be asked for, so that the run cannot compare it.
func (h Host) uncheckedParts(node string) (texts []string) {
	if _, isKnown := h.Parts[record.Link]; !isKnown {
		texts = append(texts, "the network links of "+node+" could not be listed")
	}
	if _, isKnown := h.Parts[record.Multipath]; !isKnown {
		texts = append(texts, "the multipath devices of "+node+" could not be listed")
	}
	return texts
}

// bootOf returns the boot of a node. It fails unless the node can have its turn.
func (e *Env) bootOf(ctx context.Context, node string, host Host) (Boot, error) {
	if host.Err != nil {
		return Boot{}, host.Err
	}
	boot, err := e.Nodes.Boot(ctx, node)
	if boot.Stopping {
		return boot, fmt.Errorf("%s is shutting down", node)
	}
	return boot, err
}

// gate returns the gate of a snapshot. It can be used until ctx ends.
func (e *Env) gate(ctx context.Context, s *snapshot.Snapshot) (Gate, error) {
	predictor, err := e.Predict(ctx, s)
	return Gate{Snapshot: s, Cluster: e.Cluster, Predictor: predictor, Ceph: e.Ceph, CephPatience: e.CephPatience}, err
}

func request(node string, running []ha.SID, options record.Options) whatif.DrainRequest {
	return whatif.DrainRequest{
		Node: node, Running: running, Stop: options.Stop, CopyDisks: options.CopyDisks,
		Restart: options.Restart, Accept: options.Accept,
	}
}

// runningOn returns the guests that run on a node, sorted.
func runningOn(host Host) []ha.SID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(host.Guests)), func(sid ha.SID) bool { return !host.Guests[sid].Running })
}

func stoppedBy(drain *whatif.Drain) (sids []ha.SID) {
	for _, d := range drain.Guests {
		if d.Way == whatif.Stop {
			sids = append(sids, d.SID)
		}
	}
	return sids
}

// blocked describes the guests that cannot leave.
func blocked(departures []whatif.Departure) []Objection {
	var problems []whatif.Problem
	for _, d := range departures {
		if d.Blocked != "" {
			problems = append(problems, whatif.Problem{Kind: whatif.CannotMove, SID: d.SID, Text: d.Blocked, Name: d.Objection})
		}
	}
	return objectionsOf(problems)
}
