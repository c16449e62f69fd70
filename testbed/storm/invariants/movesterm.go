package invariants

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// term follows one master through its log, to find the true cause of each move at the moment of the decision. The
// status may be written much later, and two parts of a cluster may each have a master at the same time.
type term struct {
	log      *moveLog
	node     *cluster.Node
	status   *ha.ManagerStatus // that it has taken over, or written last
	nodes    map[string]ha.NodeState
	services map[ha.SID]*followed
}

// followed is the state of a service as reconstructed from a master's log.
type followed struct {
	state     ha.ServiceState
	asked     request   // the move request that is pending in its status entry
	suspended request   // the same, if a disarm drops it at the end of this round
	failed    bool      // its start has failed, and the master looks for another node
	returns   bool      // to the node that it has left for a maintenance
	move      *trueMove // the last one
	written   bool      // a status has that move
	// blocked is the cause of the move on which the master is deciding, if its node cannot start the guest.
	blocked history.Cause
	// lostOn is the lost node on which the last status has it, if the master has found it elsewhere since.
	lostOn string
}

// request is a move that waits in the entry of a service.
type request struct {
	target    string
	cause     history.Cause
	inherited bool
}

var (
	acceptedLine = regexp.MustCompile(`^got crm command: (?:migrate|relocate) \S+ (\S+)$|^crm command '.*' - \w+ service '\S+' to node '(\S+)' \(service`)
	alongLine    = regexp.MustCompile(`^service '\S+' goes to node '(\S+)' with service`)
	blockedLine  = regexp.MustCompile(`^service '\S+' cannot start on node '\S+': (that node is unfit)?`)
	changedLine  = regexp.MustCompile(`^service '\S+': state changed from '\w+' to '(\w+)'(?:.*node = (\w+), target = (\w*))?`)
	foundLine    = regexp.MustCompile(`^(?:fixup service '\S+' location \(|service '\S+': updating node ')(\w+)'? => '?(\w+)`)
	nodeLine     = regexp.MustCompile(`^node '(\S+)': state changed from '\w+' => '(\w+)'`)
)

func newTerm(t *moveLog, n *cluster.Node, status *ha.ManagerStatus) *term {
	m := &term{log: t, node: n, nodes: map[string]ha.NodeState{}, services: map[ha.SID]*followed{}}
	for sid, s := range status.ServiceStatus {
		f := &followed{state: s.State, move: t.commands[s.UID], written: true}
		if len(s.Cmd) > 1 && s.Cmd[0] != "stop" {
			f.asked = request{target: s.Cmd[1], cause: history.CauseCommand, inherited: true}
		}
		m.services[sid] = f
	}
	m.wrote(status)
	return m
}

func (m *term) service(sid ha.SID) *followed {
	if m.services[sid] == nil {
		m.services[sid] = &followed{}
	}
	return m.services[sid]
}

func (m *term) wrote(status *ha.ManagerStatus) {
	m.status = status
	maps.Copy(m.nodes, status.NodeStatus)
	for _, s := range m.services {
		s.suspended, s.failed, s.lostOn = request{}, false, ""
	}
}

func (m *term) logged(e ha.Entry) {
	if match := nodeLine.FindStringSubmatch(e.Text); match != nil {
		m.nodes[match[1]] = ha.NodeState(match[2])
	}
	if e.Text == "got crm command: arm-ha" { // arming in the same round as the disarm keeps the pending requests
		for _, s := range m.services {
			if s.suspended.target != "" {
				s.asked = s.suspended
			}
		}
	}
	if e.SID != "" {
		m.loggedAbout(e.SID, e.Text)
	}
}

