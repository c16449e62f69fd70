package drain

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// check is the first phase. It waits until nothing blocks the plan, and notes what works on the node.
func (s *step) check() {
	s.review()
	host := s.host(s.node)
	if s.await(host.whyAway(s.node)) {
		return
	}
	if s.checkDpkg(); s.hasLastingRegression {
		return
	}
	if s.run.Options.Upgrade && !s.checkUpdates() {
		return
	}
	predictor, err := s.Predictor()
	if s.await(err) {
		return
	}
	plan, err := planTurn(Gate{Snapshot: s.Snapshot, Predictor: predictor}, s.Ceph, s.node, host, s.run.Options)
	if s.await(err) {
		return
	}
	s.object(plan.objections...)
	s.object(host.activity(s.node)...)
	if s.hasTriedVMs() { // otherwise the VMs of this node try the first one, and the settling time follows
		s.awaitSettling()
	}
	s.await(s.Storages.Err)
	if s.isBlocked() {
		return
	}
	if isResumed := s.turn.Boot != ""; !isResumed {
		s.raiseBaseline()
		active := maps.Clone(s.Storages.Value)
		maps.DeleteFunc(active, func(_ string, isActive bool) bool { return !isActive })
		s.turn.Boot, s.turn.Storages, s.turn.Ceph = host.Boot.ID, slices.Sorted(maps.Keys(active)), plan.Ceph
	}
	s.enter(record.Draining)
	s.say("%s is being drained", s.node)
}

// drain moves the guests away, as long as nothing is worse than before. The guests in HA go first, so that the others are placed
// around them. The shutdowns come last, so that a failed migration costs no downtime.
func (s *step) drain() {
	isComplete := !s.await(s.host(s.node).Err) && s.noteGuests()
	s.review()
	s.finishMoves()
	s.objectFailures()
	isEmpty := isComplete && !s.heldUp && s.sendGuestsAway()
	s.objectFailures()
	switch {
	case s.isBlocked():
	case isEmpty:
		s.awaitMaintenance()
	default:
		s.wait("%s", platform.Sprintf("further {guests} have to leave %s", s.node))
	}
	if !s.isBlocked() {
		s.enter(record.Verifying)
		s.forgetObstacles()
	}
}

// sendGuestsAway gives the orders of the first stage that is not complete, and reports whether all are.
func (s *step) sendGuestsAway() bool {
	switch {
	case !s.beginMaintenance():
	case s.tryUpdatedNode():
	case !s.moveAll(func(g member) bool { return g.Managed }):
	case !s.moveAll(func(g member) bool { return !g.Managed }):
	case s.awaitSettling():
	default:
		return s.shutDownAll()
	}
	return false
}

// noteGuests adds the guests that run on the node to the turn, with the signs by which each is known to work. It reports whether
// the turn has all that the master could move.
func (s *step) noteGuests() (isComplete bool) {
	s.completeBaseline()
	host, isComplete := s.host(s.node), true
	for _, sid := range slices.Sorted(maps.Keys(host.Guests)) {
		service, managed := s.Service(sid), isManaged(s.Snapshot, sid)
		hasToLeave := managed && isWanted(service) && service.Status.State != ha.Error || !managed && host.Guests[sid].Running
		if !hasToLeave || s.turn.Guest(sid) != nil || s.Home(sid) != s.node {
			continue
		}
		traits, hasTraits := s.Traits[sid]
		switch {
		case !hasTraits:
			isComplete = !s.object(s.whyUnknown(sid))
			continue
		case !managed && s.object(host.activityOf(s.node, sid)...): // it may run only for its backup
			continue
		}
		s.turn.Guests = append(s.turn.Guests, record.Guest{
			SID: sid, Mark: traits.Mark, Managed: managed, State: record.Up,
			Agent: s.Agents[sid], Healthy: managed && s.LRM(s.node).Health[sid].Verdict == ha.VerdictWell,
		})
		if host.Guests[sid].works() {
			s.run.Baseline.Running[sid] = true
		}
	}
	return isComplete
}

