package perlcrm

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/feasible"
	"pveha/crm/fence"
	"pveha/crm/prefer"
	"pveha/crm/rules"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

// ErrNotManaged means that a service is not configured.
var ErrNotManaged = errors.New("not managed by HA")

// ErrNotTakenUp means that no master manages a configured service yet.
var ErrNotTakenUp = errors.New("configured, and not taken up by a master yet")

// Explanation says why a service is on its node, and what speaks for and against every
// node. Texts are whole sentences without full stop.
type Explanation struct {
	SID     ha.SID          `json:"sid"`
	State   ha.ServiceState `json:"state"`
	Request ha.RequestState `json:"request"`
	Node    string          `json:"node"`
	Target  string          `json:"target,omitempty"` // of a move that is under way
	// Choice is the node that the master would choose now: Node itself when nothing
	// speaks for a move, "" when no node is allowed.
	Choice    string        `json:"choice"`
	Scheduler SchedulerMode `json:"scheduler"`
	Because   []string      `json:"because"` // why it is on Node, the main reason first
	Nodes     []Verdict     `json:"nodes"`   // usable nodes first, best first
	Moves     []string      `json:"moves"`   // what would move it away
	Notes     []string      `json:"notes"`   // warnings of the scheduler, and rules in conflict
	// Fencing is how the death of Node would be proven; nil if that is not known, or the
	// stack is disarmed.
	Fencing *fence.Estimate `json:"fencing"`
	// Unguarded means that only a device or a person would be proof for the service. It is
	// WaitingForProof if Node is lost.
	Unguarded       bool `json:"unguarded,omitempty"`
	WaitingForProof bool `json:"waiting_for_proof,omitempty"`
	// Since is when the service got this state on this node, in seconds since 1970. Only the
	// history knows that, so it is for the caller to fill in.
	Since ha.Epoch `json:"since,omitempty"`
	// NextTry is when a retry policy takes the service out of the state error, 0 if it does not.
	NextTry ha.Epoch `json:"next_try,omitempty"`
}

// Verdict is what speaks for and against one node.
type Verdict struct {
	Node   string       `json:"node"`
	State  ha.NodeState `json:"state"`
	Usable bool         `json:"usable"` // the service could start there by rules and node state
	Rank   int          `json:"rank"`   // among the preferred nodes, from 1; 0 for the others
	Score  *float64     `json:"score"`  // lower is better; nil when the node takes no services
	Says   []string     `json:"says"`   // by rules and the state of the node
	// Refused is why the master would refuse a command to move the service there, "" if it
	// would not.
	Refused string `json:"refused,omitempty"`
	// Start is whether the guest has there what it needs, after a recovery. It is for the caller to fill in.
	Start *feasible.Answer `json:"start,omitempty"`
}

// EstimateFencing returns how the death of a node would be proven if it failed now. It
// returns nil if a file cannot be read, or the stack is disarmed.
func EstimateFencing(env Env, node string) *fence.Estimate {
	config, configErr := env.Fencing()
	master, masterErr := env.ReadManagerStatus()
	lrm, lrmErr := env.ReadLRMStatus(node)
	if errors.Join(configErr, masterErr, lrmErr) != nil || master.Disarm != nil {
		return nil
	}
	return new(config.Estimate(node, master, lrm))
}

// explainer is the service, with everything that explains its node.
type explainer struct {
	*service
	applied []*hacfg.Rule // the configured rules that apply to it, by ID

	allowed, preferred []string // by node affinity
	partners           rules.Placement
	ranked             []string // preferred by all rules, best first
	scores             map[string]float64
}

func (x *explainer) explain() *Explanation {
	x.rankNodes()
	e := &Explanation{
		SID: x.sid, State: x.State, Request: x.config.State, Node: x.Node, Target: x.Target,
		Choice:    x.choose(stay),
		Scheduler: x.scheduling.Mode,
	}
	e.Nodes = x.verdicts()
	e.Because = x.because(e)
	e.Moves = x.moves(e)
	return e
}

// rankNodes does the same as [service.chooseAmong] and keeps the results.
func (x *explainer) rankNodes() {
	targets := x.targets(x.Node)
	x.allowed, x.preferred = x.rules.NodeAffinity(x.sid, targets)
	x.partners = x.rules.ResourceAffinity(x.sid, x.places)
	x.ranked = x.rank(x.partners.KeepTogether(x.partners.KeepApart(x.preferred)))
	x.scores = map[string]float64{}
	scores, err := x.usage.Scores(x.sid)
	if err != nil {
		return // rank has logged it
	}
	for i, node := range x.usage.Nodes() {
		if slices.Contains(targets, node) {
			x.scores[node] = scores[i]
		}
	}
}

