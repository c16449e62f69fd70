package perllrm

import (
	"errors"

	"pveha/internal/ha"
	"pveha/testbed/perlstack"
)

func (l *LRM) enter(state ha.LRMState) {
	if state != l.state {
		l.round.log(ha.LevelInfo, "status change %s => %s", l.state, state)
		l.state, l.stateSince = state, l.env.Monotonic()
	}
}

// changeState changes the state of the daemon if necessary. It also takes and refreshes the lock.
func (l *LRM) changeState() error {
	fenced := l.master.fenced
	switch l.state {
	case ha.LRMWaitForAgentLock:
		needed := l.master.active() > 0 && (l.mode != ha.ModeDisarm || l.master.defersDisarm())
		if !fenced && l.env.Quorate() && needed && l.takeLock() {
			l.enter(ha.LRMActive)
		}
	case ha.LRMLostAgentLock:
		if !fenced && l.env.Quorate() && l.takeLock() {
			l.enter(ha.LRMActive)
		}
	case ha.LRMActive:
		if !fenced {
			return l.stayActive()
		}
		l.round.log(ha.LevelErr, "node needs to be fenced - releasing agent_lock")
		l.enter(ha.LRMLostAgentLock)
	case ha.LRMMaintenance:
		if !fenced {
			return l.stayInMaintenance()
		}
		l.round.log(ha.LevelErr, "node needs to be fenced during maintenance mode - releasing agent_lock")
		l.enter(ha.LRMLostAgentLock)
	case ha.LRMStartup:
	}
	return nil
}

// stayActive refreshes the lock and looks for reasons to leave the state.
func (l *LRM) stayActive() error {
	switch {
	case l.round.full && !l.takeLock():
		l.enter(ha.LRMLostAgentLock)
		return nil
	case l.mode == ha.ModeMaintenance:
		l.enter(ha.LRMMaintenance)
		return nil
	case l.mode == ha.ModeDisarm:
		working, err := l.queue.run()
		if err != nil {
			return err
		}
		if working == 0 && l.publish() { // else the master could not tell this node from a dead one
			l.round.log(ha.LevelInfo, "HA disarm requested, releasing agent lock and watchdog")
			return l.releaseLock()
		}
	}
	return l.countIdle()
}

// countIdle releases the lock after idleRounds without a service.
func (l *LRM) countIdle() error {
	if len(l.master.own()) > 0 {
		l.idle = 0
		return nil
	}
	switch working, err := l.queue.run(); {
	case err != nil:
		return err
	case working > 0:
		l.idle = 0
	case l.round.full:
		l.idle++
	}
	if l.idle <= idleRounds {
		return nil
	}
	l.idle = 0
	l.round.log(ha.LevelInfo, "node had no service configured for %d rounds, going idle.", idleRounds)
	return l.releaseLock()
}

// stayInMaintenance keeps lock and watchdog until the last service has left, or the maintenance is over.
func (l *LRM) stayInMaintenance() error {
	busy := l.master.active() > 0
	if !busy {
		working, err := l.queue.run()
		if err != nil {
			if l.lock.Armed() {
				l.keepLock() // workers may still run
			}
			return err
		}
		busy = working > 0
	}
	switch {
	case l.mode == ha.ModeDisarm && !busy:
		l.round.log(ha.LevelInfo, "HA disarm requested during maintenance, releasing agent lock and watchdog")
		return l.releaseLock()
	case l.mode != ha.ModeMaintenance && l.takeLock():
		l.enter(ha.LRMActive)
	case l.mode != ha.ModeMaintenance:
		l.enter(ha.LRMLostAgentLock)
	case busy:
		l.keepLock()
	}
	return nil
}

// holdsLock reports whether the LRM held the agent lock at the last refresh.
func (l *LRM) holdsLock() bool {
	return l.state == ha.LRMActive || l.state == ha.LRMMaintenance && l.lock.Armed()
}

// takeLock takes or refreshes the agent lock, and opens or updates its watchdog.
func (l *LRM) takeLock() bool {
	err := l.lock.Take()
	if err != nil && !errors.Is(err, perlstack.ErrRefused) {
		l.round.log(ha.LevelErr, "%v", err)
	}
	return err == nil
}

func (l *LRM) keepLock() {
	if (l.round.full || !l.lock.Armed()) && !l.takeLock() {
		l.enter(ha.LRMLostAgentLock)
	}
}

// releaseLock releases the lock and then closes the watchdog, whatever runs here.
func (l *LRM) releaseLock() error {
	l.env.ReleaseAgentLock()
	if err := l.lock.Disarm(); err != nil {
		return err
	}
	l.enter(ha.LRMWaitForAgentLock)
	return nil
}

// closeAndRelease does the same in the other order, and keeps the state.
func (l *LRM) closeAndRelease() error {
	err := l.lock.Disarm()
	if err == nil {
		l.env.ReleaseAgentLock()
	}
	return err
}
