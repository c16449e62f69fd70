package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/remedy"
)

// enableMaintenance implements "crm-command node-maintenance enable".
func enableMaintenance(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	node := p.Get("node")
	if err := e.CheckNode(ctx, node); err != nil {
		return err
	}
	if err := checkMaintenance(ctx, e.Query, node); err != nil {
		return err
	}
	if err := e.Queue(ctx, ha.Command{Kind: ha.CommandEnableMaintenance, Node: node}); err != nil {
		return err
	}
	if p.Flag("wait") {
		return waitForMaintenance(ctx, e, node, p)
	}
	return nil
}

// disableMaintenance implements "crm-command node-maintenance disable".
func disableMaintenance(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	node := p.Get("node")
	if err := e.CheckNode(ctx, node); err != nil {
		return err
	}
	back := maintenanceEnd{node: node, expected: map[ha.SID]bool{}}
	return queueAndWait(ctx, e, p, ha.Command{Kind: ha.CommandDisableMaintenance, Node: node}, back.progress)
}

// maintenanceEnd follows a node out of maintenance.
type maintenanceEnd struct {
	node     string
	expected map[ha.SID]bool // the services that have left the node for its maintenance
	lastBusy time.Duration   // when the node was last seen in maintenance, or a service on its way to it
}

// progress is done when the node is online and no service is on its way back. A rule can keep a service from returning,
// and the status does not show that. So a service that has not set out within commandGrace is reported as staying.
func (m *maintenanceEnd) progress(s *snapshot.Snapshot, sinceTaken time.Duration) Progress {
	var moving, staying []string
	mayStillLeave := false
	for _, service := range s.ServiceList() {
		status := service.Status
		comesBack := status.State.Moves() && status.Target == m.node
		if comesBack || status.MaintenanceNode == m.node {
			m.expected[service.SID] = true
		}
		switch {
		case comesBack:
			moving = append(moving, fmt.Sprintf("%s: %s from %s", service.SID, service.State, service.Node))
		case m.expected[service.SID] && service.Node != m.node:
			staying = append(staying, fmt.Sprintf("%s: %s, stays on %s", service.SID, service.State, service.Node))
			mayStillLeave = mayStillLeave || status.MaintenanceNode == m.node
		}
	}
	state := s.Manager.NodeStatus[m.node]
	online := fmt.Sprintf("node %s is online", m.node)
	switch {
	case state != ha.NodeOnline || s.Manager.NodeRequest[m.node].Maintenance:
		m.lastBusy = sinceTaken
		lrm, _ := s.LRMState(m.node)
		return waitingFor(fmt.Sprintf("node %s is in state %s, its LRM: %s", m.node, cmp.Or(state, ha.NodeUnknown), lrm))
	case moving != nil:
		m.lastBusy = sinceTaken
		return waitingFor(append([]string{online}, moving...)...)
	case mayStillLeave && sinceTaken-m.lastBusy < commandGrace:
		return waitingFor(online)
	}
	return Progress{Lines: append(staying, fmt.Sprintf("node %s has left maintenance", m.node)), Done: true}
}

// checkMaintenance fails if the master would ignore a request for the maintenance of a node. It checks
// twice before failing, because a command such as arm-ha, which the master has just taken, is for a moment
// neither in the queue nor in the status.
func checkMaintenance(ctx context.Context, q *cli.Query, node string) error {
	if maintenanceRefusal(ctx, q, node) == "" {
		return nil
	}
	if err := q.Clock.Sleep(ctx, pollInterval); err != nil {
		return err
	}
	if reason := maintenanceRefusal(ctx, q, node); reason != "" {
		return fmt.Errorf("cannot enable maintenance mode for node '%s' - %s", node, reason)
	}
	return nil
}

// refusalUntracked is for a node that the active master does not list.
const refusalUntracked = "node is not tracked by HA"

// maintenanceRefusal returns why the master would ignore a request once it has taken the commands that are
// queued. It returns "" if the request would be in force then, and if that cannot be determined: without
// quorum, or with a file that cannot be read.
func maintenanceRefusal(ctx context.Context, q *cli.Query, node string) string {
	if q.RequireQuorum(ctx) != nil {
		return ""
	}
	queue, queueErr := q.PendingCommands(ctx) // before the status, to which its commands move
	m, statusErr := q.ManagerStatus(ctx)
	members, memberErr := q.Members(ctx)
	if queueErr != nil || statusErr != nil || memberErr != nil {
		return ""
	}
	requested := m.NodeRequest[node].Maintenance
	for _, c := range parseCommands(queue) {
		switch {
		case c.Kind == ha.CommandArm:
			m.Disarm = nil
		case c.Kind == ha.CommandDisarm:
			m.Disarm = &ha.Disarm{Mode: c.Mode}
		case c.Kind == ha.CommandDisableMaintenance && c.Node == node:
			requested = false
		}
	}
	// A master brings the states of the nodes up to date before it takes commands.
	state := m.NodeStatus[node]
	switch active := snapshot.Freshness(q.Clock.Now(), m.Timestamp) != snapshot.OldStatus; {
	case state == ha.NodeMaintenance, state == ha.NodeFence:
	case !members[node]:
		state = ha.NodeUnknown
	case !active:
		state = ha.NodeOnline
	}
	switch reason := m.MaintenanceRefusalIn(node, state); {
	case reason == ha.RefusalDisarmed:
		return reason
	case reason == ha.RefusalRequested, requested:
		return ""
	case state == "":
		return refusalUntracked
	default:
		return reason
	}
}

