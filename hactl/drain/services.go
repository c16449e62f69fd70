package drain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

const (
	// retryPause is how long the effect of a command is awaited after the master has taken it. A Perl master and a Perl LRM
	// each take up to ten seconds.
	retryPause = 15 * time.Second
	// maxRefusals is how often the master is asked to move a service. It may refuse until a node has reported its storages,
	// or for good because of a rule.
	maxRefusals = 3
	// collisionTime is for how long after another task a failed move is put down to that task. The Perl stack needs up to 20
	// seconds to pass the failure on, and the driver sees the task only at its surveys.
	collisionTime = 20*time.Second + longestPause
)

// awaitMaster reports whether HA is working on a guest, or has yet to follow a command for it.
func (s *step) awaitMaster(g member) (isUnderWay bool) {
	service, host := s.Service(g.SID), s.host(s.Home(g.SID))
	isHeld := host.isHeldByOtherTask(g.SID)
	if isHeld {
		g.lastBusy = s.Time
	}
	s.followMove(g)
	status := service.Status
	for _, node := range status.FailedNodes { // a start can fail without a task
		s.noteFailedStart(g, node)
	}
	if status.State.Moves() && g.State.Is(record.Up, record.Arrived, record.Booting) {
		s.become(g, record.Moving)
	}
	switch {
	case status.State.Moves() && g.hasFailed(): // a Perl master repeats the move for ever
	case isHeld && (status.State.Moves() || status.State == ha.RequestStop):
		s.object(host.activityOf(service.Node, g.SID)...)
		s.wait("%s is in state '%s' on %s", g.SID, service.State, service.Node)
	case status.State.Moves() && (g.Commanded || s.Manager.Steers()):
		s.object(s.awaited(s.describeMove(g.SID, service.Node, status.Target)))
	case status.State.Moves():
		s.object(objectf(busy, "%s", s.describeMove(g.SID, service.Node, status.Target)))
	case status.State == ha.RequestStop && g.State == record.Stopping:
		s.object(s.awaited(fmt.Sprintf("%s is shutting down", g.SID)))
	default:
		return s.awaitCommand(g)
	}
	s.awaitCommand(g)
	return true
}

// followMove notes a move that has ended with its guest still on the source. It goes by the status from before the nodes were
// asked, so that their answers have the task that has failed.
func (s *step) followMove(g member) {
	status, last := s.Before.Service(g.SID).Status, g.move
	isSameMove := status.State.Moves() && status.UID == last.UID
	hasStayed := s.Home(g.SID) == status.Node && (last.UID == "" || status.Node == last.Node)
	target := ""
	switch {
	case isSameMove || !hasStayed:
	case last.UID != "":
		target = last.Target
	case countFailedMoves(status) > g.failedMoves:
		target = slices.MaxFunc(slices.Sorted(maps.Keys(status.FailedMoves)), func(a, b string) int {
			return cmp.Compare(status.FailedMoves[a].Time, status.FailedMoves[b].Time)
		})
	case g.cause != "" && !status.State.Moves() && status.Cmd == nil && status.Node != g.command.Node:
		target = g.command.Node
	}
	g.move, g.failedMoves = ha.ServiceStatus{}, countFailedMoves(status)
	if status.State.Moves() {
		g.move = status
	}
	if slices.Contains([]string{status.Target, status.Node, target}, g.command.Node) && g.command.Node != "" {
		g.command = ha.Command{}
	}
	if target != "" && status.State != ha.Fence {
		s.judgeFailedMove(g, target)
	}
}

func (s *step) judgeFailedMove(g member, target string) {
	if g.hasFailed() || s.wasHeld(g) {
		return
	}
	if task := s.lastTask(g.SID, s.Home(g.SID), StopTask, MigrateTask); task.Kind == StopTask && task.Error != "" && g.cause != "" {
		g.failShutdown()
		return
	}
	cause := cmp.Or(g.cause, "see the journal of pve-ha-lrm on "+s.Home(g.SID))
	text := fmt.Sprintf("a migration of %s has failed: it is not on %s (%s)", g.SID, target, cause)
	if target == s.node {
		text = fmt.Sprintf("the migration of %s back to %s has failed (%s)", g.SID, target, cause)
	}
	s.noteFailedMove(g, target, text)
}

// noteFailedStart notes that a service which is moved with a restart has not started on a node. HA then tries another, and
// the run must not send it there again and again.
func (s *step) noteFailedStart(g member, node string) {
	isAtTarget := g.State == record.Starting || g.State == record.Moving && node != cmp.Or(g.Target, s.node)
	if !g.Managed || !isAtTarget || s.movesLive(g.SID) || s.isStopped(g.SID) || slices.Contains(g.avoid, node) {
		return
	}
	g.avoid = append(slices.Clip(g.avoid), node)
	failure := objectf(failed, "%s has not started on %s%s", g.SID, node, g.because()).named(s.refusalName(g, node))
	if s.isSuspect(node) && !s.accepts(failure.Name) {
		g.fail(harmedByMove, failure)
	}
}

