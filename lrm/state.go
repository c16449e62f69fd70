package lrm

import (
	"pveha/internal/ha"
)

// idleRounds is after how many full rounds without a service an active LRM releases
// lock and watchdog: ten minutes.
const idleRounds = 60

// changeState takes or refreshes the lock, and gives it back if nothing needs it.
func (l *LRM) changeState() error {
	switch kept, err := l.lock.ChangeState(l.inventory.HasStrays()); {
	case !kept:
		return err
	case l.State() == ha.LRMMaintenance:
		return l.stayInMaintenance()
	case l.Mode() == ha.ModeDisarm:
		working, err := l.runQueue()
		if err != nil {
			return err
		}
		if l.round.DefersDisarm() && !l.shutdown.Requested() {
			return nil // these services need the lock
		}
		// The status has to be written first. The master could not distinguish a disarmed
		// node without its lock from a dead one.
		if working == 0 && l.lock.PrepareClose() && l.publish() {
			l.round.Logf(ha.LevelInfo, "", "HA disarm requested, releasing agent lock and watchdog")
			return l.releaseLock()
		}
	}
	return l.countIdle()
}

// countIdle releases the lock after idleRounds without a service.
func (l *LRM) countIdle() error {
	if l.round.HasServices() {
		l.idle = 0
		return nil
	}
	working, err := l.runQueue()
	if err != nil {
		return err
	}
	if working > 0 {
		l.idle = 0
		return nil
	}
	if !l.round.Full {
		return nil
	}
	l.idle++
	if l.idle <= idleRounds || !l.lock.PrepareClose() || !l.announceIdle() {
		return nil
	}
	l.idle = 0
	l.round.Logf(ha.LevelInfo, "", "node had no service configured for %d rounds, going idle.", idleRounds)
	return l.releaseLock()
}

// announceIdle writes the status of an LRM without a lock, and reports whether no service has
// come meanwhile. Other LRMs send a running VM as long as they read that this one is active.
// Messages of the cluster arrive in order, so after the write this node sees all such moves.
func (l *LRM) announceIdle() bool {
	s := l.collectStatus()
	s.State, s.Promise, s.Watchdog = ha.LRMWaitForAgentLock, 0, ha.Timeouts{}
	return l.file.Write(s) && l.readManager() && !l.round.HasServices()
}

// stayInMaintenance keeps lock and watchdog until the last service has left, or the
// maintenance is over.
func (l *LRM) stayInMaintenance() error {
	busy := l.round.ActiveServices() > 0
	if !busy {
		working, err := l.runQueue()
		if err != nil {
			if l.lock.Armed() {
				l.lock.KeepLock() // workers may still run
			}
			return err
		}
		busy = working > 0 || !l.lock.PrepareClose()
	}
	switch {
	case l.Mode() == ha.ModeDisarm && !busy:
		l.round.Logf(ha.LevelInfo, "", "HA disarm requested during maintenance, releasing agent lock and watchdog")
		return l.releaseLock()
	case l.Mode() != ha.ModeMaintenance:
		l.lock.Activate()
	case busy:
		l.lock.KeepLock()
	}
	return nil
}

// releaseLock releases lock and watchdog. The watchdog stays open if the master has had work for it meanwhile.
func (l *LRM) releaseLock() error {
	return l.lock.Release(func() bool { return l.readManager() && l.lock.NeedsLock(l.inventory.HasStrays()) })
}
