package rationale

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/feasible"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/rules"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// service is a service with everything that explains its node.
type service struct {
	*Explainer
	*ha.ServiceStatus
	sid     ha.SID
	config  ha.ServiceConfig
	passed  []placement.SkippedNode // the nodes that come before the master's choice
	applied []*hacfg.Rule           // the configured rules that apply to it, by ID

	allowed, preferred []string // by node affinity
	partners           rules.Placement
	ranked             []string // preferred by all rules, best first
	scores             map[string]float64
}

func (x *service) explain() *Explanation {
	x.rankNodes()
	choice := x.Choose(x.sid, placement.Stay)
	x.passed = choice.Passed
	e := &Explanation{
		SID: x.sid, State: x.State, Request: x.config.State, Node: x.Node, Target: x.Target,
		Choice:    choice.Node,
		Scheduler: x.in.Scheduling.Mode,
	}
	e.Nodes = x.verdicts()
	e.Because = x.because(e)
	e.Moves = x.moves(e)
	return e
}

// rankNodes does the same as [placement.Placer.Choose] and keeps the results.
func (x *service) rankNodes() {
	targets := x.Targets(x.Node)
	x.allowed, _ = x.Rules.NodeAffinity(x.sid, targets)
	x.partners = x.Rules.ResourceAffinity(x.sid, x.Places)
	x.preferred = x.PreferredApart(x.sid, targets, x.partners)
	x.ranked = x.Rank(x.sid, x.partners.KeepTogether(x.partners.KeepApart(x.preferred)))
	x.scores = map[string]float64{}
	scores, err := x.Usage.Scores(x.sid)
	if err != nil {
		return // rank has logged it
	}
	for i, node := range x.Usage.Nodes() {
		if slices.Contains(targets, node) {
			x.scores[node] = scores[i]
		}
	}
}

// verdicts lists the ranked nodes first, then other usable ones, then the rest by name.
func (x *service) verdicts() []Verdict {
	var verdicts []Verdict
	for _, node := range x.states.Nodes() {
		v := Verdict{
			Node:   node,
			State:  x.states.Of(node),
			Usable: slices.Contains(x.allowed, node) && x.partners.Allows(node),
			Rank:   slices.Index(x.ranked, node) + 1,
			Says:   append(x.says(node), x.spreadAndMemory(node)...), Refused: x.refusal(node),
		}
		if score, ok := x.scores[node]; ok {
			v.Score = &score
		}
		verdicts = append(verdicts, v)
	}
	slices.SortStableFunc(verdicts, func(a, b Verdict) int { return a.order() - b.order() })
	return verdicts
}

// order is the place of a verdict in the list.
func (v Verdict) order() int {
	switch {
	case v.Rank > 0:
		return v.Rank
	case v.Usable:
		return 1 << 20
	default:
		return 1 << 21
	}
}

// says returns the arguments for and against a node.
func (x *service) says(node string) []string {
	var says []string
	add := func(format string, args ...any) { says = append(says, fmt.Sprintf(format, args...)) }
	switch state := x.states.Of(node); {
	case state != ha.NodeOnline:
		add("it is in state '%s', and takes no services", state)
	case x.Nodes.Silent(node):
		add("its LRM is silent: it has not written its status for more than %d seconds, and takes no services", nodestate.SilentAfter)
	case x.Nodes.IsAway(node):
		add("its LRM is in mode '%s', and takes no services", x.Nodes.Modes[node])
	case x.Nodes.Unfit(node):
		add(platform.Text("it cannot run {guests}, because %.200s"), x.Nodes.LRM(node).WhyUnfit())
	}
	if x.Status.UnstartedOf(x.sid).Origin == node && x.HasDataOnOrigin(x.sid) {
		add("its local disks have stayed there in a recovery")
	}
	if text := x.failures(node); text != "" {
		add("%s", text)
	}
	if left := x.AvoidedFor(node); left > 0 {
		add(platform.Text("it was fenced %d times within an hour: for another %v it gets only {guests} that no other node suits"), placement.FlappingFences, left)
	}
	if left := x.FailbackHold(x.sid, node); left > 0 {
		add("the service left it because of a fault, and avoids it for another %v", time.Duration(left)*time.Second)
	}
	for _, rule := range x.applied {
		switch rule.Type {
		case hacfg.NodeAffinity:
			says = append(says, x.nodeRule(rule, node)...)
		case hacfg.ResourceAffinity:
			says = append(says, x.resourceRule(rule, node)...)
		}
	}
	if slices.Contains(x.FailedNodes, node) {
		add("the last start there failed")
	}
	if x.MaintenanceNode == node && !x.config.Failback && node != x.Node {
		add("the service left it for maintenance, and does not return because failback is off")
	} else if x.MaintenanceNode == node {
		add("the service left it for maintenance and returns when that is over")
	}
	return says
}

