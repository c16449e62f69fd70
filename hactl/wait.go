package hactl

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/internal/ha"
)

const (
	// waitPause is the time between two checks.
	waitPause = time.Second
	// waitGrace is how long a CRM may take to start the requested action: three of its
	// rounds, which are 10 s apart.
	waitGrace = 30 * time.Second
)

// verdict is the result of one check.
type verdict struct {
	lines []string // progress, printed when it changes
	done  bool
	err   error // the request has failed for good
	// blockers are the reasons for a timeout.
	blockers []string
}

// wait calls check once a second until the request is done or has failed, or until the
// timeout. It prints the progress with the seconds passed. It keeps trying if the
// cluster cannot be read for a while.
func (q *Query) wait(ctx context.Context, p params, check func(s *clusterState, waited time.Duration) verdict) error {
	if !p.Has("timeout") {
		return q.waitAtMost(ctx, nil, check)
	}
	n, _ := strconv.ParseInt(p.Get("timeout"), 10, 32) // too many digits give the largest
	return q.waitAtMost(ctx, new(time.Duration(n)*time.Second), check)
}

// waitAtMost is wait with a limit; nil for none.
func (q *Query) waitAtMost(ctx context.Context, limit *time.Duration, check func(s *clusterState, waited time.Duration) verdict) error {
	start := q.Clock.Now()
	var told, blockers []string
	for {
		waited := q.Clock.Now().Sub(start)
		v := q.checkOnce(ctx, waited, check)
		for _, line := range v.lines {
			if !slices.Contains(told, line) {
				fmt.Fprintf(q.Stdio.Out, "[%4d s] %s\n", int(waited.Seconds()), line)
			}
		}
		told, blockers = v.lines, v.blockers
		switch {
		case v.err != nil:
			return v.err
		case v.done:
			return nil
		case limit != nil && waited >= *limit:
			return q.giveUp(int(waited.Seconds()), blockers)
		}
		if err := q.Clock.Sleep(ctx, waitPause); err != nil {
			return q.giveUp(int(waited.Seconds()), blockers)
		}
	}
}

func (q *Query) checkOnce(ctx context.Context, waited time.Duration, check func(*clusterState, time.Duration) verdict) verdict {
	s, err := q.quietly().state(ctx)
	if err != nil {
		return verdict{lines: []string{"the cluster cannot be read: " + strings.TrimSpace(errorText(err))}}
	}
	return check(s, waited)
}

// giveUp ends a wait after its timeout. It does not withdraw the request.
func (q *Query) giveUp(waited int, blockers []string) error {
	fmt.Fprintf(q.Stdio.Err, "not done after %d s; the request stays active\n", waited)
	for _, blocker := range blockers {
		fmt.Fprintf(q.Stdio.Err, "- %s\n", blocker)
	}
	return &exitError{exitProblem}
}

// noManager returns the reason why no CRM will execute a command, or "".
func (s *clusterState) noManager() string {
	switch {
	case !s.quorate:
		return fmt.Sprintf("there is no quorum on node '%s'", s.node)
	case !s.isManaged() && s.alarms.Waiting != nil:
		return "no CRM is at work, and " + s.alarms.Answer.Wait()
	case !s.hasMaster():
		return "there is no CRM master yet"
	case !s.isManaged():
		return fmt.Sprintf("no CRM is at work: master %s", s.master())
	case s.isDisarmed():
		return "the HA stack is disarmed: arm it with '" + exeName + " crm-command arm-ha'"
	}
	return ""
}

// pending reports whether the CRM has not read a command yet.
func (q *Query) pending(ctx context.Context, command ha.Command) bool {
	lines, err := q.pendingCommands(ctx)
	return err == nil && slices.Contains(lines, command.String())
}

// move is the progress of a service that is being moved.
type move struct {
	sid     ha.SID
	started bool
	taken   time.Duration // seconds waited when the CRM read the command
	isTaken bool
}

// waitForMove waits until services are on a node.
func (e *Edit) waitForMove(ctx context.Context, command ha.Command, sids []ha.SID, p params) error {
	moves := make([]move, len(sids))
	for i, sid := range sids {
		moves[i].sid = sid
	}
	return e.wait(ctx, p, func(s *clusterState, waited time.Duration) verdict {
		v := verdict{done: true}
		taken := !e.pending(ctx, command)
		if !taken {
			v.lines = append(v.lines, "the CRM has not taken the command yet")
			if reason := s.noManager(); reason != "" {
				v.lines = append(v.lines, reason)
			}
			v.blockers = v.lines
		}
		for i := range moves {
			moves[i].check(s, command.Node, taken, waited, &v)
		}
		return v
	})
}

// check adds the progress of one service to the result.
func (m *move) check(s *clusterState, node string, taken bool, waited time.Duration, v *verdict) {
	if taken && !m.isTaken {
		m.isTaken, m.taken = true, waited
	}
	line := s.service(m.sid)
	state := line.status.State
	moving := state == ha.Migrate || state == ha.Relocate || state == ha.RequestStartBalance
	where := fmt.Sprintf("%s: %s on %s", m.sid, line.state, line.place())
	if target := line.status.Target; moving && target != "" {
		where += " to " + target
	}
	v.lines = append(v.lines, where)
	switch {
	case moving:
		m.started = true
		v.done = false
		v.blockers = append(v.blockers, where)
	case line.node == node && taken:
	case line.status.Extra["state"] != nil, state != "" && !slices.Contains(ha.ServiceStates, state):
		v.done = false // a newer master may be moving it
		v.blockers = append(v.blockers, where)
	case state == ha.Error:
		v.err = fmt.Errorf("%s is in error state on %s", m.sid, line.place())
	case m.started:
		v.err = fmt.Errorf("%s was not moved: it is %s on %s", m.sid, line.state, line.place())
	case m.isTaken && waited-m.taken >= waitGrace:
		v.err = fmt.Errorf("%s is not being moved: %s", m.sid, s.whyNotMoved(line, node))
	default:
		v.done = false
		v.blockers = append(v.blockers, where)
	}
}

