package drain

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/store"
)

// HA starts a crashed guest again so quickly that no state shows the crash. The task lists do, under either HA stack: the
// guest has two starts without a stop between them. The order of the tasks on one node does not depend on the clocks of others.

// newTasks returns the tasks that start, stop or move a guest, and that have not been judged yet. It reports false if the list
// of the node is read for the first time, or has lost the position.
func (r Run) newTasks(node string, host Host) (tasks []NodeTask, isFollowed bool) {
	var cursor record.TaskCursor
	if r.Baseline != nil {
		cursor, isFollowed = r.Baseline.Tasks[node]
	}
	last := slices.IndexFunc(host.Tasks, func(t NodeTask) bool { return t.ID != "" && t.ID == cursor.Last })
	isFollowed = isFollowed && (last >= 0 || cursor.Last == "")
	for i, task := range host.Tasks {
		isNew := isFollowed && (i > last || slices.Contains(cursor.Open, task.ID)) || !isFollowed && task.Running
		if isNew && task.Kind != OtherTask {
			tasks = append(tasks, task)
		}
	}
	return tasks, isFollowed
}

// suspectMigrations returns the new migrations from a node whose logs are needed, because their guest has had a failed one.
func (r Run) suspectMigrations(node string, host Host) []NodeTask {
	tasks, _ := r.newTasks(node, host)
	return slices.DeleteFunc(tasks, func(task NodeTask) bool {
		hasFailed := func(t NodeTask) bool { return t.Kind == MigrateTask && t.VMID == task.VMID && t.Error != "" }
		return task.Kind != MigrateTask || task.Running || !slices.ContainsFunc(host.Tasks, hasFailed)
	})
}