// refusal returns why the master would refuse to move the service to a node, or "".
func (x *service) refusal(node string) string {
	if node == x.Node || !x.states.Online(node) {
		return ""
	}
	if x.Nodes.Silent(node) {
		return "its LRM is silent"
	}
	if x.Nodes.Modes[node] == ha.ModeShutdown {
		return "it shuts down"
	}
	if x.Nodes.Unfit(node) && x.State == ha.Started {
		return platform.Text("it cannot run {guests}")
	}
	allowed, _ := x.Rules.NodeAffinity(x.sid, x.Usage.Nodes())
	motion := x.Motion(x.sid, node)
	switch {
	case motion.Forbidden && slices.Contains(allowed, node):
		return "it has failback, and would go back at once"
	case motion.Forbidden:
		return "it is not allowed there"
	case motion.Blocked():
		return "it is kept apart from " + joined(motion.Apart) + ", which is there"
	}
	return ""
}

func (x *service) nodeRule(rule *hacfg.Rule, node string) []string {
	priority, named := rule.Nodes[node]
	switch {
	case rule.Affinity == hacfg.Negative && !named:
		return nil
	case rule.Affinity == hacfg.Negative && rule.IsStrict():
		return []string{fmt.Sprintf("strict rule '%s' keeps it off this node", rule.ID)}
	case rule.Affinity == hacfg.Negative:
		return []string{fmt.Sprintf("rule '%s' avoids it: only when no other node is online", rule.ID)}
	case named && !x.Usage.Contains(node):
		return []string{fmt.Sprintf("rule '%s' names it with priority %d", rule.ID, priority)}
	case named && slices.Contains(x.preferred, node):
		return []string{fmt.Sprintf("rule '%s' prefers it (priority %d)", rule.ID, priority)}
	case named:
		return []string{fmt.Sprintf("rule '%s' names it, but prefers other nodes (its priority is %d)", rule.ID, priority)}
	case rule.IsStrict():
		return []string{fmt.Sprintf("strict rule '%s' forbids it", rule.ID)}
	default:
		return []string{fmt.Sprintf("rule '%s' does not name it: only when none of its nodes is online", rule.ID)}
	}
}

func (x *service) resourceRule(rule *hacfg.Rule, node string) []string {
	var there, elsewhere []ha.SID
	for _, other := range slices.Sorted(maps.Keys(rule.Resources)) {
		if other == x.sid {
			continue
		}
		current, target := x.Places(other)
		switch {
		case current == node || target == node:
			there = append(there, other)
		case current != "" || target != "":
			elsewhere = append(elsewhere, other)
		}
	}
	switch {
	case rule.Affinity == hacfg.Negative && len(there) > 0:
		return []string{fmt.Sprintf("rule '%s' keeps it apart from %s, which is there", rule.ID, joined(there))}
	case rule.Affinity == hacfg.Positive && len(there) > 0:
		return []string{fmt.Sprintf("rule '%s' keeps it together with %s, which is there", rule.ID, joined(there))}
	case rule.Affinity == hacfg.Positive && len(elsewhere) > 0:
		return []string{fmt.Sprintf("rule '%s' keeps it together with %s, which is elsewhere", rule.ID, joined(elsewhere))}
	}
	return nil
}

func joined(sids []ha.SID) string {
	names := make([]string, len(sids))
	for i, sid := range sids {
		names[i] = string(sid)
	}
	return strings.Join(names, ", ")
}

