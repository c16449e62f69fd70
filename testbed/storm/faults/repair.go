package faults

import (
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// repairDelay is how long an administrator waits for the machines before ending their
// maintenance, and between two checks. There are repairTimes checks.
const (
	repairDelay = 2 * time.Minute
	repairTimes = 5
	helpTimes   = 2 // in this many final checks, the administrator also handles absent nodes
)

// bootAllowance is the time in which a node boots, waits for an absent node and fences it.
const bootAllowance = 4 * time.Minute

// shutdownAllowance is how long the administrator waits for an LRM that delays a shutdown.
const shutdownAllowance = 10 * time.Minute

// resume simulates an administrator who ends every maintenance and arms HA. That needs quorum.
func (in *Injector) resume(begun time.Duration) {
	if in.Quorate() == nil {
		in.Loop.After(retryDelay, func() {
			if in.FaultFree && in.faultsEndedAt == begun {
				in.resume(begun)
			}
		})
		return
	}
	for _, n := range in.Nodes {
		in.Administer([]string{"disable-node-maintenance", n.Name}, QueueCommand)
	}
	in.Administer([]string{"arm-ha"}, QueueCommand)
}

// repair simulates an administrator of a cluster that does not recover by itself. It
// stops when the current period without faults ends.
func (in *Injector) repair(begun time.Duration, times int) {
	if !in.FaultFree || in.faultsEndedAt != begun || times == 0 {
		return
	}
	in.clearMigrationLeftovers()
	in.resumePausedSources()
	in.clearOrphans()
	in.clearErrors()
	in.clearDevices()
	in.startUp()
	switch {
	case times == helpTimes:
		in.checkAndHelp(begun)
	case times < helpTimes && !in.isRebooting():
		in.helpStranded()
	}
	for _, n := range in.Nodes {
		if n.Power && n.Deadlocked() {
			in.Logf(n.Name, "its LRM never ends: the administrator switches it off")
			n.CutPower(time.Second)
		}
		n.ClearBackupLocks()
		n.ConfigurePackages()
		n.SwitchOn() // a fence device may have left it off
	}
	in.Loop.After(repairDelay, func() { in.repair(begun, times-1) })
}

// checkAndHelp checks that the cluster has recovered what it can by itself, before the administrator helps.
func (in *Injector) checkAndHelp(begun time.Duration) {
	switch {
	case !in.FaultFree || in.faultsEndedAt != begun:
	case in.isRebooting():
		in.Loop.After(retryDelay, func() { in.checkAndHelp(begun) })
	default:
		in.audit.CheckRecovered()
		in.helpStranded()
	}
}

// isRebooting reports whether no node has been available to recover guests. The end of the faults does not cancel a
// reboot, which takes minutes if no other node can take the guests. A Perl LRM can delay it indefinitely, so the
// administrator does not wait for it beyond shutdownAllowance.
func (in *Injector) isRebooting() bool {
	return !slices.ContainsFunc(in.Nodes, func(n *cluster.Node) bool {
		isAvailable := n.HasRunFor(bootAllowance) || n.HasAwaitedLRMFor(shutdownAllowance)
		return isAvailable && !n.StaysCutOff
	})
}

// helpStranded simulates an administrator who finds services on a node that stays away, and
// confirms that it is off. Under a master of the Perl stack only a repair of the node helps.
func (in *Injector) helpStranded() {
	for _, n := range in.Nodes {
		switch {
		case !n.StaysOff && !n.StaysCutOff || in.audit.Status() == nil:
		case !in.audit.NeedsAdministrator(n):
		case !in.audit.Status().TracksProtection():
			n.Revive()
			in.followReturn(in.faultsEndedAt)
		default:
			in.confirm(n)
		}
	}
}

// followReturn simulates an administrator who has brought a node back, and looks at the cluster again. The
// files of that node may win the join, and so undo the repairs.
func (in *Injector) followReturn(begun time.Duration) {
	const lookEvery = 30 * time.Second
	for wait := repairDelay; wait <= 3*repairDelay; wait += lookEvery {
		in.Loop.After(wait, func() {
			if !in.FaultFree || in.faultsEndedAt != begun {
				return
			}
			if wait == repairDelay {
				in.resume(begun)
			}
			in.clearErrors()
		})
	}
}

// clearErrors simulates an administrator who resets services in state error. This help is allowed
// only for the expected errors in MayFail. For example, both stacks give up on a service whose
// action was killed or whose stop failed. A Perl master also gives up if a node was reset before it
// could report the end of a move (EWRONG_NODE in next_state_migrate_relocate of its Manager.pm).
func (in *Injector) clearErrors() {
	if in.audit.Status() == nil {
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(in.MayFail)) {
		s := in.audit.Status().ServiceStatus[sid]
		switch disabled := in.MayFail[sid]; {
		case s == nil:
		case s.State == ha.Error:
			in.MayFail[sid] = true
			in.Administer([]string{string(sid), string(ha.RequestDisabled)}, SetState)
		case disabled: // and the master has seen it
			delete(in.MayFail, sid)
			in.Administer([]string{string(sid), string(ha.RequestStarted)}, SetState)
		}
	}
}

// resumePausedSources simulates an administrator who resumes a VM that they had paused before its migration broke off.
// HA must not do that, see docs/design/fencing.md. It must have removed the lock.
func (in *Injector) resumePausedSources() {
	for _, n := range in.Nodes {
		for _, sid := range slices.Sorted(maps.Keys(n.IdleQEMUs)) {
			qemu := n.IdleQEMUs[sid]
			isPausedSource := qemu.State == ha.RunStateHanded && qemu.Migration.Paused
			hasConfiguration := n.Emu.Member() && slices.Contains(in.FilesOn(sid), n.Name)
			if isPausedSource && hasConfiguration && !n.HasLocked(sid) {
				n.ResumeByHand(sid)
			}
		}
	}
}

// clearOrphans simulates an administrator who kills the guests that run without their configuration beside a
// Perl LRM, which never looks at them.
func (in *Injector) clearOrphans() {
	for _, n := range in.Nodes {
		for _, sid := range slices.Sorted(maps.Keys(n.Guests)) {
			if n.Stacks[cluster.NameLRM] == scenario.Perl && n.Emu.Member() && !slices.Contains(in.FilesOn(sid), n.Name) && !in.Migrates(sid) {
				n.EndGuest(sid, "is ended by the administrator")
			}
		}
	}
}

// clearMigrationLeftovers simulates an administrator who kills the QEMU processes and removes the locks left
// by migrations. This help is given only for migrations that were manual or involved a Perl LRM,
// which does not clean up. pve-ha-go must clean up its own migrations.
func (in *Injector) clearMigrationLeftovers() {
	for _, sid := range slices.Sorted(maps.Keys(in.ForeignMigration)) {
		if !in.ForeignMigration[sid] || in.Migrates(sid) {
			continue
		}
		for _, n := range in.Nodes {
			if n.IdleQEMUs[sid] != nil {
				n.EndGuest(sid, "is ended by the administrator")
			}
			if n.HasLocked(sid) {
				n.Start(cluster.NameAdmin, func(p *cluster.Process) {
					p.Printf("unlocks %s: %v", sid, cluster.Agent{Process: p}.WriteLock(sid, ""))
				})
			}
		}
	}
}
