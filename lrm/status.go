package lrm

import (
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/version"
	"pveha/lrm/action"
)

// announce writes the first status of this process, and reports whether the round may continue. With frozen
// services the lock must be taken first, so until then it only amends the old status.
func (l *LRM) announce() bool {
	if !l.readManager() {
		return false
	}
	l.inherit()
	if !l.prepareStatus() { // the status must not say that no guest is here, or that no migration is open
		l.migrations.Load()
		l.inventory.Scan()
	}
	if l.lock.FrozenWithoutLock() {
		return l.file.amend(l.inventory.Guests())
	}
	if l.env.Quorate() { // without quorum the start order timeouts would run out for nothing
		l.startOrder.Update() // other nodes trust this status
	}
	l.announced = l.publish()
	return l.announced
}

// inherit reads the status of the previous process to find out whether it exited cleanly.
func (l *LRM) inherit() {
	if l.inherited {
		return
	}
	if last := l.file.inherit(); last != nil {
		l.inherited = true
		l.lock.InheritHold(last)
		if !l.cleanStart && last.Boot == l.cfg.Boot {
			l.inventory.NotePredecessor()
		}
		announcedExit := last.Mode == ha.ModeRestart || last.Mode == ha.ModeShutdown
		hasCrashed := last.Boot == l.cfg.Boot && !announcedExit
		if hasCrashed || last.Fitness.Starts > 0 { // an amended status keeps the ID of an earlier boot
			l.fitness.inherit(last.Fitness)
			l.checkFitness()
		}
		l.cleanStart = l.cleanStart || last.Boot != l.cfg.Boot || last.WatchdogClosed
	}
}

// publishExit writes the mode in which the LRM exits. If that is the first status of this process, it needs an answer
// to the sync barrier: the old one shows the next process for how short a time this node was away.
func (l *LRM) publishExit() bool {
	if !l.announced {
		l.inherit()
		l.prepareStatus()
	}
	return l.publish()
}

// writeStatus writes state, mode and results for the master if they have changed, or if the
// status is about to become too old.
func (l *LRM) writeStatus() {
	l.prepareStatus()
	if l.lock.FrozenWithoutLock() {
		l.file.amend(l.inventory.Guests())
	} else if !l.file.outdated(l.collectStatus, l.roundTime()) || l.publish() {
		l.inventory.ResolveConflicts()
	}
}

// prepareStatus updates the barrier answer, the guest list and the reports for other nodes. It returns false if the
// cluster cannot be read. The guests are scanned after the barrier requests are read, so that an answer never
// accompanies a list that is older than the request.
func (l *LRM) prepareStatus() bool {
	if !l.round.Consistent || !l.file.updateAnswer(l.noteRequest) {
		l.waits.resetAlert()
		return false
	}
	l.lock.UpdateHold(&l.file.answer, l.servicesNeedLock())
	l.migrations.Update()
	l.updateWaits()
	listed := l.inventory.Scan()
	noGuests := listed && l.inventory.IsVacant()
	noTasks := l.cleanStart && l.queue.Len() == 0
	vacant := noGuests && noTasks
	l.file.setFence(l.lock.AcknowledgeFence(vacant))
	l.file.setReport(l.lock.ReportUnprotected(l.inventory.Guests()))
	l.waits.alertOfAbsent(l.file.answer)
	l.notifyOfDownGuests()
	return true
}

// noteRequest prepares for the answer to a new barrier request. The manager status and the strays of the other nodes
// determine which guests are listed, so they must not be older than the request.
func (l *LRM) noteRequest() {
	l.readManager() // without a readable status there are no new services either
	l.inventory.NoteRequest()
}

// publish writes the status. It returns false if that failed.
func (l *LRM) publish() bool { return l.file.write(l.collectStatus()) }

// collectStatus assembles the status from all components.
func (l *LRM) collectStatus() *ha.LRMStatus {
	timeouts := l.lock.SelfFenceTimeouts()
	s := &ha.LRMStatus{
		State: l.State(), Mode: l.Mode(), Boot: l.cfg.Boot,
		Release: release.Equal, // the packages of the node may be older or newer
		Version: version.Number,
		Promise: ha.LegacyTimeoutKey(timeouts), Watchdog: timeouts, Guards: l.lock.ProtectedCommands(), WatchdogClosed: !l.lock.Armed(),
		Results: l.queue.Results(), Guests: l.inventory.Guests(), Answer: l.file.answer, Migrations: l.migrations.All(),
		Waits: l.waits.guests(), NodeWait: l.waits.node, Order: l.startOrder.Unready(), Health: l.health.CollectStatus(),
		Conditions: l.env.Conditions(), LockedStops: l.runner.retries.lockedStops(),
		Fitness: l.fitness.current, Hindered: l.hindered(), Yielded: l.yielded(),
	}
	_, s.CleanStop = l.agent.(action.CleanStopper)
	s.GoingDown = l.shutdown.OfNode() && s.Mode == ha.ModeMaintenance
	if s.WatchdogClosed {
		s.Guests = l.shutdown.WithoutRejected(s.Guests)
	}
	if s.WatchdogClosed && l.onlyExpects(s.Guests) {
		s.Farewell = l.shutdown.CleanMarker()
	}
	if s.Mode == ha.ModeDisarm && l.round.Manager.NodeRequest[l.round.Node].Maintenance {
		// Every master would interpret another mode as the end of the maintenance, and send the guests back.
		s.Mode = ha.ModeMaintenance
		if s.State == ha.LRMActive {
			s.State = ha.LRMMaintenance
		}
	}
	s.DropAdvice(ha.MaxStatusSize)
	s.Shrink(ha.MaxStatusSize)
	return s
}

// onlyExpects reports whether every entry of a guest list is that of an incoming migration without a process.
func (l *LRM) onlyExpects(guests map[ha.SID]ha.Presence) bool {
	for sid, p := range guests {
		if p.Role != ha.RoleIncoming || !l.round.IsStopped(sid) {
			return false
		}
	}
	return true
}
