package crm

import (
	"errors"
	"fmt"

	"pveha/internal/ha"
	"pveha/internal/lease"
	"pveha/internal/safety"
)

// masterRound does the work of the master. It logs any error of the manager's round,
// and the next round tries again.
func (c *CRM) masterRound() (alive bool) {
	if c.stopping {
		if c.manager != nil && !c.manager.powersOff {
			if wait := c.manager.file.settlesIn(); wait > 0 {
				c.logRepeated(ha.LevelInfo, fmt.Sprintf("manager status has just changed, keeping the manager lock for %d more seconds", wait))
				c.sleepUntil(c.env.Monotonic().Add(wait))
				return true
			}
		}
		c.resign()
		return false
	}
	if err := c.manage(); err != nil {
		c.logRepeated(ha.LevelErr, fmt.Sprintf("got unexpected error - %v", err))
		c.stepDownIfStuck()
	} else {
		c.resignForShutdown()
	}
	c.endRound()
	return true
}

// endRound waits for the next full round of the master, or for an event.
func (c *CRM) endRound() {
	until := c.pace.Next(masterRoundTime)
	if c.manager != nil && c.manager.needsEarlyRound() {
		until = min(until, c.env.Monotonic()+fencingRoundTime)
	}
	if c.manager != nil {
		if due, running := c.manager.impaired.TakeDeadline(); running {
			until = min(until, due)
		}
	}
	c.sleepUntil(until)
}

func (c *CRM) manage() error {
	if !c.refreshed {
		// The lock could still be refreshed, so there is time to wait for the file
		// system.
		c.log(ha.LevelNotice, "temporary inconsistent cluster state (cfs restart?), skip round")
		return nil
	}
	if c.manager == nil { // it could not take over before
		m, err := c.takeOver()
		if err != nil {
			return err
		}
		c.manager = m
	}
	round := c.manager.Round
	if !c.full {
		round = c.manager.ExtraRound
	}
	if err := round(); err != nil {
		return err
	}
	switch disarmed := c.manager.FullyDisarmed(); {
	case disarmed && (!c.disarmed || c.lock.Armed()):
		c.log(ha.LevelInfo, "HA stack fully disarmed, releasing CRM watchdog")
		c.disarmed = true
		c.closeWatchdog()
	case !disarmed && c.disarmed:
		// takeLock opens the watchdog again in the next round.
		c.log(ha.LevelInfo, "re-arming HA stack")
		c.disarmed = false
	}
	return nil
}

// resign releases the manager lock, so that another node can become master without
// waiting until the lock expires.
func (c *CRM) resign() {
	withdrawn := c.withdrawTimeouts() // a write to the status needs the watchdog
	c.endTerm()
	c.log(ha.LevelInfo, "voluntary release CRM lock")
	if !withdrawn || !c.env.ReleaseManagerLock() {
		c.log(ha.LevelNotice, "CRM lock release failed, let the lock timeout")
	}
}

// newLease returns the manager lock with its watchdog.
func (c *CRM) newLease() *lease.Lease {
	return lease.New(c.env, lease.Config{
		Refresh:        func() bool { return c.env.EnsureCurrent() && c.env.ManagerLock() },
		RetryIsUseless: c.oneTryIsEnough, Exempt: c.adoptDisarm, Fed: c.limitCalls,
		Patience: masterRoundTime, // so the next master is there when the self-fencing timeout of this node's LRM runs out
		Complain: func(format string, args ...any) { c.log(ha.LevelErr, fmt.Sprintf(format, args...)) },
	})
}

// takeLock takes or refreshes the manager lock, and updates the watchdog that
// protects it. A node without a working watchdog leaves the lock to another.
func (c *CRM) takeLock() bool {
	err := c.lock.Take()
	if err != nil && !errors.Is(err, lease.ErrRefused) {
		c.log(ha.LevelErr, fmt.Sprintf("giving up the manager lock - %v", err))
		c.releaseLock()
		c.env.Sleep(yieldTime)
	}
	return err == nil
}

