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
	Risks    []string `json:"risks"`

	boot string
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
	plan := &Plan{Possible: true}
	for _, node := range nodes {
		s, err := e.Snapshot(ctx) // the questions about one node may take longer than a status stays fresh
		if err != nil {
			return nil, err
		}
		turn, err := e.planTurn(ctx, s, node, options)
		if err != nil {
			return nil, err
		}
		plan.Nodes = append(plan.Nodes, turn)
		plan.Possible = plan.Possible && len(turn.Blockers) == 0
	}
	return plan, nil
}

func (e *Env) planTurn(ctx context.Context, s *snapshot.Snapshot, node string, options record.Options) (NodePlan, error) {
	plan := NodePlan{Node: node}
	if !s.Online[node] {
		plan.Blockers = []string{node + " is offline"}
		return plan, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	gate, err := e.gate(ctx, s)
	if err != nil {
		return plan, err
	}
	boot, guests, err := e.inspect(ctx, node)
	if err != nil {
		plan.Blockers = []string{err.Error()}
		return plan, nil // the other nodes are still planned
	}
	drain, err := gate.Predictor.Drain(request(node, runningOn(guests, node), options))
	if err != nil {
		return plan, err
	}
	verdict, err := gate.Ask(ctx, whatif.Absence{Node: node, Stopped: stoppedBy(drain)})
	if err != nil {
		return plan, err
	}
	plan.Guests, plan.StartAtBoot, plan.Ceph, plan.boot = drain.Guests, drain.StartAtBoot, verdict.Ceph, boot.ID
	isShortage := func(kind whatif.Kind) bool { return kind == whatif.Memory }
	plan.Blockers = slices.Concat(verdict.Reasons(), blocked(drain.Guests), locked(guests), whatif.Summarize(drain.Problems, isShortage))
	plan.Risks = whatif.Summarize(drain.Problems, func(kind whatif.Kind) bool { return !isShortage(kind) })
	return plan, nil
}

// inspect asks a node for its boot and its guests.
func (e *Env) inspect(ctx context.Context, node string) (Boot, map[ha.SID]Guest, error) {
	boot, err := e.Nodes.Boot(ctx, node)
	if err != nil {
		return boot, nil, err
	}
	if boot.Stopping {
		return boot, nil, fmt.Errorf("%s is shutting down", node)
	}
	guests, err := e.Nodes.Guests(ctx, node)
	return boot, guests, err
}

// gate returns the gate of a snapshot. It can be used until ctx ends.
func (e *Env) gate(ctx context.Context, s *snapshot.Snapshot) (Gate, error) {
	predictor, err := e.Predict(ctx, s)
	return Gate{Snapshot: s, Cluster: e.Cluster, Predictor: predictor, Ceph: e.Ceph, CephPatience: e.CephPatience}, err
}

func request(node string, running []ha.SID, options record.Options) whatif.DrainRequest {
	return whatif.DrainRequest{Node: node, Running: running, Stop: options.Stop, CopyDisks: options.CopyDisks}
}

// runningOn returns the guests that run on a node, sorted.
func runningOn(guests map[ha.SID]Guest, node string) []ha.SID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(guests)), func(sid ha.SID) bool {
		return !guests[sid].Running || guests[sid].Node != node
	})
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
func blocked(departures []whatif.Departure) []string {
	var problems []whatif.Problem
	for _, d := range departures {
		if d.Blocked != "" {
			problems = append(problems, whatif.Problem{Kind: whatif.CannotMove, SID: d.SID, Text: d.Blocked})
		}
	}
	return whatif.Summarize(problems, whatif.Kind.Fatal)
}

// isBusy reports whether a task may be working on a guest, which need not be running. A hibernated VM keeps its lock.
func (g Guest) isBusy() bool { return g.Lock != "" && g.Lock != "suspended" }

// locked describes the guests on which a task is working.
func locked(guests map[ha.SID]Guest) []string {
	var problems []whatif.Problem
	for _, sid := range slices.Sorted(maps.Keys(guests)) {
		if g := guests[sid]; g.isBusy() {
			problems = append(problems, whatif.Problem{Kind: whatif.CannotMove, SID: sid, Text: fmt.Sprintf("is locked (%.40s)", g.Lock)})
		}
	}
	return whatif.Summarize(problems, whatif.Kind.Fatal)
}