// verdicts lists the ranked nodes first, then other usable ones, then the rest by name.
func (x *explainer) verdicts() []Verdict {
	var verdicts []Verdict
	for _, node := range x.nodes.Nodes() {
		v := Verdict{
			Node:   node,
			State:  x.nodes.State(node),
			Usable: slices.Contains(x.allowed, node) && x.partners.Allows(node),
			Rank:   slices.Index(x.ranked, node) + 1,
			Says:   x.says(node), Refused: x.refusal(node),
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

// says returns what speaks for and against a node.
func (x *explainer) says(node string) []string {
	var says []string
	add := func(format string, args ...any) { says = append(says, fmt.Sprintf(format, args...)) }
	if state := x.nodes.State(node); state != ha.NodeOnline {
		add("it is in state '%s', and takes no services", state)
	} else if x.silent(node) {
		add("its LRM is silent: it has not written its status for more than %d seconds, and takes no services", SilentAfter)
	} else if x.leaving(node) {
		add("its LRM is in mode '%s', and takes no services", x.modes[node])
	}
	if text := x.failures(node); text != "" {
		add("%s", text)
	}
	if left := x.shakyFor(node); left > 0 {
		add("it was fenced %d times within an hour: for another %v it gets only guests that no other node suits", prefer.Fences, left)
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
	if x.MaintenanceNode == node {
		add("the service left it for maintenance and returns when that is over")
	}
	return says
}

// refusal returns what [Verdict.Refused] is for a node.
func (x *explainer) refusal(node string) string {
	if node == x.Node || !x.nodes.Online(node) {
		return ""
	}
	if x.silent(node) {
		return "its LRM is silent"
	}
	if x.modes[node] == ha.ModeShutdown {
		return "it shuts down"
	}
	allowed, _ := x.rules.NodeAffinity(x.sid, x.usage.Nodes())
	motion := x.motion(x.sid, node)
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

func (x *explainer) nodeRule(rule *hacfg.Rule, node string) []string {
	priority, named := rule.Nodes[node]
	switch {
	case rule.Affinity == hacfg.Negative && !named:
		return nil
	case rule.Affinity == hacfg.Negative && rule.IsStrict():
		return []string{fmt.Sprintf("strict rule '%s' keeps it off this node", rule.ID)}
	case rule.Affinity == hacfg.Negative:
		return []string{fmt.Sprintf("rule '%s' avoids it: only when no other node is online", rule.ID)}
	case named && !x.usage.Contains(node):
		return []string{fmt.Sprintf("rule '%s' names it with priority %d", rule.ID, priority)}
	case named && slices.Contains(x.preferred, node):
		return []string{fmt.Sprintf("rule '%s' prefers it (priority %d)", rule.ID, priority)}
	case named:
		return []string{fmt.Sprintf("rule '%s' names it, and others before it (priority %d)", rule.ID, priority)}
	case rule.IsStrict():
		return []string{fmt.Sprintf("strict rule '%s' forbids it", rule.ID)}
	default:
		return []string{fmt.Sprintf("rule '%s' does not name it: only when none of its nodes is online", rule.ID)}
	}
}

func (x *explainer) resourceRule(rule *hacfg.Rule, node string) []string {
	var there, elsewhere []ha.SID
	for _, other := range slices.Sorted(maps.Keys(rule.Resources)) {
		if other == x.sid {
			continue
		}
		current, target := x.places(other)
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
func (x *explainer) because(e *Explanation) []string {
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
		add("it is told to %s", strings.Join(x.Cmd, " "))
	}
	switch {
	case e.Choice == "":
		add("no node may have it: it stays where it runs")
	case e.Choice != e.Node && x.failures(e.Choice) != "":
		add("it belongs on '%s', but %s", e.Choice, x.failures(e.Choice))
	case e.Choice != e.Node:
		add("it belongs on '%s' and moves there with the master's next round", e.Choice)
	case len(x.passed) > 0:
		add("it would move, but no node that comes before its own suits it")
	case x.MaintenanceNode == e.Node:
		add("it waits there for the end of the maintenance of its own node")
	case len(x.preferred) == len(x.targets(e.Node)) && len(x.ranked) == len(x.preferred):
		add("no rule asks for another node, and a running service is not moved for its score alone")
	case !slices.Contains(x.ranked, e.Node) && !x.config.Failback:
		add("another node is preferred, but failback is off: an allowed node is good enough")
	case len(x.ranked) == 1:
		add("it is the only node that rules and node states leave")
	default:
		add("it is one of the nodes that rules prefer, and a running service is not moved for its score alone")
	}
	return append(because, passedClauses(x.passed)...)
}

// stateReasons are formats with node and target.
var stateReasons = map[ha.ServiceState]string{
	ha.Stopped:             "it is stopped on '%[1]s'",
	ha.RequestStop:         "it is being stopped on '%[1]s'",
	ha.RequestStart:        "it is about to be started on '%[1]s'",
	ha.RequestStartBalance: "it starts, and goes from '%[1]s' to '%[2]s' for that, where it fits better",
	ha.Started:             "it is wanted started, and '%[1]s' has it",
	ha.Fence:               "'%[1]s' is lost: it waits until that node is known to be dead",
	ha.Recovery:            "'%[1]s' is dead: it waits for a node that may have it",
	ha.Migrate:             "it moves from '%[1]s' to '%[2]s' while it runs",
	ha.Relocate:            "it moves from '%[1]s' to '%[2]s', stopped meanwhile",
	ha.Freeze:              "it stays untouched on '%[1]s' until the node's LRM is active again",
	ha.Error:               "it failed on '%[1]s' and waits for a person: disable it, then start it",
}

// moves returns what would move the service away from its node.
func (x *explainer) moves(e *Explanation) []string {
	if e.State == ha.Error || e.State == ha.Freeze {
		return nil
	}
	var moves []string
	add := func(format string, args ...any) { moves = append(moves, fmt.Sprintf(format, args...)) }
	if e.Choice != "" && e.Choice != e.Node && e.State == ha.Started {
		add("the next round: to '%s'", e.Choice)
	}
	if lost, left := x.afterLoss(feasible.Recovery), x.afterLoss(x.way()); lost == left {
		add("the loss or maintenance of '%s': %s", e.Node, lost)
	} else {
		add("the loss of '%s': %s", e.Node, lost)
		add("the maintenance of '%s': %s", e.Node, left)
	}
	if better := x.higherPriority(e.Node); len(better) > 0 && x.config.Failback {
		add("the return of %s, which a rule prefers", strings.Join(better, ", "))
	}
	if x.scheduling.AutoRebalance.Enabled && x.scheduling.Mode != SchedulerBasic {
		add("automatic rebalancing, when the imbalance of the nodes (now %.1f %%) exceeds %g %%",
			100*x.usage.Imbalance(), x.scheduling.AutoRebalance.Threshold)
	}
	return moves
}

// afterLoss says where the service goes if it has to leave its node in that way.
func (x *explainer) afterLoss(way feasible.Way) string {
	left := without(x.targets(x.Node), []string{x.Node})
	partners := x.rules.ResourceAffinity(x.sid, func(other ha.SID) (current, target string) {
		s := x.services[other]
		if s == nil {
			return "", ""
		}
		used := usage.PlacementOf(s, func(node string) bool { return slices.Contains(left, node) })
		return used.Current, used.Target
	})
	among := func(nodes []string) string {
		_, preferred := x.rules.NodeAffinity(x.sid, nodes)
		return append(x.rank(partners.KeepTogether(partners.KeepApart(preferred))), "")[0]
	}
	next := func(tried []string) string { return among(without(partners.KeepApart(left), tried)) }
	node, passed := prefer.Choose(among(left), next, func(node string) prefer.Grade { return x.grade(node, way, partners) })
	if node == "" {
		return "nowhere: no other node may have it"
	}
	return strings.Join(append([]string{"to '" + node + "'"}, passedClauses(passed)...), "; ")
}

// higherPriority returns the nodes that a rule prefers to the given one, and that take no
// services now.
func (x *explainer) higherPriority(than string) []string {
	var better []string
	priorities := x.rules.NodePriorities()[x.sid]
	own, usable := priorities[than]
	for _, node := range slices.Sorted(maps.Keys(priorities)) {
		if (!usable || priorities[node] > own) && !x.usage.Contains(node) {
			better = append(better, "'"+node+"'")
		}
	}
	return better
}