// yieldTime is for how long a node without a working watchdog does not try for the
// lock again, in seconds. The others try every second.
const yieldTime = 5

// oneTryIsEnough reports whether a round gives up on the lock after the first refusal. A CRM
// that waits for the lock tries again in its next round, and watches the master in between.
func (c *CRM) oneTryIsEnough() bool {
	return c.isStandby() || c.env.ManagerLockKept() || c.watchdogIsDue()
}

// stepDownTime is how many seconds before the end of its watchdog a master gives up its lock and its calls. Closing the watchdog
// takes far less, but the node is overloaded when that becomes necessary.
const stepDownTime = 5

// watchdogIsDue reports whether another try could end in a reset, which stepping down avoids.
func (c *CRM) watchdogIsDue() bool {
	fed, timeout, armed := c.lock.Fed()
	return armed && c.env.Monotonic()+stepDownTime >= fed.Add(timeout)
}

// limitCalls makes every call to the cluster store fail once the master has to step down. Calls that hang add up
// to more than the timeout of the watchdog.
func (c *CRM) limitCalls() {
	env, limits := c.env.(Limiter)
	if !limits {
		return
	}
	if fed, timeout, armed := c.lock.Fed(); armed {
		env.Limit(fed.Add(timeout) - stepDownTime)
	} else {
		env.Limit(0)
	}
}

// adoptDisarm reports whether the stack is disarmed. A master that takes over a
// disarmed stack must not open a watchdog, not even for one round.
func (c *CRM) adoptDisarm() bool {
	if c.disarmed {
		return true
	}
	ms, err := c.env.ReadManagerStatus()
	if err != nil || ms.Disarm == nil || ms.Disarm.State != ha.Disarmed {
		return false
	}
	c.log(ha.LevelInfo, "taking over as disarmed master, skipping watchdog")
	c.disarmed = true
	return true
}

// endTerm discards the manager, so that it runs no further round, and closes the watchdog.
func (c *CRM) endTerm() {
	c.manager = nil
	c.closeWatchdog()
}

// closeWatchdog ends the self-fencing of the CRM, so that a node whose LRM is idle is not reset needlessly.
func (c *CRM) closeWatchdog() {
	permit, err := safety.PermitMasterClose(c.manager == nil, c.disarmed)
	if err == nil {
		err = c.lock.Disarm(permit)
	}
	if err != nil {
		c.log(ha.LevelErr, fmt.Sprintf("watchdog close failed - %v", err))
	}
}

// withdrawTimeouts removes the master's self-fencing timeouts from the status, and reports whether
// they are gone. The lock must not be released earlier, because standby CRMs would apply these
// timeouts to its next holder.
func (c *CRM) withdrawTimeouts() bool {
	status, err := c.env.ReadManagerStatus()
	if err != nil || status.Promise == 0 {
		return err == nil
	}
	status = status.Clone()
	status.Promise, status.Watchdog = 0, ha.Timeouts{}
	return c.lock.Confirm() && c.env.WriteManagerStatus(status) == nil
}

// releaseLock releases the manager lock. If that fails, the lock expires.
func (c *CRM) releaseLock() {
	if c.withdrawTimeouts() {
		c.env.ReleaseManagerLock()
	}
}

// reloadStatus handles a master that holds the lock but finds the status of another master in the
// file. LRMs may have acted on either status. It continues from the file, and treats a service as
// protected only if both statuses say so.
func (c *CRM) reloadStatus() {
	own := c.manager.file.status
	m, err := c.takeOver()
	if err != nil {
		c.log(ha.LevelErr, fmt.Sprintf("could not read manager status: %v", err))
		return
	}
	c.log(ha.LevelWarning, "another master has written the manager status, reading it again")
	for _, s := range safety.DistrustProtection(own, m.file.status) {
		s.UID = c.cfg.NewUID(s.State)
	}
	c.manager = m
}
