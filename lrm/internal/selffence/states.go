package selffence

import (
	"pveha/internal/ha"
)

// ChangeState takes or refreshes the lock, and changes the state if necessary. strays tells that guests run here
// without their configuration. If kept is set, the LRM stays active or in maintenance, and has to see whether it
// still needs the lock.
func (p *Lock) ChangeState(strays bool) (kept bool, err error) {
	switch fenced := p.round.FenceRequested(); {
	case p.state == ha.LRMWaitForAgentLock && (fenced || !p.env.Quorate()):
		p.ArmForGuests() // an open watchdog is not updated, so it resets the node in time
	case p.state == ha.LRMWaitForAgentLock:
		return false, p.acquire(strays)
	case p.state == ha.LRMLostAgentLock && fenced:
		return false, p.standDownIfVacant()
	case p.state == ha.LRMLostAgentLock && !p.env.Quorate():
		p.lease.UpdateInGrace()
	case p.state == ha.LRMLostAgentLock:
		p.Activate()
		if p.state == ha.LRMLostAgentLock && p.TakeBackAfterJoin() {
			p.Activate()
		}
	case p.state == ha.LRMMaintenance && fenced:
		p.round.Logf(ha.LevelErr, "", "node needs to be fenced during maintenance mode - releasing agent_lock")
		p.loseLock()
	case p.state == ha.LRMMaintenance:
		return true, nil
	// The LRM is active.
	case fenced:
		p.round.Logf(ha.LevelErr, "", "node needs to be fenced - releasing agent_lock")
		p.enter(ha.LRMLostAgentLock)
	case p.round.Full && !p.Take(): // an extra round needs no refresh: the last is 10 s old at most
		p.enter(ha.LRMLostAgentLock)
	case p.shutdown.Mode() == ha.ModeMaintenance:
		p.enter(ha.LRMMaintenance)
	default:
		return true, nil
	}
	return false, nil
}

// acquire takes the lock if it is needed, or if the watchdog cannot be closed.
func (p *Lock) acquire(strays bool) error {
	if !p.NeedsLock(strays) {
		p.refusedWith = statusID{}
		if p.ViewMayBeStale() {
			return nil // a guest may have come here unnoticed, see ArmForGuests
		}
		if closed, err := p.CloseWatchdog(); closed {
			return err
		}
	}
	p.ProtectGuests()
	if p.Take() || p.takeOver() {
		p.refusedWith = statusID{}
		p.enter(ha.LRMActive)
	}
	return nil
}

// NeedsLock reports whether the master's status has a service for which this node must hold
// lock and watchdog.
func (p *Lock) NeedsLock(strays bool) bool {
	if p.shutdown.Mode() == ha.ModeDisarm && !p.round.DefersDisarm() {
		return false
	}
	return p.round.ActiveServices() > 0 || p.FrozenWithoutLock() || strays
}

// Activate makes the LRM active if it gets the lock.
func (p *Lock) Activate() {
	if p.Take() {
		p.enter(ha.LRMActive)
	} else {
		p.loseLock()
	}
}

// loseLock enters the state of an LRM that cannot have its lock. State lost_agent_lock
// relies on the open watchdog. An LRM that has closed it for maintenance waits for the lock
// instead, because that state protects guests that come meanwhile.
func (p *Lock) loseLock() {
	if !p.releasedForMaintenance() {
		p.enter(ha.LRMLostAgentLock)
		return
	}
	p.enter(ha.LRMWaitForAgentLock)
	p.ArmForGuests()
}

// KeepLock refreshes the lock of a node in maintenance, or takes it again.
func (p *Lock) KeepLock() {
	if (p.round.Full || !p.lease.Armed()) && !p.Take() {
		p.loseLock()
	}
}

// EndMaintenance makes an LRM in maintenance active with the lock as it has it.
func (p *Lock) EndMaintenance() { p.enter(ha.LRMActive) }

// Release releases lock and watchdog. Nothing may run here that they protect.
//
// The writes that lead here can be slow, and the master may arm the stack again or send a service meanwhile.
// So needed is asked when the lock is gone. If it says yes, the watchdog stays open, and the next round takes the lock.
func (p *Lock) Release(needed func() bool) error {
	released := p.env.ReleaseAgentLock()
	closed := false
	if !needed() {
		var err error
		if closed, err = p.CloseWatchdog(); err != nil {
			return err
		}
	}
	if !closed && released && !p.round.FenceRequested() { // the cluster has just answered
		p.ProtectGuests()
	}
	p.enter(ha.LRMWaitForAgentLock)
	return nil
}

// enter changes the daemon's state.
func (p *Lock) enter(state ha.LRMState) {
	if state == p.state {
		return
	}
	p.round.Logf(ha.LevelInfo, "", "status change %s => %s", p.state, state)
	p.state, p.since = state, p.env.Monotonic()
}
