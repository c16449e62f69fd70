package lrm

import (
	"pveha/internal/ha"
)

// workWaiting is the round of an LRM that has no lock.
func (l *LRM) workWaiting() (alive bool, err error) {
	if l.shutdown.Requested() {
		if l.Mode() == ha.ModeDisarm {
			l.writeStatus() // the master waits for the word that the watchdog is closed
		}
		return l.exitWithoutLock()
	}
	if len(l.startOrder.Unready()) > 0 {
		l.startOrder.Update() // its guests may have left
	}
	l.writeStatus()
	if !l.round.Consistent {
		l.lock.ArmForGuests() // one may have come while the calls hung
	}
	return l.endRound()
}

// workActive carries out the master's orders, or ends the daemon.
func (l *LRM) workActive() (alive bool, err error) {
	done, err := l.activeRound()
	if err != nil {
		l.round.LogProblem(ha.LevelErr, "", "got unexpected error - %v", err)
	}
	l.writeStatus()
	if done {
		return false, nil
	}
	return l.endRound()
}

func (l *LRM) activeRound() (done bool, err error) {
	if !l.readManager() {
		return false, nil // there are no orders
	}
	if l.shutdown.Requested() {
		switch l.Mode() {
		case ha.ModeRestart:
			return l.finishRestart()
		case ha.ModeMaintenance:
			return false, nil // the next round moves the services first
		case ha.ModeDisarm:
			return false, nil // the next round releases the lock
		case ha.ModeShutdown, ha.ModeActive, ha.ModeUnknown:
		}
		return l.finishShutdown()
	}
	if !l.round.Consistent {
		// The lock was refreshed, so there is time to wait for the file system.
		l.round.Logf(ha.LevelNotice, "", "temporary inconsistent cluster state (cfs restart?), skip round")
		return false, nil
	}
	if err = l.manageServices(); err == nil {
		l.health.Check(l.runner, l.publish)
	}
	return false, err
}

// workMaintenance carries out the moves of services until the node has none.
func (l *LRM) workMaintenance() (alive bool, err error) {
	if !l.readManager() {
		// The file system may come back soon.
		return l.endRound()
	}
	if l.shutdown.TickMoveTimeout() {
		l.shutdown.StopRemaining()
		l.lock.EndMaintenance()
		l.writeStatus()
		return true, nil
	}
	done := false
	if l.round.ActiveServices() == 0 {
		working, err := l.runQueue()
		if err != nil {
			return true, err
		}
		if working == 0 {
			closed, err := l.lock.CloseAndRelease()
			if err != nil {
				return true, err
			}
			done = closed && l.shutdown.Requested()
		}
	}
	// A service that came after the lock was released has to wait for the lock.
	if !done && (l.lock.Armed() || l.round.ActiveServices() == 0) {
		if err := l.manageServices(); err != nil {
			return true, err
		}
	}
	l.writeStatus()
	if done {
		return false, nil
	}
	return l.endRound()
}

// manageServices queues the master's orders for services of this node, and runs them.
func (l *LRM) manageServices() error {
	l.runner.Prune()
	if len(l.startOrder.Held()) > 0 {
		l.runner.CollectResults() // the end of one may be what another waits for
	}
	if news := l.startOrder.Update(); l.migrations.Update() || news {
		l.writeStatus()
	}
	if l.lock.HasUnpublishedProtection() {
		l.writeStatus()
	}
	l.runner.QueueCommands(l.Mode() == ha.ModeDisarm)
	return l.runner.Run()
}

// runQueue runs the orders in the queue, and returns how many are not finished.
func (l *LRM) runQueue() (working int, err error) {
	err = l.runner.Run()
	return l.queue.Len(), err
}
