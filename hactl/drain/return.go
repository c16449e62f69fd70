package drain

import (
	"cmp"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// returnNode undoes what the turn has done. It does whatever can be done, and halts the run only when nothing else is left.
// Guests that are down are started first. Others move only to a node that is as good as before, and only while nothing has
// been harmed.
func (s *step) returnNode() {
	if s.turn.Boot == "" && !s.turn.Maintenance { // it was canceled before its first check had passed
		s.endTurn()
		return
	}
	if s.await(s.host(s.node).whyAway(s.node)) {
		return
	}
	inactive := s.checkNode()
	s.review()
	isFit := !slices.ContainsFunc(s.objections, func(o Objection) bool { return o.unfit == s.node })
	warnsOfNode := func(g member) bool { return g.damage == harmedByMove || g.damage == harmed && s.isWatched(s.node) }
	isHarmed := len(standing(s.run.harms, s.run.Options)) > 0 || slices.ContainsFunc(s.guests(), warnsOfNode)
	isInterrupted := s.urgent || s.has(paused)
	mayMove := isFit && !isHarmed && !isInterrupted
	mayRecover := !mayMove && !isHarmed && !isInterrupted && !s.hasLastingRegression

	isOpen := s.endMaintenance(isFit, mayMove)
	s.startStopped(isOpen, inactive)
	for _, g := range s.guests() {
		s.bringBack(g, mayMove, isOpen)
	}
	s.objectFailures()
	mayTakeOver := s.urgent && !isFit && s.elapsed(s.run.stepped) < reportTime // for a lost node, once its maintenance can end
	hasMoreToDo := !isInterrupted && s.has(waiting, busy, foreign)
	s.patient = s.patient || mayRecover || mayTakeOver || hasMoreToDo
	switch left := s.guests(); {
	case s.isBlocked():
	case len(left) > 0:
		s.wait("%s has not returned yet", left[0].SID)
	default:
		s.say("%s has returned", s.node)
		if s.isWatched(s.node) {
			s.noteTrial(s.node)
		}
		s.endTurn()
		if s.run.Options.Step && s.run.State == record.Running {
			s.object(objectf(paused, "%s has had its turn, and the run waits for your own checks", s.node))
		}
	}
}

// endMaintenance ends the maintenance of the turn, and reports whether it is over. Without steering, HA starts no guest on the
// node before that, and one of --stop may be the server of a storage that the node lacks. So it also ends for such a guest, unless
// the master would send others back.
func (s *step) endMaintenance(isFit, mayMove bool) (isOver bool) {
	if !s.turn.Maintenance {
		s.run.turn.maintenanceTaken = cmp.Or(s.run.turn.maintenanceTaken, s.Time)
		return true
	}
	returning := slices.DeleteFunc(s.guests(), func(g member) bool { return !s.movesByItself(g) || s.Home(g.SID) == s.node })
	needsNode := slices.ContainsFunc(s.guests(), func(g member) bool { return g.State == record.Stopped && !s.canStart(g, false) })
	switch {
	case s.run.turn.maintenance.Kind == ha.CommandDisableMaintenance:
	case s.has(paused), len(returning) > 0 && !mayMove, !isFit && !needsNode, !s.prepareServices(returning):
		return false
	}
	return s.changeMaintenance(ha.CommandDisableMaintenance)
}

// canStart reports whether a guest would stay where it is if it were started. isOpen means that the maintenance is over.
func (s *step) canStart(g member, isOpen bool) bool {
	return isOpen || !g.Managed || s.Manager.Steers() || s.Home(g.SID) != s.node
}

// prepareServices reports whether the master may begin to send some services back by itself. It must not move one that a
// backup is about to read, or migrate a VM of --restart.
func (s *step) prepareServices(returning []member) (isPrepared bool) {
	isPrepared = true
	for _, g := range returning {
		home := s.Home(g.SID)
		if s.object(weighing(s.host(home).activityOf(home, g.SID), foreign)...) {
			isPrepared = false
		}
	}
	if !isPrepared {
		return false
	}
	for _, g := range returning {
		if !s.isRestarted(g.SID) || g.State.Is(record.Down, record.Excused) {
			continue
		}
		isPrepared = false
		if g.State == record.Up && !g.hasFailed() && s.isFree(g) {
			s.shutDown(g)
		}
	}
	return isPrepared
}

// startStopped starts the guests of --stop in their order. The boot may have started some already. A guest that has failed
// holds up no other.
func (s *step) startStopped(isOpen bool, inactive []string) {
	var ahead []member
	for _, g := range s.inStartOrder(func(g member) bool {
		isBooting := s.isStopped(g.SID) && g.State.Is(record.Starting, record.Booting)
		return (g.State == record.Stopped || isBooting) && !g.hasFailed()
	}) {
		if s.needsAny(g.SID, inactive) { // a later guest may be its server
			continue
		}
		first := slices.IndexFunc(ahead, func(other member) bool { return s.rank(other) < s.rank(g) || s.Traits[other.SID].Startup.Up > 0 })
		if s.canStart(g, isOpen) || s.run.turn.maintenance.Kind == ha.CommandDisableMaintenance {
			ahead = append(ahead, g)
		}
		switch {
		case g.State != record.Stopped, s.has(paused), !s.canStart(g, isOpen):
		case first >= 0:
			s.wait("%s starts when %s is ready", g.SID, ahead[first].SID)
		case s.freeWorkers() > 0 && s.isFree(g):
			s.start(g)
		}
	}
}

// needsAny reports whether a guest on the node needs one of some storages.
func (s *step) needsAny(sid ha.SID, storages []string) bool {
	if storages == nil {
		return false
	}
	predictor, err := s.Predictor()
	return s.await(err) || slices.ContainsFunc(predictor.StoragesOf(sid, s.node), func(id string) bool { return slices.Contains(storages, id) })
}

// remainsInMaintenance reports whether the node has a maintenance that the administrator has begun.
func (s *step) remainsInMaintenance() bool {
	return s.Manager.NodeStatus[s.node] == ha.NodeMaintenance && !s.turn.Maintenance
}

// bringBack gives a guest that is at rest its next order, and releases it when it is back. One outside HA also returns if
// somebody has shut it down meanwhile.
func (s *step) bringBack(g member, mayMove, isOpen bool) {
	now, isKnown := s.guest(g.SID)
	isStarting := g.Managed && g.State == record.Up && !runs(s.Service(g.SID))
	if !isKnown || isStarting || s.hasOrder(g) || g.damage != unharmed || !g.State.Is(record.Up, record.Down, record.Excused) {
		return
	}
	if hasGoneDown := !g.Managed && g.State == record.Up && !now.Running; hasGoneDown { // compareGuest names it, and a move would start it
		if s.accepts(nameOf(guestDown, g.SID)) {
			s.excuse(g.SID)
		}
		return
	}
	whyAway := s.whyAway(g)
	isPlaced := now.Node == s.node || whyAway != "" || s.accepts(nameOf(guestAway, g.SID))
	// No guest is shut down for a node that has yet to show that it can start one of --stop.
	needsRestart := g.State == record.Up && !s.movesLive(g.SID)
	isStartUnderWay := slices.ContainsFunc(s.guests(), func(other member) bool {
		return s.isStopped(other.SID) && other.State.Is(record.Stopped, record.Starting) && !other.hasFailed()
	})
	canMove := mayMove && !isPlaced && !g.hasFailed()
	switch {
	case g.State == record.Down && !canMove:
		if s.canStart(g, isOpen) && s.isFree(g) {
			s.start(g)
		}
	case g.Managed && now.Node == s.node && !isOpen: // only the steering keeps the master from moving it
	case isPlaced, g.Managed && g.State == record.Excused:
		if now.Node != s.node && (g.State == record.Up || !g.Managed) {
			s.say("%s stays on %s%s", g.SID, now.Node, whyAway)
		}
		s.release(g)
	case !canMove, g.Managed && !isOpen:
	case s.isLeftToMaster(g), g.State != record.Down && s.freeWorkers() <= 0, needsRestart && isStartUnderWay:
		s.wait("%s is still on %s", g.SID, now.Node)
	case s.isFree(g):
		s.moveBack(g, now)
	}
}

// whyAway returns why a service cannot be sent back, as the end of a sentence, or "".
func (s *step) whyAway(g member) string {
	switch {
	case g.Managed && s.remainsInMaintenance():
		return ", because " + s.node + " remains in maintenance"
	case g.refusals >= maxRefusals:
		return ", because the master does not move it back: see 'ha-manager explain " + string(g.SID) + "'"
	}
	return ""
}

// reportTime is how long a node may take after its boot until pvestatd and the LRM have reported its storages and links.
const reportTime = 30 * time.Second

// moveBack plans the return of a guest like its way out, and begins it. One that stays blocked has failed.
func (s *step) moveBack(g member, now Guest) {
	predictor, err := s.Predictor()
	if s.await(err) {
		return
	}
	options := s.run.Options
	if g.State == record.Down { // it will be started on the node
		now.Running, options.Restart = true, []ha.SID{g.SID}
	}
	plan, err := predictor.Return(whatif.ReturnRequest{
		Node: s.node, Guests: []whatif.Returning{{SID: g.SID, From: now.Node, Running: now.Running}},
		Restart: options.Restart, CopyDisks: options.CopyDisks, Accept: options.Accept,
	})
	if s.await(err) {
		return
	}
	way := bySID(plan)[g.SID]
	if way.Blocked == "" {
		s.move(g, way)
		return
	}
	s.awaitWay(g, objectf(waiting, "%s stays on %s: %s", g.SID, now.Node, way.Blocked).named(nameOf(guestAway, g.SID)), reportTime)
	if g.State == record.Down {
		s.start(g)
	}
}
