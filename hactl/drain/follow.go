package drain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// review finds out what has become of the guests of the turn, and compares the cluster with the baseline.
func (s *step) review() {
	s.completeBaseline()
	guests := s.guests()
	s.watchUpdatedNodes()
	s.readTasks()
	for _, g := range guests {
		s.follow(g)
		s.retreat(g)
		s.excuseIfAccepted(g)
	}
	s.compare()
	s.objectFailures()
}

func (s *step) objectFailures() {
	for _, g := range s.guests() {
		if g.hasFailed() {
			s.insist(g.failure)
		}
	}
	s.object(s.run.harms...)
}

// follow brings the state of a guest up to date. Whatever is still under way for it objects to the end of the phase.
func (s *step) follow(g member) {
	if s.awaitTask(g) {
		return
	}
	if change := s.changeOf(g); change != "" {
		s.release(g)
		if s.run.Kind == record.Drain && s.run.Baseline.Running[g.SID] {
			lazymap.Set(&s.run.Baseline.LeftAlone, g.SID, true)
		}
		s.say("%s is left alone: %s", g.SID, change)
		return
	}
	isInHA := g.Managed && g.State != record.Ignored
	if isInHA && s.awaitMaster(g) {
		return
	}
	now, isKnown := s.guest(g.SID)
	_, hasTraits := s.Traits[g.SID]
	switch {
	case !isKnown || !hasTraits:
		s.object(s.whyUnknown(g.SID))
	case g.State == record.Ignored:
		s.followIgnored(g, now)
	case isInHA:
		s.followService(g, now)
	default:
		if now.Node == s.node {
			g.Target = ""
		}
		s.observe(g, now, now.Running)
	}
}

// observe makes the transition that follows from whether a guest at rest runs.
func (s *step) observe(g member, now Guest, isRunning bool) {
	switch {
	case g.State.Is(record.Arrived, record.Booting):
		s.awaitReadiness(g, now)
	case g.State == record.Excused && isRunning && now.works(), g.State == record.Stopping && isRunning:
		s.become(g, record.Up)
	case g.State == record.Up && !isRunning && s.hasJustArrived(g.SID):
		s.noteEarlyEnd(g, now)
	case g.State == record.Moving && isRunning:
		s.arrive(g)
	case g.State.Is(record.Stopped, record.Down, record.Starting) && isRunning && g.damage == unharmed:
		s.become(g, record.Booting)
		if g.Managed { // the same words as after a move
			s.say("%s runs on %s again", g.SID, now.Node)
		} else {
			s.say("%s runs again on %s", g.SID, now.Node)
		}
		s.awaitReadiness(g, now)
	case g.State == record.Moving:
		s.become(g, record.Down)
	case g.State == record.Stopping:
		s.noteDown(g)
		s.say("%s is shut down", g.SID)
	case g.State == record.Starting:
		s.noteDown(g)
	}
}

// noteDown notes that a guest is down, and that it is up to the run to start it.
func (s *step) noteDown(g member) {
	if s.isStopped(g.SID) && s.Home(g.SID) == s.node && !g.State.Is(record.Moving, record.Arrived) {
		s.become(g, record.Stopped)
	} else {
		s.become(g, record.Down)
	}
}

func (s *step) arrive(g member) {
	if s.movesLive(g.SID) {
		s.become(g, record.Arrived)
	} else {
		s.become(g, record.Booting)
	}
	now, _ := s.guest(g.SID)
	s.awaitReadiness(g, now)
}

// taskStartup is how long a task may take to show itself on its node.
const taskStartup = 30 * time.Second

// awaitTask reports whether the task of a guest may still be running, and otherwise judges it. A task without a job was begun
// by an earlier driver, if at all.
func (s *step) awaitTask(g member) (isUnderWay bool) {
	task := s.turn.Task(g.SID)
	if task == nil {
		return false
	}
	result, hasJob := s.Jobs[g.SID]
	now, isKnown := s.guest(g.SID)
	isListed := s.host(task.Node).isWorkingOn(g.SID) || s.host(now.Node).isWorkingOn(g.SID)
	switch {
	case hasJob && !result.Ended, !hasJob && isListed:
		s.object(s.describeTask(*task))
		return true
	case s.Home(g.SID) == "":
	case !isKnown:
		s.object(s.whyUnknown(g.SID))
		return true
	case hasJob:
		s.judgeTask(g, *task, result, now)
	case lackOfEffect(*task, now) != "" && s.elapsed(g.since) < taskStartup:
		s.object(objectf(waiting, "an earlier task may still be running: %s", s.describeTask(*task).Text))
		return true
	}
	s.turn.Tasks = slices.DeleteFunc(s.turn.Tasks, func(other record.Task) bool { return other.SID == g.SID })
	return false
}