func (m *term) loggedAbout(sid ha.SID, text string) {
	s := m.service(sid)
	switch {
	case strings.HasPrefix(text, "disarm: suspending") && s.asked.target != "":
		s.suspended, s.asked = s.asked, request{}
	case strings.HasPrefix(text, "ignore service"), strings.HasPrefix(text, "disarm: "), strings.HasPrefix(text, "got crm command: stop"),
		strings.HasPrefix(text, "removing stale service"),
		strings.HasSuffix(text, "(running)"): // logged only for a move that the master initiates
		s.asked = request{}
	case strings.HasSuffix(text, "failed, relocating service."):
		s.failed = true
	case strings.HasPrefix(text, "Start Error Recovery: Tried all"):
		s.failed = false
	case strings.HasSuffix(text, "node came back from maintenance."):
		s.returns = true
		s.asked = request{} // a command would have come first, so a disarm has dropped it
	}
	if match := acceptedLine.FindStringSubmatch(text); match != nil {
		s.asked = request{target: match[1] + match[2], cause: history.CauseCommand}
	}
	if match := evacuationLine.FindStringSubmatch(text); match != nil {
		s.asked = request{target: match[1], cause: history.CauseFault}
	}
	if match := spreadLine.FindStringSubmatch(text); match != nil {
		s.asked = request{target: match[1], cause: history.CauseSpread}
	}
	if match := blockedLine.FindStringSubmatch(text); match != nil {
		s.blocked = history.CauseFailedStart
		if match[1] != "" {
			s.blocked = history.CauseFault
		}
	}
	if match := alongLine.FindStringSubmatch(text); match != nil {
		s.asked = request{target: match[1], cause: history.CauseRule}
	}
	if match := foundLine.FindStringSubmatch(text); match != nil {
		m.found(route{sid, match[1], match[2]})
	}
	if match := changedLine.FindStringSubmatch(text); match != nil {
		m.changed(route{sid, match[2], match[3]}, ha.ServiceState(match[1]))
	}
}

func (m *term) found(r route) {
	m.log.found[location{r.sid, r.to}]++
	state, host := m.service(r.sid).state, m.nodes[r.from]
	if state == ha.Fence || state == ha.Recovery || host == ha.NodeUnknown || host == ha.NodeGone {
		m.log.foundAfterLoss[r]++
		m.service(r.sid).lostOn = r.from
	}
}

// reassigns reports whether the master has ordered a move whose configuration it moves itself.
func (m *term) reassigns(r route) bool {
	s := m.status.ServiceStatus[r.sid]
	return s != nil && s.Unstarted.Reassign && s.Node == r.from && s.Target == r.to
}

// recovered notes a recovery. If the master has only just found the guest on that node, no status ever shows it there, and
// the files are those of a recovery from the node on which it was lost.
func (m *term) recovered(r route) {
	if lostOn := m.service(r.sid).lostOn; lostOn != "" {
		m.log.foundAfterLoss[route{r.sid, lostOn, r.to}]++
	}
}

// changed notes a new state of a service. The route has nodes only if that is a move.
func (m *term) changed(r route, state ha.ServiceState) {
	s := m.service(r.sid)
	s.state = state
	if (history.Entry{State: state}).Moving() {
		s.move, s.written = m.decided(r), false
	}
	s.asked, s.failed, s.returns = request{}, false, false
	s.blocked = ""
}

// decided returns the move on which the master decides now. Its conditions are listed in the order in which a
// master considers them, so the first that holds is the cause.
func (m *term) decided(r route) *trueMove {
	s := m.service(r.sid)
	move := &trueMove{route: r, at: m.log.c.Loop.Now(), term: m, native: m.node.Stacks[cluster.NameCRM] == scenario.Native}
	holds := func(condition bool, cause history.Cause) {
		if condition {
			move.possible = append(move.possible, cause)
		}
	}
	obeys := s.asked.target != "" && s.asked.target == r.to
	prefers, binds, partners := m.rulesAbout(r)
	holds(s.state == ha.RequestStartBalance, history.CauseStart)
	holds(s.blocked != "", s.blocked)
	holds(obeys, s.asked.cause)
	holds(s.failed, history.CauseFailedStart)
	holds(m.nodes[r.from] == ha.NodeMaintenance, history.CauseMaintenance)
	holds(s.returns, history.CauseReturn)
	holds(prefers && m.log.rulesAreNew(), history.CauseRule)
	holds(prefers, history.CauseFailback)
	holds(binds || move.possible == nil, history.CauseRule)
	move.cause = move.possible[0]
	move.separates = move.cause == history.CauseFailback && m.sharesNode(r)
	move.inherited = obeys && s.asked.inherited
	holds(obeys || wasAsked(m.log.c, append(partners, r.sid), r.to), history.CauseCommand)
	return move
}