// wasHeld reports whether an order of the master has only failed because of somebody else's task.
func (s *step) wasHeld(g member) bool {
	return s.elapsed(g.lastBusy) < collisionTime && g.cause == "" || g.collides()
}

func countFailedMoves(status ha.ServiceStatus) (count int) {
	for _, failure := range status.FailedMoves {
		count += failure.Count
	}
	return count
}

// awaitCommand reports whether the master may still follow a command for a guest, which can be that of an earlier driver.
func (s *step) awaitCommand(g member) bool {
	status := s.Service(g.SID).Status
	isQueued := slices.ContainsFunc(s.Queued, func(c ha.Command) bool { return c.SID == g.SID })
	isShutdown := g.command.Kind == ha.CommandShutdown
	switch {
	case isQueued, status.Cmd != nil, isShutdown && status.State == ha.RequestStop:
		g.since = s.Time
	case g.command.Kind == "":
		return false
	case isShutdown && status.State == ha.Stopped:
		g.command = ha.Command{}
		return false
	case hasChanged(s.Before, s.Snapshot, g.SID), status.State.Moves():
	case isShutdown && (g.cause != "" || s.elapsed(g.since) >= retryPause):
		g.command = ha.Command{}
		if !s.wasHeld(g) {
			g.failShutdown()
		}
		return false
	case s.elapsed(g.since) >= retryPause:
		if s.isLeaving() {
			g.avoid = append(slices.Clip(g.avoid), g.command.Node)
		}
		g.command = ha.Command{}
		g.refusals++
		return false
	}
	if !status.State.Moves() && status.State != ha.RequestStop {
		s.wait("%s is still on %s", g.SID, s.Home(g.SID))
		s.patient = s.patient || !s.urgent && !isQueued
	}
	return true
}

// followService follows a guest in HA that is at rest.
func (s *step) followService(g member, now Guest) {
	service := s.Service(g.SID)
	request := s.Services[g.SID].State
	isOwnRequest := request == ha.RequestStopped || request == ha.RequestDisabled && g.clearsError
	isOwnStop := isOwnRequest && g.State.Is(record.Stopping, record.Stopped, record.Down, record.Starting)
	// HA may relocate a service that has failed on its target. Its next target is known only when it runs there. With the old
	// one, the return would take that relocation for the work of somebody else, and leave the service alone.
	isOnAnotherNode := service.Node != s.node && service.Node != g.Target
	if s.isLeaving() && isOnAnotherNode && !runs(service) {
		g.Target = ""
	}
	from := cmp.Or(g.Target, s.node)
	switch {
	case g.State == record.Excused && !runs(service):
		return
	case service.Status.State == ha.Error && g.State == record.Starting:
		s.noteDown(g)
		g.failDown(harmed, "the start of %s has failed: it is in state 'error' on %s", g.SID, service.Node)
		return
	case service.Status.State == ha.Error && g.State.Is(record.Stopped, record.Down):
		if !g.hasFailed() { // a resumed run tries its start again
			g.clearsError = true
			s.request(g, ha.RequestDisabled)
		}
		return
	case service.Status.State == ha.Error:
		damage := harmed
		if service.Node == s.node && !s.isStopped(g.SID) && !s.accepts(nameOf(guestDown, g.SID)) {
			damage = harmedByMove
		}
		g.fail(damage, describeError(service, g.because()))
		return
	case !isWanted(service) && !isOwnStop:
		s.excuse(g.SID)
		s.say("%s has been stopped by somebody else, and is not started again", g.SID)
		return
	case isOwnStop && service.Status.State != ha.Stopped, !isOwnStop && !runs(service):
		s.wait("%s is in state '%s' on %s", g.SID, service.State, service.Node)
		s.patient = s.patient || !s.urgent && g.State == record.Starting
		return
	case service.Node == from && g.State == record.Moving:
		s.become(g, record.Up)
	case service.Node != from:
		s.noteNewHome(g, from)
	}
	s.observe(g, now, !isOwnStop)
}

func (s *step) noteNewHome(g member, from string) {
	home := s.Home(g.SID)
	g.Target = home
	if home == s.node {
		g.Target = ""
	}
	if isSetback := s.isLeaving() && home == s.node || !s.isLeaving() && from == s.node; isSetback {
		g.refusals++
	}
	if g.State.Is(record.Up, record.Arrived, record.Booting) { // the whole move has fallen between two surveys
		s.become(g, record.Moving)
	}
	switch {
	case g.damage != unharmed:
	case home == s.node && g.State == record.Moving:
		s.say("%s runs on %s again", g.SID, home)
	default:
		s.say("%s has moved from %s to %s", g.SID, from, home)
	}
}

func describeError(service snapshot.Service, cause string) Objection {
	return objectf(failed, "%s is in state 'error' on %s%s: see 'ha-manager explain %[1]s'", service.SID, service.Node, cause).
		named(nameOf(guestDown, service.SID))
}

