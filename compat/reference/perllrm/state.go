package perllrm

import (
	"errors"

	"pveha/internal/ha"
	"pveha/internal/lease"
)

// changeState changes the state of the daemon if necessary. It also takes and refreshes the
// lock.
func (l *LRM) changeState() error {
	fenced := l.fenceRequested()
	switch l.state {
	case ha.LRMWaitForAgentLock:
		if fenced || !l.env.Quorate() {
			l.armForGuests()
			return nil // an open watchdog is not updated, so it resets the node in time
		}
		if !l.needsLock() {
			l.refusedWith = statusID{}
			if l.cfg.native() && l.viewMayBeOld() {
				return nil // a guest may have come here unnoticed, see armForGuests
			}
			if closed, err := l.closeWatchdog(); closed {
				return err
			}
		}
		l.protectGuests()
		if l.takeLock() || l.takeOverLock() {
			l.refusedWith = statusID{}
			l.enter(ha.LRMActive)
		}
		return nil
	case ha.LRMLostAgentLock:
		if fenced {
			return nil
		}
		if !l.env.Quorate() {
			l.lock.UpdateInGrace()
			return nil
		}
		l.activate()
		return nil
	case ha.LRMActive:
		if fenced {
			l.log(ha.LevelErr, "", "node needs to be fenced - releasing agent_lock")
			l.enter(ha.LRMLostAgentLock)
			return nil
		}
		return l.stayActive()
	case ha.LRMMaintenance:
		if fenced {
			l.log(ha.LevelErr, "", "node needs to be fenced during maintenance mode - releasing agent_lock")
			l.loseLock()
			return nil
		}
		return l.stayInMaintenance()
	case ha.LRMStartup:
	}
	return nil
}

// needsLock reports whether the master's status has a service for which this node must hold
// lock and watchdog.
func (l *LRM) needsLock() bool {
	if l.mode == ha.ModeDisarm && !l.defersDisarm() {
		return false
	}
	return l.activeServices() > 0 || l.frozenWithoutLock() || len(l.warden.asked) > 0
}

// activate makes the LRM active if it gets the lock.
func (l *LRM) activate() {
	if l.takeLock() {
		l.enter(ha.LRMActive)
	} else {
		l.loseLock()
	}
}

// loseLock enters the state of an LRM that cannot have its lock. State lost_agent_lock
// relies on the open watchdog. An LRM that has closed it for maintenance waits for the lock
// instead, because that state protects guests that come meanwhile.
func (l *LRM) loseLock() {
	if !l.releasedForMaintenance() {
		l.enter(ha.LRMLostAgentLock)
		return
	}
	l.enter(ha.LRMWaitForAgentLock)
	l.armForGuests()
}

// stayActive refreshes the lock and looks for reasons to leave the state.
func (l *LRM) stayActive() error {
	switch {
	case l.round.full && !l.takeLock(): // an extra round needs no refresh: the last is 10 s old at most
		l.enter(ha.LRMLostAgentLock)
		return nil
	case l.mode == ha.ModeMaintenance:
		l.enter(ha.LRMMaintenance)
		return nil
	case l.mode == ha.ModeDisarm:
		working, err := l.runOrders()
		if err != nil {
			return err
		}
		if l.cfg.native() && l.defersDisarm() && !l.stopping {
			return nil // these services need the lock
		}
		// The status has to be written first. The master could not distinguish a disarmed
		// node without its lock from a dead one.
		if working == 0 && l.mayClose() && l.publish() {
			l.log(ha.LevelInfo, "", "HA disarm requested, releasing agent lock and watchdog")
			return l.releaseLock()
		}
	}
	return l.countIdle()
}

// countIdle releases the lock after idleRounds without a service.
func (l *LRM) countIdle() error {
	if l.hasServices() {
		l.idle = 0
		return nil
	}
	working, err := l.runOrders()
	if err != nil {
		return err
	}
	if working > 0 {
		l.idle = 0
		return nil
	}
	if !l.round.full {
		return nil
	}
	l.idle++
	if l.idle <= idleRounds || !l.mayClose() || l.cfg.native() && !l.announceIdle() {
		return nil
	}
	l.idle = 0
	l.log(ha.LevelInfo, "", "node had no service configured for %d rounds, going idle.", idleRounds)
	return l.releaseLock()
}

