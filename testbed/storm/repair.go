package storm

import (
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
)

// repairDelay is how long an administrator waits for the machines before ending their
// maintenance, and between two checks. There are repairTimes checks.
const (
	repairDelay = 2 * time.Minute
	repairTimes = 5
	helpTimes   = 2 // in this many final checks, the administrator also handles absent nodes
)

// resume simulates an administrator who ends every maintenance and arms HA. That needs quorum.
func (c *injector) resume(begun time.Duration) {
	if c.quorate() == nil {
		c.loop.After(retryDelay, func() {
			if c.isCalm && c.calmSince == begun {
				c.resume(begun)
			}
		})
		return
	}
	for _, n := range c.nodes {
		c.person([]string{"disable-node-maintenance", n.name}, queueCommand)
	}
	c.person([]string{"arm-ha"}, queueCommand)
}

// repair simulates an administrator of a cluster that does not recover by itself. It
// stops when the current period without faults ends.
func (c *injector) repair(begun time.Duration, times int) {
	if !c.isCalm || c.calmSince != begun || times == 0 {
		return
	}
	c.clearRemains()
	c.clearOrphans()
	c.clearErrors()
	c.startUp()
	if times <= helpTimes {
		c.helpStranded(times == helpTimes)
	}
	for _, n := range c.nodes {
		if n.power && n.deadlocked() {
			c.note(n.name, "its LRM never ends: a person switches it off")
			n.cutPower(time.Second)
		}
		n.clearBackupLocks()
		n.switchOn() // a fence device may have left it off
	}
	c.loop.After(repairDelay, func() { c.repair(begun, times-1) })
}

// helpStranded simulates an administrator who finds services on a node that stays away, and
// confirms that it is off. Under a master of the Perl stack only a repair of the node helps.
func (c *injector) helpStranded(first bool) {
	if first {
		c.audit.checkRecovered()
	}
	for _, n := range c.nodes {
		switch {
		case !n.dead && !n.isolated || c.audit.Status() == nil:
		case !c.audit.needsAdministrator(n):
		case c.audit.Status().Proofs == nil:
			n.revive()
			c.followReturn(c.calmSince)
		default:
			c.confirm(n)
		}
	}
}

// followReturn simulates an administrator who has brought a node back, and looks at the cluster again. The
// files of that node may win the join, and so undo the repairs.
func (c *injector) followReturn(begun time.Duration) {
	const lookEvery = 30 * time.Second
	for wait := repairDelay; wait <= 3*repairDelay; wait += lookEvery {
		c.loop.After(wait, func() {
			if !c.isCalm || c.calmSince != begun {
				return
			}
			if wait == repairDelay {
				c.resume(begun)
			}
			c.clearErrors()
		})
	}
}

// clearErrors simulates an administrator who resets services in state error. This help is allowed
// only for the expected errors in mayFail. For example, both stacks give up on a service whose
// action was killed or whose stop failed. A Perl master also gives up if a node was reset before it
// could report the end of a move (EWRONG_NODE in next_state_migrate_relocate of its Manager.pm).
func (c *injector) clearErrors() {
	if c.audit.Status() == nil {
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(c.mayFail)) {
		s := c.audit.Status().ServiceStatus[sid]
		switch disabled := c.mayFail[sid]; {
		case s == nil:
		case s.State == ha.Error:
			c.mayFail[sid] = true
			c.person([]string{string(sid), string(ha.RequestDisabled)}, setState)
		case disabled: // and the master has seen it
			delete(c.mayFail, sid)
			c.person([]string{string(sid), string(ha.RequestStarted)}, setState)
		}
	}
}

// clearOrphans simulates an administrator who kills the guests that run without their configuration beside a
// Perl LRM, which never looks at them.
func (c *injector) clearOrphans() {
	for _, n := range c.nodes {
		for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
			if n.stacks[nameLRM] == Perl && n.emu.Member() && !slices.Contains(c.filesOn(sid), n.name) && !c.migrates(sid) {
				n.end(sid, "is ended by a person")
			}
		}
	}
}

// clearRemains simulates an administrator who kills the QEMU processes and removes the locks left
// by migrations. This help is given only for migrations that were manual or involved a Perl LRM,
// which does not clean up. pve-ha-go must clean up its own migrations.
func (c *injector) clearRemains() {
	for _, sid := range slices.Sorted(maps.Keys(c.othersHadPart)) {
		if !c.othersHadPart[sid] || c.migrates(sid) {
			continue
		}
		for _, n := range c.nodes {
			if n.husks[sid] != nil {
				n.end(sid, "is ended by a person")
			}
			if n.hasLocked(sid) {
				n.start(namePerson, func(p *process) { p.log("unlocks %s: %v", sid, agent{p}.writeLock(sid, "")) })
			}
		}
	}
}
