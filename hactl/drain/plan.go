package drain

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"pveha/hactl/ceph"
	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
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
	answers := &Survey{Hosts: e.Nodes.Inspect(ctx, online...)}
	plan := &Plan{Possible: true}
	var updates map[string]Answer[Updates]
	if options.Upgrade {
		updates = e.refreshAll(ctx, online)
	}
	var first firstNode
	for _, node := range nodes {
		turn, err := e.planNode(ctx, node, answers.host(node), updates[node], options, &first)
		if err != nil {
			return nil, err
		}
		plan.Nodes = append(plan.Nodes, turn)
		plan.Possible = plan.Possible && len(turn.Blockers) == 0
	}
	return plan, nil
}

// refreshAll asks some nodes for their updates.
func (e *Env) refreshAll(ctx context.Context, nodes []string) map[string]Answer[Updates] {
	answers := make([]Answer[Updates], len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		ask := func() { answers[i].Value, answers[i].Err = e.Apt.Updates(ctx, node, true) }
		if e.Concurrent {
			all.Go(ask)
		} else {
			ask()
		}
	}
	all.Wait()
	byNode := map[string]Answer[Updates]{}
	for i, node := range nodes {
		byNode[node] = answers[i]
	}
	return byNode
}

// firstNode is the first node that a plan upgrades, with the versions that it will then have.
type firstNode struct {
	name     string
	versions map[string]string
}

func (e *Env) planNode(ctx context.Context, node string, host Host, apt Answer[Updates], options record.Options, first *firstNode) (NodePlan, error) {
	updates := apt.Value
	if err := cmp.Or(host.whyAway(node), apt.Err); err != nil {
		plan := NodePlan{Node: node}
		plan.object(options, Objection{Text: err.Error()})
		return plan, nil // the other nodes are still planned
	}
	if options.Upgrade && !updates.isDue() && len(host.Unconfigured) == 0 {
		return NodePlan{Node: node, LeftAlone: true}, nil
	}
	s, err := e.Snapshot(ctx) // the questions about one node may take longer than a status stays fresh
	if err != nil {
		return NodePlan{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	predictor, err := e.Predict(ctx, s)
	if err != nil {
		return NodePlan{}, err
	}
	gate := Gate{Snapshot: s, Cluster: e.Cluster, Predictor: predictor, Ceph: e.Ceph, CephPatience: e.CephPatience}
	plan, err := planTurn(gate, gate.cephVerdict(ctx, node), node, host, options)
	plan.Packages = updates.Packages
	plan.object(options, updates.objections(node, first.name, first.versions)...)
	if first.name == "" {
		first.name, first.versions = node, maps.Clone(updates.Installed)
		for _, p := range updates.Packages {
			lazymap.Set(&first.versions, p.Name, p.To)
		}
	}
	return plan, err
}

// planTurn plans the turn of a node that answers. It needs only the snapshot and the predictor of the gate.
func planTurn(gate Gate, ofCeph Verdict, node string, host Host, options record.Options) (NodePlan, error) {
	plan, s := NodePlan{Node: node}, gate.Snapshot
	running := slices.DeleteFunc(runningOn(host), func(sid ha.SID) bool { return s.Home(sid) != node })
	drain, err := gate.Predictor.Drain(request(node, running, options))
	if err != nil {
		return plan, err
	}
	verdict, err := gate.judge(whatif.Absence{Node: node, Stopped: stoppedBy(drain)}, ofCeph)
	if err != nil {
		return plan, err
	}
	plan.Guests, plan.StartAtBoot, plan.Ceph = drain.Guests, drain.StartAtBoot, verdict.Ceph
	var estimates, risks []whatif.Problem
	for _, p := range drain.Problems {
		if p.Name != "" {
			estimates = append(estimates, p)
		} else {
			risks = append(risks, p)
		}
	}
	plan.object(options, slices.Concat(objectionsOf(verdict.Objections), blocked(drain.Guests), objectionsOf(estimates))...)
	for _, o := range host.activity(node) {
		switch endsByItself := o.weight == foreign || o.Name == nameOf(nodeUpgrade, node) && host.Upgrading; {
		case !endsByItself:
			plan.object(options, o)
		case !options.Accepts(o.Name):
			plan.Waits = append(plan.Waits, o.Text)
		}
	}
	plan.Risks = append(textsOf(objectionsOf(risks)), olderStackRisks(s, drain.Guests, options)...)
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

// olderStackRisks says what is worse for the guests in HA because the master or the LRM is not of this release.
func olderStackRisks(s *snapshot.Snapshot, guests []whatif.Departure, options record.Options) (risks []string) {
	var ignored, together []ha.SID
	for _, d := range guests {
		isShutDown := d.Way == whatif.Stop || slices.Contains(options.Restart, d.SID)
		switch {
		case !d.Managed:
		case isShutDown && !stopsCleanly(s, d.SID):
			ignored = append(ignored, d.SID)
		case hasRule(s, d.SID) && !s.Manager.Steers():
			together = append(together, d.SID)
		}
	}
	if ignored != nil {
		risks = append(risks, snapshot.SomeOf(ignored)+": not protected by HA during the shutdown, which the Perl stack and older releases would force")
	}
	if len(together) > 1 {
		risks = append(risks, snapshot.SomeOf(together)+": moved all at once because of their rules, as the master is of the Perl stack or an older release")
	}
	return risks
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