// finishMoves goes on with the guests that are down for their move. One that cannot move is started where it is.
func (s *step) finishMoves() {
	for _, g := range s.guests() {
		if g.State != record.Down || g.damage != unharmed || !s.isFree(g) {
			continue
		}
		isHere, needsMaintenance := s.Home(g.SID) == s.node, s.isLeftToMaster(g)
		if isHere && needsMaintenance && !s.heldUp {
			continue
		}
		if isHere && !needsMaintenance && !g.hasFailed() {
			ways, _ := s.departures(nil)
			if way := ways[g.SID]; s.isOpen(g, way) {
				s.move(g, way)
				continue
			}
		}
		s.start(g)
	}
}

// beginMaintenance requests the maintenance when its time has come, and reports whether guests may be moved. A master that obeys
// the steering gets the request first. Any other orders all moves at once, and no harm stops them, so it gets the request when
// only those services are left that it does not move by a command.
func (s *step) beginMaintenance() bool {
	if len(s.Services) == 0 { // a request would only wake a master, which opens its watchdog
		return true
	}
	isRequested := s.Manager.NodeRequest[s.node].Maintenance
	isInTheWay := func(g member) bool {
		isShutDown := g.State.Is(record.Stopped, record.Excused) || g.State == record.Down && s.movesByItself(g)
		isLeft := s.movesByItself(g) && !s.isStopped(g.SID) && !s.isRestarted(g.SID)
		isHere := s.Home(g.SID) == s.node || g.State != record.Up
		return g.Managed && isHere && !isShutDown && !isLeft
	}
	if !isRequested && !s.Manager.Steers() && slices.ContainsFunc(s.guests(), isInTheWay) {
		return true
	}
	// A reboot leaves a maintenance in place that the administrator has begun.
	s.turn.Maintenance = s.turn.Maintenance || !isRequested || s.run.Kind == record.Drain
	return s.changeMaintenance(ha.CommandEnableMaintenance)
}

// awaitMaintenance waits until the node is in maintenance, and has no service left.
func (s *step) awaitMaintenance() {
	isInMaintenance := s.Manager.NodeStatus[s.node] == ha.NodeMaintenance && s.Manager.NodeRequest[s.node].Maintenance
	if len(s.Services) > 0 && !isInMaintenance {
		s.wait("%s is not in maintenance", s.node)
	}
	s.awaitServices()
}

// mayLeave reports whether a guest runs on the node, and is to be moved by an order of the run.
func (s *step) mayLeave(g member) bool {
	return g.State == record.Up && s.Home(g.SID) == s.node && !s.isStopped(g.SID) && !s.isLeftToMaster(g)
}

// moveAll begins the moves of some guests. It reports whether all of them have arrived.
func (s *step) moveAll(selects func(member) bool) (isDone bool) {
	guests := slices.DeleteFunc(s.guests(), func(g member) bool { return !selects(g) || s.isStopped(g.SID) })
	var ways map[ha.SID]whatif.Departure
	isDone = true
	for _, g := range guests {
		// A Perl master repeats a failed move for ever, unless it gets another target.
		repeatsFailure := g.command.Kind == "" && slices.Contains(g.avoid, g.move.Target)
		awaitsMaintenance := s.Home(g.SID) == s.node && s.isLeftToMaster(g) && s.run.turn.maintenanceTaken.IsZero()
		hasArrived := s.Home(g.SID) != s.node && g.State == record.Up || g.State.Is(record.Excused, record.Stopped)
		isDone = isDone && (hasArrived || awaitsMaintenance)
		isNext := s.mayLeave(g) && s.freeWorkers() > 0 && s.isFree(g)
		if !isNext && !repeatsFailure {
			continue
		}
		if ways == nil {
			ways, _ = s.departures(nil)
		}
		switch way := ways[g.SID]; {
		case !s.isOpen(g, way):
			return false
		case !repeatsFailure:
			s.move(g, way)
		case !slices.Contains(g.avoid, way.Target):
			s.commandMove(g, way.Target)
		}
	}
	return isDone
}

