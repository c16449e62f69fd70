package lrm

import (
	"pveha/internal/ha"
)

// lostLockTimeout is how long a restart waits for a lost lock, in seconds. The watchdog
// should have reset the node before.
const lostLockTimeout = 90

// RequestShutdown makes the daemon end. Without services it ends at once. Otherwise that
// depends on whether the node goes down, and on the shutdown policy. Only the first call
// has an effect.
func (l *LRM) RequestShutdown() {
	if l.shutdown.Requested() {
		return
	}
	l.round.ResetLoggedProblems() // this is not a part of a round
	if l.round.Services == nil {
		l.readManager() // there was no round yet
	}
	l.beginShutdown()
}

// beginShutdown decides how the LRM ends, and tells the master.
func (l *LRM) beginShutdown() {
	if l.shutdown.Begin() && !l.publish() {
		l.round.Logf(ha.LevelErr, "", "unable to update lrm status file - not quorate?")
	}
}

// finishRestart ends the daemon once the master has frozen all services.
func (l *LRM) finishRestart() (done bool, err error) {
	l.runner.QueueMoves()
	working, err := l.runQueue()
	if err != nil || working > 0 || l.round.ActiveServices() > 0 && !l.shutdown.TickFreezeTimeout() {
		return false, err
	}
	closed, err := l.lock.CloseAndRelease()
	return closed || l.shutdown.TickFreezeTimeout(), err
}

// finishShutdown ends the daemon once all guests are stopped. If a stop has failed, the
// guest may still run, so lock and watchdog are not released.
func (l *LRM) finishShutdown() (done bool, err error) {
	working, err := l.runQueue()
	if err != nil || working > 0 {
		return false, err
	}
	if l.shutdown.Failed() {
		return true, nil
	}
	if l.shutdown.StopArrived() {
		return false, nil
	}
	closed, err := l.lock.CloseAndRelease()
	return closed || l.shutdown.TickFreezeTimeout(), err
}

// workLost waits until the lock can be taken again, or the watchdog resets the node.
func (l *LRM) workLost() (alive bool, err error) {
	// Other nodes wait for the answer, and one of them may have to give the lock back.
	if l.round.Consistent && l.env.Quorate() && l.prepareStatus() && l.file.WriteAnswer(l.inventory.Guests()) {
		l.inventory.ResolveConflicts()
	}
	if l.shutdown.OfNode() {
		return l.shutDownAfterLoss()
	}
	if l.shutdown.Requested() {
		n := l.round.ActiveServices()
		if n == 0 && l.runner.CollectResults() == 0 && (!l.lock.MayBeUnfrozen() || l.publish()) {
			if closed, err := l.lock.CloseWatchdog(); closed {
				return false, err
			}
		}
		if n > 0 && l.round.Full {
			l.round.Logf(ha.LevelErr, "", "got shutdown request in state 'lost_agent_lock' - detected %d running services", n)
		}
		if l.Mode() == ha.ModeRestart && l.env.Monotonic()-l.lock.Since() > lostLockTimeout {
			// The watchdog has not reset the node. The LRM does not touch services any
			// more, so it may as well end.
			l.round.Logf(ha.LevelErr, "", "lost agent lock and restart request for over %d seconds - giving up!", lostLockTimeout)
			return false, nil
		}
	}
	return l.endRound()
}

// shutDownAfterLoss ends the daemon of a node that goes down and has lost its lock, once no guest runs any more.
func (l *LRM) shutDownAfterLoss() (alive bool, err error) {
	l.shutdown.StopWithoutLock()
	working, err := l.runQueue()
	if err != nil {
		l.round.LogProblem(ha.LevelErr, "", "got unexpected error - %v", err)
	}
	if err == nil && working == 0 && !l.shutdown.Failed() && !l.shutdown.StopArrived() {
		if closed, err := l.lock.CloseWatchdog(); closed {
			return false, err
		}
	}
	return l.endRound()
}

// exitWithoutLock ends an LRM that waits for its lock. If the watchdog protects guests and
// the node goes down, it stops them first. If only the LRM ends, it first waits for the
// lock, so that the master can freeze these guests.
func (l *LRM) exitWithoutLock() (alive bool, err error) {
	if l.queue.HasStops() { // the node goes down, perhaps while the stack is disarmed
		if err := l.runner.Run(); err != nil {
			l.round.LogProblem(ha.LevelErr, "", "got unexpected error - %v", err)
		}
		if l.queue.HasStops() {
			return l.endRound()
		}
	}
	if !l.lock.Armed() || l.shutdown.Failed() {
		return false, nil // an open watchdog stays so, as guests may still run
	}
	if !l.shutdown.OfNode() && len(l.round.Guests(true)) == 0 || l.shutdown.OfNode() && !l.shutdown.StopArrived() {
		if closed, err := l.lock.CloseWatchdog(); closed {
			return false, err
		}
	}
	return l.endRound()
}
