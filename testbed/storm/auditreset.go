package storm

import (
	"time"

	"pveha/testbed/cfsemu"
)

// tolerable is how long a node may lose quorum or the cluster file system, or have a
// suspended daemon, without being reset. Several such periods with less than
// pauseOfTrouble between them count as one.
const (
	tolerable      = 40 * time.Second
	pauseOfTrouble = 25 * time.Second
)

// trouble is a period in which a node could not refresh its lock or watchdog.
type trouble struct {
	begin, end time.Duration
	fatal      time.Duration // end of the last period that was more than tolerable; 0: none
}

// lookForTrouble records the periods in which a node cannot refresh its lock or
// watchdog. This includes the time without a running LRM, because a killed LRM of the
// Perl stack is not restarted.
func (n *node) lookForTrouble() {
	now := n.c.loop.Now()
	dead := n.lrm == nil && n.stacks[nameLRM] == Perl
	if n.lrm == nil || n.lrm.Frozen() || !n.lrm.informed {
		n.noLRM = now
	}
	if !n.power || n.emu.State() != cfsemu.StateRunning {
		n.noFiles = now
	}
	if n.delay > 0 {
		n.slow = now
	}
	n.lookForAbsence()
	n.lookAtHealth()
	if n.power && n.mux != nil && n.emu.Writable() && max(n.stalledUntil, n.hangsUntil, n.writesFailUntil) <= now && !dead &&
		(n.crm == nil || !n.crm.Frozen()) && (n.lrm == nil || !n.lrm.Frozen()) {
		return
	}
	if now-n.trouble.end > pauseOfTrouble {
		n.trouble.begin = now
	}
	n.trouble.end = now
	if now-n.trouble.begin > tolerable {
		n.trouble.fatal = now
	}
}

// lookForAbsence records when a node with fence devices was last away for their delay. Unlike
// other trouble, that is only the time in which it is no member, without a break.
func (n *node) lookForAbsence() {
	now := n.c.loop.Now()
	if n.power && n.emu.State() == cfsemu.StateRunning && n.emu.Quorate() && !n.emu.Blocked() {
		n.absence.begin = now
	} else if n.hasDevices() && now-n.absence.begin >= time.Duration(n.c.fencing.Delay-1)*time.Second { // the master counts whole seconds
		n.absence.fatal = now
	}
}

// reset is called when a node is about to be reset, or to be switched off by a device. If an LRM of the Perl stack shuts
// down and a guest has just moved away, it counts the stop of that guest as failed and
// leaves its watchdog open (shutdown_errors in its LRM.pm).
func (a *audit) reset(n *node, why string) {
	if a.policies.parked && a.status.Cluster().GoingDown() {
		a.violated(Parked, "%s is %s", n.name, why)
	}
	if n.need.safe {
		a.violated(Unarmed, "%s is %s", n.name, why)
	}
	a.spares(n, why)
	fatal := max(n.trouble.fatal, n.absence.fatal)
	excused := n.leftOpen || fatal > 0 && a.c.loop.Now()-fatal < n.resetDeadline()
	if a.c.history.Benign && !excused {
		a.violated(NoReset, "%s is %s", n.name, why)
	}
}