// followIgnored shuts down a guest as soon as HA has let go of it, and has HA manage it again directly afterwards.
func (s *step) followIgnored(g member, now Guest) {
	config, isConfigured := s.Services[g.SID]
	switch {
	case config.State == ha.RequestStopped && !now.Running:
		s.noteDown(g)
		s.say("%s is shut down", g.SID)
		s.follow(g)
	case !isConfigured || config.State != ha.RequestIgnored:
		s.become(g, record.Up)
		s.follow(g)
	case !now.Running:
		s.request(g, ha.RequestStopped)
	case g.wantsIgnore && s.Service(g.SID).Status.State != "" && !s.urgent:
		s.wait("%s is being taken over from HA for its shutdown", g.SID)
		s.patient = true
	case g.wantsIgnore && !s.heldUp && len(s.host(now.Node).activityOf(now.Node, g.SID)) == 0:
		g.wantsIgnore = false
		s.beginShutdown(g)
	default:
		g.wantsIgnore = false
		s.request(g, g.startedState())
	}
}

// steer tells the master which services it must not move by itself.
func (s *step) steer() {
	r := s.run.Record
	if r.State != record.Running || r.Turn.Boot == "" && !r.Turn.Maintenance {
		r.Steering = nil
		return
	}
	if r.Steering == nil || s.Traits != nil {
		r.Steering = &ha.Steering{Node: s.node, Services: map[ha.SID]ha.SteeredService{}}
		for _, g := range s.guests() {
			service := ha.SteeredService{Stays: s.isStopped(g.SID)}
			if s.isRestarted(g.SID) {
				service.Restart = s.shutdownTimeout(g.SID)
			}
			if g.Managed {
				r.Steering.Services[g.SID] = service
			}
		}
	}
	r.Steering.Spare = r.Turn.Maintenance && s.isLeaving() && r.UpdatedNode(s.node) == nil
}

// movesByItself reports whether the master would move a service as soon as the maintenance begins or ends. One that does not
// obey the steering does so for those that it would not move by a command, or has moved itself.
func (s *step) movesByItself(g member) bool {
	switch {
	case !g.Managed, s.Manager.Steers():
		return false
	case hasRule(s.Snapshot, g.SID):
		return true
	case s.isLeaving():
		return g.refusals > 0
	}
	return !g.Commanded || s.Service(g.SID).Status.MaintenanceNode == s.node
}

// changeMaintenance asks the master to begin or end the maintenance, and reports whether that has had its effect. An end is
// sent at least once, because the master may be about to take the opposite command.
func (s *step) changeMaintenance(kind ha.CommandKind) (isDone bool) {
	memory, command := &s.run.turn, ha.Command{Kind: kind, Node: s.node}
	begins := kind == ha.CommandEnableMaintenance
	isRequested, state := s.Manager.NodeRequest[s.node].Maintenance, s.Manager.NodeStatus[s.node]
	isNew := memory.maintenance != command
	if isNew {
		memory.maintenance, memory.maintenanceSent, memory.maintenanceTaken = command, time.Time{}, time.Time{}
	}
	isTaken := isRequested == begins && (begins || !isNew)
	hasEffect := begins && state == ha.NodeMaintenance || !begins && state == ha.NodeOnline && s.LRM(s.node).Mode != ha.ModeMaintenance
	switch {
	case slices.Contains(s.Queued, command):
		memory.maintenanceSent = s.Time
	case isTaken && hasEffect:
		memory.maintenanceTaken = cmp.Or(memory.maintenanceTaken, s.Time)
		return true
	case !isTaken && s.elapsed(memory.maintenanceSent) >= retryPause: // a new master may not have known the node yet
		memory.maintenanceSent = s.Time
		s.act(QueueCommand{command})
	}
	if begins {
		s.wait("%s is not in maintenance yet", s.node)
	} else {
		s.wait("%s is still in maintenance", s.node)
	}
	return false
}

// masterGrace is how long a master has to move a service by itself after the maintenance has begun or ended.
const masterGrace = 5 * time.Second

// isLeftToMaster reports whether a running service gets no command yet, because the master is expected to move it.
func (s *step) isLeftToMaster(g member) bool {
	taken := s.run.turn.maintenanceTaken
	return s.movesByItself(g) && (taken.IsZero() || g.State == record.Up && s.elapsed(taken) < masterGrace)
}

// awaitServices waits for the services that run on the node, or are about to. One that the master has yet to take up counts
// too, because it will get a command, and a node that leaves with an open command is fenced.
func (s *step) awaitServices() {
	for _, service := range s.ServiceList() {
		state := service.Status.State
		isIgnored := state == "" && (service.Config == nil || service.Config.State == ha.RequestIgnored)
		isAtRest := isIgnored || state == ha.Error || state == ha.Stopped && !isWanted(service)
		if service.Node == s.node && !isAtRest || service.Status.Target == s.node {
			s.wait("%s is in state '%s' on %s", service.SID, service.State, service.Node)
		}
	}
}