// rulesAbout reports whether a rule prefers the target of a move, and whether one ties the service to other nodes
// or services. It also returns those services.
func (m *term) rulesAbout(r route) (prefers, binds bool, partners []ha.SID) {
	rules, _ := hacfg.ParseRules(store.RulesFile, m.node.Emu.Disk().File(store.RulesFile)) // there may be none
	for _, rule := range rules.ByID {
		from, allowed := rule.Nodes[r.from]
		to, listed := rule.Nodes[r.to]
		switch {
		case !rule.Resources[r.sid]:
		case rule.Type != hacfg.NodeAffinity:
			binds = true
			partners = slices.AppendSeq(partners, maps.Keys(rule.Resources))
		case rule.IsStrict() && !allowed:
			binds = true
		case listed && (!allowed || to > from):
			prefers = true
		}
	}
	return prefers, binds, partners
}

// sharesNode reports whether the source of a move has or awaits a service from which a rule keeps the moved one apart.
func (m *term) sharesNode(r route) bool {
	rules, _ := hacfg.ParseRules(store.RulesFile, m.node.Emu.Disk().File(store.RulesFile)) // there may be none
	for _, rule := range rules.ByID {
		if !rule.Resources[r.sid] || !keepsApart(rule) {
			continue
		}
		for other := range rule.Resources {
			s := m.status.ServiceStatus[other]
			isListedThere := s != nil && (s.Node == r.from || s.Target == r.from)
			isFoundThere := slices.Contains(m.log.c.FilesOn(other), r.from)
			if other != r.sid && (isListedThere || isFoundThere) {
				return true
			}
		}
	}
	return false
}

func keepsApart(rule *hacfg.Rule) bool {
	return rule.Type != hacfg.NodeAffinity && rule.Affinity == hacfg.Negative
}

// command returns the move for a UID that a status of this master has for the first time.
func (m *term) command(r route) *trueMove {
	s := m.service(r.sid)
	order := &trueMove{cause: history.CauseUnknown, inherited: true}
	if s.move != nil {
		*order = *s.move
	}
	if s.written {
		order.renews, order.at = s.move, m.log.c.Loop.Now()
	}
	order.route, order.term, order.recorder = r, m, nil
	s.move, s.written = order, true
	return order
}

// commandWindow is the longest time between a command and a move for which the command is a
// plausible cause. It includes the time for the command to reach the queue, and for a change
// recorder to see the command or the move.
const commandWindow = 3 * time.Minute

// wasAsked reports whether the scenario has a command at about this time to move one of the services to a node.
// Each step of a clock makes "about this time" less precise.
func wasAsked(c *cluster.Cluster, sids []ha.SID, target string) bool {
	window := commandWindow
	for _, e := range c.Timetable {
		if e.Verb == "step" {
			seconds, _ := strconv.ParseFloat(e.Args[1], 64) // checked when the scenario began
			window += time.Duration(seconds * float64(time.Second)).Abs()
		}
	}
	return slices.ContainsFunc(c.Timetable, func(e scenario.Event) bool {
		asks := e.Verb == "command" && len(e.Args) > 2 && slices.Contains(sids, ha.SID(e.Args[1])) && e.Args[2] == target
		return asks && (e.At-c.Loop.Now()).Abs() <= window
	})
}