// whyNotMoved returns the likely reason why the CRM dropped a command to move a
// service.
func (s *clusterState) whyNotMoved(line serviceLine, node string) string {
	state := s.manager.NodeStatus[node]
	switch {
	case state == "":
		return fmt.Sprintf("node '%s' is not known to the CRM", node)
	case state != ha.NodeOnline:
		return fmt.Sprintf("node '%s' is %s", node, state)
	case line.config == nil:
		return "it is not configured any more"
	}
	return fmt.Sprintf("the CRM dropped the command, and it is %s on %s", line.state, line.place())
}

// waitForMaintenance waits until a node is in maintenance and has no more services to
// move.
func (e *Edit) waitForMaintenance(ctx context.Context, node string, p params) error {
	command := ha.Command{Kind: ha.CommandEnableMaintenance, Node: node}
	quiet := time.Duration(0)
	last := -1
	return e.wait(ctx, p, func(s *clusterState, waited time.Duration) verdict {
		var v verdict
		left := s.servicesOn(node)
		if len(left) != last {
			last, quiet = len(left), waited
		}
		state := s.manager.NodeStatus[node]
		switch {
		case e.pending(ctx, command):
			v.lines = append(v.lines, "the CRM has not taken the command yet")
			if reason := s.noManager(); reason != "" {
				v.lines = append(v.lines, reason)
			}
		case state != ha.NodeMaintenance:
			v.lines = append(v.lines, fmt.Sprintf("node %s is %s, its LRM: %s", node, state, s.nodeReport(node).LRM))
		case len(left) == 0:
			return verdict{lines: append(s.unmovable(node), fmt.Sprintf("node %s is in maintenance", node)), done: true}
		default:
			v.lines = append(v.lines, fmt.Sprintf("node %s is in maintenance, %d services are left", node, len(left)))
		}
		v.blockers = append(v.blockers, v.lines...)
		for _, line := range left {
			v.blockers = append(v.blockers, e.whyStays(ctx, s, line))
		}
		if waited-quiet >= waitGrace {
			v.lines = v.blockers
		}
		return v
	})
}

// servicesOn returns the services that keep a node busy.
func (s *clusterState) servicesOn(node string) []serviceLine {
	var left []serviceLine
	for _, line := range s.serviceList() {
		status := &ha.ServiceStatus{State: line.status.State, Node: line.status.Node}
		if ha.CountActiveServices(map[ha.SID]*ha.ServiceStatus{line.sid: status}, node) > 0 {
			left = append(left, line)
		}
	}
	return left
}

// unmovable returns a line for each service that stays on a node because it is
// failed or frozen.
func (s *clusterState) unmovable(node string) []string {
	var lines []string
	for _, line := range s.serviceList() {
		state := line.status.State
		if line.node == node && (state == ha.Error || state == ha.Freeze) {
			lines = append(lines, fmt.Sprintf("%s: %s, stays there", line.sid, line.state))
		}
	}
	return lines
}

// whyStays returns why a service is still on its node.
func (q *Query) whyStays(ctx context.Context, s *clusterState, line serviceLine) string {
	what := fmt.Sprintf("%s: %s", line.sid, line.state)
	switch line.status.State {
	case ha.Migrate, ha.Relocate:
		return what + " to " + line.status.Target
	case ha.Started, ha.Recovery:
		return what + ", " + q.whyNoNode(ctx, s, line)
	case ha.RequestStop, ha.RequestStartBalance, ha.Fence:
		return what
	case ha.Stopped, ha.RequestStart, ha.Freeze, ha.Error:
	}
	return what
}

// whyNoNode returns for each other node why a service cannot move there.
func (q *Query) whyNoNode(ctx context.Context, s *clusterState, line serviceLine) string {
	online := onlineNodes(s.manager)
	if len(online) == 0 {
		return "no other node is online"
	}
	compiled, err := q.quietly().compiledRules(ctx, s.manager)
	if err != nil {
		return "its rules cannot be read: " + strings.TrimSpace(errorText(err))
	}
	allowed, _ := compiled.NodeAffinity(line.sid, online)
	var reasons []string
	free := false
	for _, node := range online {
		motion, err := q.quietly().motion(ctx, line.sid, node)
		switch {
		case !slices.Contains(allowed, node):
			reasons = append(reasons, fmt.Sprintf("a strict node affinity rule does not allow %s", node))
		case err == nil && len(motion.Apart) > 0:
			reasons = append(reasons, fmt.Sprintf("%s on %s is kept apart from it", motion.Apart[0], node))
		default:
			free = true
		}
	}
	if free {
		return "will be moved"
	}
	return "cannot be moved: " + strings.Join(reasons, ", ")
}

// onlineNodes returns the nodes that can take services, sorted.
func onlineNodes(manager *ha.ManagerStatus) []string {
	var online []string
	for node, state := range manager.NodeStatus {
		if state == ha.NodeOnline {
			online = append(online, node)
		}
	}
	slices.Sort(online)
	return online
}