// because returns why the service is on its node, the main reason first.
func (x *service) because(e *Explanation) []string {
	var because []string
	add := func(format string, args ...any) { because = append(because, fmt.Sprintf(format, args...)) }
	if text := stateReasons[e.State]; text != "" {
		add(text, e.Node, e.Target)
	}
	if text := x.failures(e.Target); text != "" {
		add("%s", text)
	}
	if e.State != ha.Started {
		return because
	}
	if x.Cmd != nil {
		add("it has the command '%s' to carry out", strings.Join(x.Cmd, " "))
	}
	switch {
	case x.nodeIsLost() && e.Choice == "":
		add("'%s' is lost, and no other node is allowed for it", e.Node)
	case x.nodeIsLost():
		add("'%s' is lost: unless it returns, the service is recovered after its fencing", e.Node)
	case e.Choice == "":
		add("no node is allowed for it: it stays where it runs")
	case e.Choice != e.Node && x.heldFor(e.Choice) != "":
		add("it belongs on '%s', but %s decides when it moves", e.Choice, x.heldFor(e.Choice))
	case e.Choice != e.Node && x.failures(e.Choice) != "":
		add("it belongs on '%s', but %s", e.Choice, x.failures(e.Choice))
	case e.Choice != e.Node:
		add("it belongs on '%s' and moves there with the master's next round", e.Choice)
	case len(x.passed) > 0:
		add("it would move, but none of the nodes that are preferred to its own suits it")
	case x.hasLeftForMaintenance():
		add("it has left '%s' for the maintenance of that node", x.MaintenanceNode)
	case x.MaintenanceNode == e.Node:
		add("it waits there for the end of the maintenance of its own node")
	case len(x.preferred) == len(x.Targets(e.Node)) && len(x.ranked) == len(x.preferred):
		add("no rule asks for another node, and a running service is not moved just because another node has less load")
	case !slices.Contains(x.ranked, e.Node) && !x.config.Failback:
		add("another node is preferred, but failback is off: an allowed node is good enough")
	case len(x.ranked) == 1 && x.ranked[0] != e.Node:
		add("rules prefer another node, which is not chosen at the moment")
	case len(x.ranked) == 1 && slices.ContainsFunc(e.Nodes, func(v Verdict) bool { return v.Usable && v.Node != e.Node }):
		add("it has the highest priority of the nodes that rules and node states allow")
	case len(x.ranked) == 1:
		add("it is the only node that rules and node states allow")
	default:
		add("it is one of the nodes that rules prefer, and a running service is not moved just because another node has less load")
	}
	return append(because, passedClauses(x.passed)...)
}

// heldFor names the drain to which the master leaves the move to a node, or returns "".
func (x *service) heldFor(target string) string {
	if x.cluster.Drain == nil || !x.Status.Steers() {
		return ""
	}
	steering, err := x.cluster.Drain.Steering()
	if err != nil || !steering.Holds(x.sid, x.Node, target, x.Status, x.Nodes.LRM(x.Node)) {
		return ""
	}
	return fmt.Sprintf("the drain of '%s'", steering.Node)
}

// nodeIsLost reports whether the master has lost the node of the service, which can then leave only by a recovery.
func (x *service) nodeIsLost() bool {
	state := x.states[x.Node]
	return state == ha.NodeUnknown || state == ha.NodeFence || state == ha.NodeGone
}

// stateReasons holds a format string for each state. The arguments are the node and the target.
var stateReasons = map[ha.ServiceState]string{
	ha.Stopped:             "it is stopped on '%[1]s'",
	ha.RequestStop:         "it is being stopped on '%[1]s'",
	ha.RequestStart:        "it is about to be started on '%[1]s'",
	ha.RequestStartBalance: "it starts, and goes from '%[1]s' to '%[2]s' for that, where it fits better",
	ha.Started:             "it is requested to be started, and is on '%[1]s'",
	ha.Fence:               "'%[1]s' is lost: it waits until that node is known to be dead",
	ha.Recovery:            "'%[1]s' is dead: it waits for a node that is allowed for it",
	ha.Migrate:             "it moves from '%[1]s' to '%[2]s' while it runs",
	ha.Relocate:            "it moves from '%[1]s' to '%[2]s', stopped meanwhile",
	ha.Freeze:              "it stays untouched on '%[1]s' until the node's LRM is active again",
	ha.Error:               "it failed on '%[1]s' and waits for the administrator: disable it, then start it",
}

