package drain

import (
	"fmt"
	"maps"
	"slices"

	"pveha/hactl/drain/record"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// The master executes the orders for a guest in HA, and tasks of Proxmox VE those for any other.

// move gives a guest the next order of its move. For a VM of --restart, that can be its shutdown.
func (s *step) move(g member, way whatif.Departure) {
	now, _ := s.guest(g.SID)
	if g.State == record.Up && s.needsShutdownFirst(g) {
		s.shutDown(g)
		return
	}
	if g.State == record.Up {
		s.become(g, record.Moving)
	}
	if g.Managed {
		s.commandMove(g, way.Target)
		return
	}
	task := record.Task{
		Action: record.Migrate, SID: g.SID, Node: now.Node, Target: way.Target, Runs: now.Running,
		LocalDisks: way.LocalDisks || s.run.Options.CopyDisks,
	}
	switch {
	case !now.Running:
	case way.Way == whatif.Live:
		task.Conntrack = s.host(now.Node).Conntrack && s.host(way.Target).Conntrack
	case s.Traits[g.SID].Startup.Down != nil:
		task.Timeout = s.shutdownTimeout(g.SID)
	}
	if way.Target != s.node {
		g.Target = way.Target
	}
	g.lastMove = task
	s.begin(g, task)
}

// needsShutdownFirst reports whether a guest of --restart has to be off before its move is ordered.
func (s *step) needsShutdownFirst(g member) bool {
	switch {
	case !s.isRestarted(g.SID):
		return false
	case g.Managed:
		return !stopsCleanly(s.Snapshot, g.SID)
	}
	return g.SID.Type() == "vm" // the migration of a container includes it
}

func (s *step) commandMove(g member, target string) {
	kind := ha.CommandRelocate
	if g.SID.Type() == "vm" {
		kind = ha.CommandMigrate
	}
	g.Commanded = g.Commanded || s.isLeaving()
	s.command(g, ha.Command{Kind: kind, SID: g.SID, Node: target})
}

// shutDown shuts a guest down, and never uses force. A daemon of the Perl stack or of an older release would, so there HA has
// to ignore the guest for that time.
func (s *step) shutDown(g member) {
	if g.Managed {
		g.DefaultState = s.Resources.ByID[g.SID].State == ""
	}
	switch {
	case !g.Managed:
		s.become(g, record.Stopping)
		s.beginShutdown(g)
	case stopsCleanly(s.Snapshot, g.SID):
		s.become(g, record.Stopping)
		s.command(g, ha.Command{Kind: ha.CommandShutdown, SID: g.SID, Timeout: fmt.Sprint(int64(s.shutdownTimeout(g.SID)))})
	default:
		s.become(g, record.Ignored)
		g.wantsIgnore = true
		s.request(g, ha.RequestIgnored)
	}
}

func (s *step) beginShutdown(g member) {
	s.begin(g, record.Task{Action: record.Shutdown, SID: g.SID, Node: s.Home(g.SID), Timeout: s.shutdownTimeout(g.SID)})
}

// start starts a guest that the run has taken down, where it is. A failed migration can leave its process on another node,
// so both nodes of its move have to answer.
func (s *step) start(g member) {
	if g.Managed {
		s.become(g, record.Starting)
		s.request(g, g.startedState())
		return
	}
	home := s.Home(g.SID)
	if s.await(s.host(s.node).Err) || g.Target != "" && s.await(s.host(g.Target).Err) {
		return
	}
	for _, node := range slices.Sorted(maps.Keys(s.Hosts)) {
		if node != home && slices.Contains(s.Hosts[node].Processes, g.SID) {
			g.failDown(harmed, "%s is not started on %s, because it still has a process on %s", g.SID, home, node)
			s.wait("%s is not started", g.SID)
			return
		}
	}
	s.become(g, record.Starting)
	s.begin(g, record.Task{Action: record.Start, SID: g.SID, Node: home, Runs: true})
}

func (s *step) begin(g member, task record.Task) {
	g.since, g.cause = s.Time, ""
	s.turn.Tasks = append(s.turn.Tasks, task)
	s.act(BeginTask{task})
	s.object(s.describeTask(task))
}

func (s *step) command(g member, command ha.Command) {
	g.since, g.cause, g.command = s.Time, "", command
	s.act(QueueCommand{command})
	s.object(objectf(working, "%s is still on %s", g.SID, s.Home(g.SID)))
}

func (s *step) request(g member, state ha.RequestState) {
	s.act(RequestState{g.SID, state})
	s.object(objectf(working, "the state of %s in HA is being changed", g.SID))
}

func (s *step) describeTask(task record.Task) Objection {
	switch task.Action {
	case record.Migrate:
		return s.awaited(s.describeMove(task.SID, task.Node, task.Target))
	case record.Shutdown:
		return objectf(working, "%s is shutting down", task.SID)
	case record.Start:
	}
	return objectf(working, "%s is starting", task.SID)
}

// awaited returns the objection for an order that may never end once a node is lost or HA is disarmed.
func (s *step) awaited(text string) Objection {
	if s.urgent {
		return objectf(waiting, "%s", text)
	}
	return objectf(working, "%s", text)
}