// readTasks judges the new tasks of the guests of the turn, and of all guests on the nodes that are watched.
func (s *step) readTasks() {
	restarts := map[ha.SID]string{}
	for _, node := range slices.Sorted(maps.Keys(s.Hosts)) {
		if s.Hosts[node].Err == nil {
			lazymap.Set(&s.run.Baseline.Tasks, node, s.readTasksOf(node, restarts))
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(restarts)) { // a task on another node may have the cause
		s.noteRestart(restarts[sid], sid)
	}
}

// readTasksOf returns the new position in the list of a node, and adds the guests that have restarted there.
func (s *step) readTasksOf(node string, restarts map[ha.SID]string) record.TaskCursor {
	host := s.Hosts[node]
	tasks, isFollowed := s.run.newTasks(node, host)
	cursor := record.TaskCursor{Started: record.GuestSet{}}
	if isFollowed {
		maps.Copy(cursor.Started, s.run.Baseline.Tasks[node].Started)
	}
	for _, task := range host.Tasks {
		cursor.Last = cmp.Or(task.ID, cursor.Last)
	}
	hasNews, isOpen := record.GuestSet{}, record.GuestSet{}
	for _, task := range tasks {
		sid := s.sidOf(task.VMID)
		hasNews[sid] = true
		if isOpen[sid] || task.Running || s.hasRunningJob(sid) || s.Before.Home(sid) != s.Home(sid) {
			isOpen[sid], cursor.Open = true, append(cursor.Open, task.ID)
			continue
		}
		switch hasSucceeded := task.Error == ""; {
		case task.Kind == StartTask && hasSucceeded:
			if cursor.Started[sid] {
				restarts[sid] = node
			}
			cursor.Started[sid] = true
		case task.Kind == StopTask, task.Kind == RebootTask, task.Kind == MigrateTask && hasSucceeded:
			cursor.Started[sid] = false
		}
		if g, belongs := s.member(sid); belongs {
			s.judgeListedTask(g, node, task)
		} else {
			s.judgeOtherTask(sid, node, task)
		}
	}
	// Not every start and stop has a task. A guest's state counts only while no task can have changed it.
	for _, sid := range slices.Concat(runningOn(host), host.Processes) {
		isAtRest := s.Home(sid) == node && !s.isInMotion(sid)
		isArriving := !isFollowed && s.Before.Service(sid).Status.Target == node // its start was before the watch
		if !hasNews[sid] && (isAtRest || isArriving) {
			cursor.Started[sid] = true
		}
	}
	maps.DeleteFunc(cursor.Started, func(sid ha.SID, isStarted bool) bool {
		hasLeft := s.Home(sid) != node && !s.isInMotion(sid) && !hasNews[sid]
		isOfInterest := s.turn.Guest(sid) != nil || node == s.node || s.isWatched(node)
		return !isStarted || !isOfInterest || hasLeft
	})
	return cursor
}

// isInMotion reports whether a guest may have been moving while the nodes were asked.
func (s *step) isInMotion(sid ha.SID) bool {
	isServiceMoving := s.Before.Service(sid).Status.State.Moves() || s.Service(sid).Status.State.Moves()
	return isServiceMoving || s.Before.Home(sid) != s.Home(sid) || s.turn.Task(sid) != nil
}

func (s *step) sidOf(vmid string) ha.SID {
	if s.Guests[vmid].Type == store.GuestQemu {
		return ha.SID("vm:" + vmid)
	}
	return ha.SID("ct:" + vmid)
}

// judgeListedTask takes in a task of a guest of the turn that has ended.
func (s *step) judgeListedTask(g member, node string, task NodeTask) {
	sid, home := g.SID, s.Home(g.SID)
	log, hasLog := s.Logs[task.ID]
	status := task.Error + ", see the task " + task.ID // only its log has the cause
	switch {
	case task.Error == "":
		// A VM that has died in one attempt is moved offline by the next, which then succeeds.
		mayHaveDied := (g.cause != "" || g.moveErrors != nil) && g.Managed && g.State != record.Excused && s.movesLive(sid)
		if mayHaveDied && hasLog && !log.Live {
			g.fail(harmedByMove, objectf(failed, "%s has gone down in a failed migration%s, and was started again on %s", sid, g.because(), home))
		}
	case task.Kind != MigrateTask: // the log of a migration says more than the start on its target
		g.cause = cmp.Or(g.cause, status)
		if task.Kind == StartTask {
			s.noteFailedStart(g, node)
		}
	default:
		g.cause = cmp.Or(log.Cause, status)
		if home != node && s.lastTask(sid, node, MigrateTask).ID == task.ID && !s.Jobs[sid].Failed {
			g.fail(harmedByMove, objectf(failed, "the migration of %s has failed after it had left %s, so it may have crashed or be paused on %s%s",
				sid, node, home, g.because()))
		}
	}
}

// judgeOtherTask notes the harm if a node that is watched has failed to start a guest outside the turn, as for a failback.
func (s *step) judgeOtherTask(sid ha.SID, node string, task NodeTask) {
	isMistake := isCollision(task.Error) || strings.Contains(task.Error, "already running")
	if task.Kind == StartTask && task.Error != "" && !isMistake && s.isWatched(node) {
		refusal := objectf(failed, "%s, which this run has updated, has not started %s (%s, see the task %s)", node, sid, task.Error, task.ID)
		s.run.harms = append(s.run.harms, refusal.named(nameOf(nodeRefuses, node)))
	}
}

// noteRestart notes the harm if a VM has restarted that was to be migrated live, or any guest on a node that is watched.
func (s *step) noteRestart(node string, sid ha.SID) {
	g, belongs := s.member(sid)
	cause := "task " + s.lastTask(sid, node, StartTask).ID
	if belongs {
		cause = cmp.Or(g.cause, cause)
	}
	restart := objectf(failed, "%s has gone down, and was started again on %s (%s)", sid, node, cause)
	isInMove := belongs && (g.State.Is(record.Moving, record.Arrived) || s.hasJustArrived(sid) || node != cmp.Or(g.Target, s.node))
	shouldRun := !belongs || g.State.Is(record.Up, record.Arrived, record.Booting) || g.State == record.Moving && s.movesLive(sid)
	switch {
	case !shouldRun: // the run itself has taken it down
	case isInMove && s.movesLive(sid):
		g.fail(harmedByMove, restart)
	case s.isSuspect(node):
		restart.unfit = node
		s.run.harms = append(s.run.harms, restart.named(nameOf(guestDown, sid)))
	}
}