// moves returns what would move the service away from its node.
func (x *service) moves(e *Explanation) []string {
	if x.Status.Disarm != nil && !e.State.DefersDisarm() {
		return []string{"nothing, while HA is disarmed"}
	}
	if e.State == ha.Error || e.State == ha.Freeze {
		return nil
	}
	var moves []string
	add := func(format string, args ...any) { moves = append(moves, fmt.Sprintf(format, args...)) }
	if x.nodeIsLost() && e.State != ha.Recovery {
		add("the fencing of '%s': %s", e.Node, x.afterLoss(feasible.Recovery))
		return moves
	}
	if e.Choice != "" && e.Choice != e.Node && e.State == ha.Started {
		add("%s: to '%s'", cmp.Or(x.heldFor(e.Choice), "the next round"), e.Choice)
	}
	if x.awaitsEndOfMaintenance() {
		add("%s: back there", endOfMaintenance(x.MaintenanceNode))
	}
	moves = append(moves, exits(e.Node, x.afterLoss(feasible.Recovery), x.afterLoss(placement.Way(x.ServiceStatus)))...)
	if better := x.higherPriority(e.Node); len(better) > 0 && x.config.Failback {
		add("the return of %s, which a rule prefers", strings.Join(better, ", "))
	}
	if x.in.Scheduling.AutoRebalance.Enabled && x.in.Scheduling.Mode != placement.SchedulerBasic {
		add("automatic rebalancing, when the imbalance of the nodes (now %.1f %%) exceeds %g %%",
			100*x.Usage.Imbalance(), x.in.Scheduling.AutoRebalance.Threshold)
	}
	return moves
}

// hasLeftForMaintenance reports whether the node that the service has left for a maintenance takes no services yet.
func (x *service) hasLeftForMaintenance() bool {
	home := x.MaintenanceNode
	return home != "" && home != x.Node && !x.Usage.Contains(home)
}

// awaitsEndOfMaintenance reports whether the service goes back to that node afterwards, as far as its node affinity goes.
func (x *service) awaitsEndOfMaintenance() bool {
	if !x.hasLeftForMaintenance() || !x.config.Failback || x.State == ha.Stopped {
		return false
	}
	nodes := slices.Sorted(slices.Values(append(slices.Clone(x.Targets(x.Node)), x.MaintenanceNode)))
	_, preferred := x.Rules.NodeAffinity(x.sid, nodes)
	return slices.Contains(preferred, x.MaintenanceNode)
}

// afterLoss says where the service goes if it has to leave its node in that way.
func (x *service) afterLoss(way feasible.Way) string {
	left := placement.Without(x.Targets(x.Node), x.Node)
	partners := x.Rules.ResourceAffinity(x.sid, func(other ha.SID) (current, target string) {
		s := x.Status.ServiceStatus[other]
		if s == nil {
			return "", ""
		}
		used := usage.PlacementOf(s, func(node string) bool { return slices.Contains(left, node) })
		return used.Current, used.Target
	})
	among := func(nodes []string) string {
		preferred := x.PreferredApart(x.sid, nodes, partners)
		return append(x.Rank(x.sid, partners.KeepTogether(partners.KeepApart(preferred))), "")[0]
	}
	next := func(tried []string) string { return among(placement.Without(partners.KeepApart(left), tried...)) }
	node, passed := placement.ChooseFeasible(among(left), next, func(node string) placement.Grade { return x.Grade(x.sid, node, way, partners) })
	choice := x.Reconsider(x.sid, placement.Choice{Node: node, Passed: passed}, way, partners, next)
	node, passed = choice.Node, choice.Passed
	if node == "" {
		return "nowhere, because no other node is allowed for it"
	}
	target := "to '" + node + "'"
	if x.Grade(x.sid, node, way, partners).Worst.Flaw == placement.CannotStart {
		target += ", where it would stay down"
	}
	return strings.Join(append([]string{target}, passedClauses(passed)...), "; ")
}

// higherPriority returns the nodes that a rule prefers to the given one, and that take no
// services now.
func (x *service) higherPriority(than string) []string {
	var better []string
	priorities := x.Rules.NodePriorities()[x.sid]
	own, usable := priorities[than]
	for _, node := range slices.Sorted(maps.Keys(priorities)) {
		if (!usable || priorities[node] > own) && !x.Usage.Contains(node) {
			better = append(better, "'"+node+"'")
		}
	}
	return better
}

// failures returns what an explanation says about the failed moves to a node, "" for none.
func (x *service) failures(node string) string {
	move, failed := x.FailedMoves[node]
	if !failed {
		return ""
	}
	text := fmt.Sprintf("the move to '%s' has failed", node)
	if move.Count > 1 {
		text += fmt.Sprintf(" %d times in a row", move.Count)
	}
	if left := x.PauseLeft(x.sid, node); left > 0 && x.Target == "" {
		text += fmt.Sprintf(", and the master does not try it again for %v", time.Duration(left)*time.Second)
	}
	return fmt.Sprintf("%s; the journal of pve-ha-lrm on '%s' says why", text, x.Node)
}