// stayInMaintenance keeps lock and watchdog until the last service has left, or the
// maintenance is over.
func (l *LRM) stayInMaintenance() error {
	busy := l.activeServices() > 0
	if !busy {
		working, err := l.runOrders()
		if err != nil {
			if l.lock.Armed() {
				l.keepLock() // workers may still run
			}
			return err
		}
		busy = working > 0 || !l.mayClose()
	}
	switch {
	case l.mode == ha.ModeDisarm && !busy:
		l.log(ha.LevelInfo, "", "HA disarm requested during maintenance, releasing agent lock and watchdog")
		return l.releaseLock()
	case l.mode != ha.ModeMaintenance:
		l.activate()
	case busy:
		l.keepLock()
	}
	return nil
}

func (l *LRM) keepLock() {
	if (l.round.full || !l.lock.Armed()) && !l.takeLock() {
		l.loseLock()
	}
}

// releaseLock releases lock and watchdog. Nothing may run here that they protect.
//
// The writes that lead here can be slow, and the master may arm the stack again or send a
// service meanwhile. Then the watchdog stays open, and the next round takes the lock.
func (l *LRM) releaseLock() error {
	released := l.env.ReleaseAgentLock()
	closed := false
	if !l.cfg.native() || !l.readManager() || !l.needsLock() {
		var err error
		if closed, err = l.closeWatchdog(); err != nil {
			return err
		}
	}
	if !closed && released && !l.fenceRequested() { // the cluster has just answered
		l.protectGuests()
	}
	l.enter(ha.LRMWaitForAgentLock)
	return nil
}

// newLease returns the agent lock with its watchdog.
func (l *LRM) newLease() *lease.Lease {
	grace := ha.DefaultTimeouts.Grace
	if !l.cfg.native() {
		grace = 0
	}
	return lease.New(l.env, lease.Config{
		Refresh:   l.env.TakeAgentLock,
		Hopeless:  l.canTakeOver, // changeState then takes the lock over
		Grace:     grace,
		Negotiate: l.cfg.native(),
		// A node that shuts down has orders in the queue to stop services.
		InUse:    func() bool { return l.activeServices() > 0 || len(l.orders.queue) > 0 },
		Complain: func(format string, args ...any) { l.complain(ha.LevelErr, "", format, args...) },
	})
}

// takeLock takes or refreshes the agent lock, and opens or updates its watchdog. It returns
// true only if both succeed.
//
// On files that may be old it does so only for a watchdog that is open already. This node has not been
// dead since, so no guest was taken from it, and without the lock it would be reset for nothing.
func (l *LRM) takeLock() bool {
	if l.cfg.native() && !l.lock.Armed() && !l.env.Current() {
		return false
	}
	err := l.lock.Take()
	if err != nil && !errors.Is(err, lease.ErrRefused) {
		l.log(ha.LevelErr, "", "%v", err)
	}
	return err == nil
}

// progress refreshes lock and watchdog within a long round. It is called after each step.
func (l *LRM) progress() {
	if l.holdsLock() && l.lock.Armed() {
		l.lock.Progress()
	}
}

// sleepUntil waits until a time or an event, and keeps a lock that the LRM holds fresh.
func (l *LRM) sleepUntil(t ha.Epoch) (woken bool) {
	if l.holdsLock() && !l.fenceRequested() {
		return l.lock.SleepUntil(t)
	}
	return l.env.SleepUntil(t)
}

// updateInGrace updates the watchdog in the grace period if the cluster file system does
// not answer. It comes first in a round, as the next call may hang until the watchdog
// expires.
func (l *LRM) updateInGrace() {
	if l.cfg.native() && !l.round.consistent && l.holdsLock() && !l.fenceRequested() {
		l.lock.UpdateInGrace()
	}
}

// mayClose asks the door whether the watchdog may be closed.
func (l *LRM) mayClose() bool {
	status := l.manager
	if l.unread {
		status = nil
	}
	return !l.cfg.native() || !l.lock.Armed() || l.door.opens(status, l.orders.queue, l.shutdown.hasStopped)
}

// closeWatchdog ends the self-fencing of the node if the door lets it. It is closed even after an error.
func (l *LRM) closeWatchdog() (closed bool, err error) {
	if !l.mayClose() {
		return false, nil
	}
	l.door.closed(l.manager)
	return true, l.lock.Disarm()
}