// isOpen reports whether a guest has a way to leave. If its moves have failed on all targets, it halts the run.
func (s *step) isOpen(g member, way whatif.Departure) bool {
	switch {
	case g.refusals >= maxRefusals, way.Blocked != "" && g.refusals > 0 && g.moveErrors == nil:
		g.fail(unharmed, objectf(failed, "the master does not move %s: see 'ha-manager explain %[1]s'", g.SID))
	case way.Blocked == "":
		g.blockedSince = time.Time{}
		return way.Target != ""
	case g.moveErrors != nil:
		s.giveUpMoving(g)
	default:
		s.awaitWay(g, blocked([]whatif.Departure{way})[0], recoveryTime)
	}
	return false
}

// awaitWay waits for a guest whose way is blocked. If it stays so, the guest has failed.
func (s *step) awaitWay(g member, blocker Objection, patience time.Duration) {
	g.blockedSince = cmp.Or(g.blockedSince, s.Time)
	if s.elapsed(g.blockedSince) < patience {
		s.insist(blocker)
		return
	}
	blocker.weight = failed
	g.fail(unharmed, blocker)
}

// departures places the guests that are still on the node around those that are being moved. Some of them are to try a
// certain target.
func (s *step) departures(targets map[ha.SID]string) (map[ha.SID]whatif.Departure, []whatif.Problem) {
	predictor, err := s.Predictor()
	if s.await(err) {
		return nil, nil
	}
	r := request(s.node, nil, s.run.Options)
	r.Moving, r.Avoid = map[ha.SID]string{}, map[ha.SID][]string{}
	for _, g := range s.guests() {
		if s.Home(g.SID) != s.node || g.State.Is(record.Excused, record.Stopped) {
			continue
		}
		r.Running, r.Avoid[g.SID] = append(r.Running, g.SID), g.avoid
		if target := cmp.Or(targets[g.SID], g.tries); target != "" && g.avoid == nil {
			r.Avoid[g.SID] = slices.DeleteFunc(onlineNodes(s.Snapshot), func(node string) bool { return node == target })
		}
		switch task := s.turn.Task(g.SID); {
		case task != nil && task.Target != "":
			r.Moving[g.SID] = task.Target
		case g.command.Node != "":
			r.Moving[g.SID] = g.command.Node
		}
		if g.Managed && g.State == record.Down {
			r.Down = append(r.Down, g.SID)
		}
	}
	drain, err := predictor.Drain(r)
	if s.await(err) {
		return nil, nil
	}
	return bySID(drain), drain.Problems
}

func bySID(drain *whatif.Drain) map[ha.SID]whatif.Departure {
	all := map[ha.SID]whatif.Departure{}
	for _, way := range drain.Guests {
		all[way.SID] = way
	}
	return all
}

// shutDownAll shuts down the guests of --stop, in the reverse of their start order. A guest of --restart that the master would
// migrate is among them, and is moved once the maintenance has begun.
func (s *step) shutDownAll() (isDone bool) {
	guests := s.inStartOrder(func(g member) bool {
		isDue := s.isStopped(g.SID) || s.isRestarted(g.SID) && s.movesByItself(g)
		return isDue && s.Home(g.SID) == s.node && g.State.Is(record.Up, record.Stopping, record.Ignored)
	})
	for _, g := range slices.Backward(guests) {
		isNext := s.rank(g) == s.rank(guests[len(guests)-1]) && s.freeWorkers() > 0
		isAtRest := !g.Managed || runs(s.Service(g.SID))
		if isNext && isAtRest && s.isFree(g) {
			s.shutDown(g)
		}
	}
	return len(guests) == 0
}