// judgeTask checks whether a task has had its effect. Its result can prove a failure, but not a success.
func (s *step) judgeTask(g member, task record.Task, result Result, now Guest) {
	s.run.progressed = s.Time
	if task.Action == record.Migrate {
		g.cause = cmp.Or(result.Complaint, g.cause) // that is the line of the log
	}
	g.cause = cmp.Or(g.cause, result.Complaint)
	lack := lackOfEffect(task, now)
	if lack == "" && result.Failed {
		lack = "it is on " + now.Node + ", but its task has reported an error"
	}
	hasStayed := now.Node == task.Node
	switch {
	case lack == "" && task.Action == record.Migrate:
		s.say("%s has moved from %s to %s", g.SID, task.Node, task.Target)
	case lack == "", hasStayed && g.collides():
	case task.Action == record.Shutdown:
		g.failShutdown()
	case task.Action == record.Start:
		g.failDown(harmed, "the start of %s has failed: it does not run on %s", g.SID, now.Node)
	case task.Runs && !now.Running:
		g.failDown(harmedByMove, "the migration of %s has failed: it does not run on %s", g.SID, now.Node)
	case hasStayed:
		s.noteFailedMove(g, task.Target, fmt.Sprintf("the migration of %s has failed: %s%s", g.SID, lack, g.because()))
	default:
		g.fail(harmedByMove, objectf(failed, "the migration of %s has failed: %s%s", g.SID, lack, g.because()))
	}
}

// lackOfEffect returns what shows that a task has not succeeded, or "".
func lackOfEffect(task record.Task, now Guest) string {
	switch {
	case now.Node != task.Destination():
		return "it is not on " + task.Destination()
	case now.Lock == ha.LockMigrate:
		return "it is still locked on " + now.Node
	case task.Runs && !now.Running:
		return "it does not run on " + now.Node
	case task.Action == record.Shutdown && now.Running:
		return "it still runs"
	}
	return ""
}

// changeOf returns what somebody else has done to a guest so that the turn leaves it alone, or "".
func (s *step) changeOf(g member) string {
	home := s.Home(g.SID)
	mayBeAnywhere := g.Managed && (g.Target == "" || s.isLeaving() || s.hasOrder(g) || s.Services[g.SID].State != ha.RequestStarted)
	traits, hasTraits := s.Traits[g.SID]
	hasOtherType := (s.Guests[g.SID.Name()].Type == store.GuestQemu) != (g.SID.Type() == "vm")
	switch {
	case home == "":
		return "it has been removed"
	case hasOtherType, hasTraits && traits.Mark != g.Mark:
		return platform.Text("it has been replaced by another {guest} with the same ID")
	case g.State == record.Ignored:
	case home != s.node && home != g.Target && !mayBeAnywhere:
		return "it has been moved to " + home
	case isManaged(s.Snapshot, g.SID) && !g.Managed:
		return "it has been put under HA"
	case !isManaged(s.Snapshot, g.SID) && g.Managed:
		return "it has been taken out of HA"
	}
	return ""
}

// release ends the turn of a guest. It still has to run.
func (s *step) release(g member) {
	now, _ := s.guest(g.SID)
	if g.State != record.Excused && now.Paused == "" {
		s.run.Baseline.Running[g.SID] = true
	}
	if !now.Running && !g.State.Is(record.Up, record.Excused) {
		lazymap.Set(&s.run.Baseline.LeftDown, g.SID, true)
	}
	if g.damage != unharmed && s.Home(g.SID) != "" {
		s.run.harms = append(s.run.harms, g.failure)
	}
	s.become(g, record.Released)
}

// excuseIfAccepted lets the run go on without a guest that has failed to run, if the administrator has accepted that.
func (s *step) excuseIfAccepted(g member) {
	if name := nameOf(guestDown, g.SID); g.damage == harmed && g.failure.Name == name && s.accepts(name) && g.State != record.Released {
		s.say("%s is left down, as accepted: %s", g.SID, g.failure.Text)
		g.failure, g.damage = Objection{}, unharmed
		s.excuse(g.SID)
	}
}

// excuse notes that a guest need not run any more.
func (s *step) excuse(sid ha.SID) {
	delete(s.run.Baseline.Running, sid)
	delete(s.run.Baseline.LeftAlone, sid)
	delete(s.run.Baseline.LeftDown, sid)
	if g, belongs := s.member(sid); belongs {
		s.become(g, record.Excused)
	}
}