// waitForMaintenance waits until a node is in maintenance and has no more services to
// move. It fails if the request is withdrawn meanwhile.
func waitForMaintenance(ctx context.Context, e *cli.Edit, node string, p cmdline.Params) error {
	command := ha.Command{Kind: ha.CommandEnableMaintenance, Node: node}
	quiet := time.Duration(0)
	last := -1
	var request requestWatch
	return waitUntil(ctx, e.Query, p, func(s *snapshot.Snapshot, waited time.Duration) Progress {
		v := Progress{Lines: stillQueued(ctx, e.Query, s, command)}
		left := servicesOn(s, node)
		if len(left) != last {
			last, quiet = len(left), waited
		}
		state := s.Manager.NodeStatus[node]
		isRequested := s.Manager.NodeRequest[node].Maintenance || state == ha.NodeMaintenance
		if request.isGone(v.Lines != nil || !s.Quorate, isRequested, waited) {
			return Progress{Err: fmt.Errorf("the maintenance of %s has been ended by another command, or the master has not accepted it", node)}
		}
		switch {
		case v.Lines != nil:
		case state != ha.NodeMaintenance:
			lrm, _ := s.LRMState(node)
			v.Lines = append(v.Lines, fmt.Sprintf("node %s is %s, its LRM: %s", node, state, lrm))
		case len(left) == 0:
			return Progress{Lines: slices.Concat(unmovable(s, node), outsideHA(ctx, e.Query, s, node), []string{fmt.Sprintf("node %s is in maintenance", node)}), Done: true}
		default:
			v.Lines = append(v.Lines, fmt.Sprintf("node %s is in maintenance, %s left", node, countServices(len(left))))
		}
		v.Blockers = append(v.Blockers, v.Lines...)
		for _, line := range left {
			v.Blockers = append(v.Blockers, whyStays(ctx, e.Query, s, line))
		}
		if waited-quiet >= commandGrace {
			v.Lines = v.Blockers
		}
		return v
	})
}

// requestWatch notices that a request is neither in the queue nor in force.
type requestWatch struct {
	wasInForce  bool
	lastPending time.Duration
}

// isGone takes one observation. A request that has never been seen in force gets commandGrace to appear, because the
// master empties the queue before it writes its status.
func (w *requestWatch) isGone(mayBePending, inForce bool, now time.Duration) bool {
	switch {
	case mayBePending:
		w.lastPending = now
		return false
	case inForce:
		w.wasInForce = true
		return false
	}
	return w.wasInForce || now-w.lastPending >= commandGrace
}

func countServices(n int) string {
	if n == 1 {
		return "1 service is"
	}
	return fmt.Sprintf("%d services are", n)
}

// servicesOn returns the services that keep a node busy.
func servicesOn(s *snapshot.Snapshot, node string) []snapshot.Service {
	var left []snapshot.Service
	for _, line := range s.ServiceList() {
		status := &ha.ServiceStatus{State: line.Status.State, Node: line.Status.Node}
		if ha.CountActiveServices(map[ha.SID]*ha.ServiceStatus{line.SID: status}, node) > 0 {
			left = append(left, line)
		}
	}
	return left
}

// unmovable returns a line for each service that stays on a node because it is
// failed or frozen.
func unmovable(s *snapshot.Snapshot, node string) []string {
	var lines []string
	for _, line := range s.ServiceList() {
		state := line.Status.State
		if line.Node == node && (state == ha.Error || state == ha.Freeze) {
			lines = append(lines, fmt.Sprintf("%s: %s, stays there", line.SID, line.State))
		}
	}
	return lines
}

// outsideHA returns a line about the guests that still run on a node because HA does not manage them.
func outsideHA(ctx context.Context, q *cli.Query, s *snapshot.Snapshot, node string) []string {
	predictor, err := q.PredictorOf(ctx, s)
	if err != nil {
		return nil
	}
	var names []string
	for _, sid := range predictor.OutsideHA(node).Running {
		names = append(names, string(sid))
	}
	if names == nil {
		return nil
	}
	return []string{fmt.Sprintf("still running there, outside HA: %s; %s moves them too", strings.Join(names, ", "), commandOrButton(remedy.Drain(node)))}
}

// whyStays returns why a service is still on its node.
func whyStays(ctx context.Context, q *cli.Query, s *snapshot.Snapshot, line snapshot.Service) string {
	what := fmt.Sprintf("%s: %s", line.SID, line.State)
	switch line.Status.State {
	case ha.Migrate, ha.Relocate:
		return what + " to " + line.Status.Target
	case ha.Started, ha.Recovery:
		return what + ", " + whyNoNode(ctx, q, s, line)
	case ha.RequestStop, ha.RequestStartBalance, ha.Fence, ha.Stopped, ha.RequestStart, ha.Freeze, ha.Error:
	}
	return what
}

// whyNoNode returns for each other node why a service cannot move there.
func whyNoNode(ctx context.Context, q *cli.Query, s *snapshot.Snapshot, line snapshot.Service) string {
	online := onlineNodes(s.Manager)
	if len(online) == 0 {
		return "no other node is online"
	}
	placement, err := readPlacement(ctx, q.Quietly())
	if err != nil {
		return "its rules cannot be read: " + strings.TrimSpace(cli.ErrorText(err))
	}
	allowed, _ := placement.NodeAffinity(line.SID, online)
	var reasons []string
	free := false
	for _, node := range online {
		switch motion := placement.motion(line.SID, node); {
		case !slices.Contains(allowed, node):
			reasons = append(reasons, fmt.Sprintf("a strict node affinity rule does not allow %s", node))
		case len(motion.Apart) > 0:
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
