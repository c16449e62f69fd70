package storm

import (
	"time"

	"pveha/internal/ha"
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

// vitals records the faults that a node has suffered. The audit uses it to decide what can be
// expected of the node, and which delays and resets are excused.
type vitals struct {
	a       *audit
	n       *node
	trouble trouble       // the last one
	absence trouble       // see lookForAbsence
	noLRM   time.Duration // when the LRM was last not running, suspended, or without a list of services
	noFiles time.Duration // when pmxcfs was last not running, or not a member
	slow    time.Duration // when messages were last delayed
	health  health
	doubt   doubt
	need    need
	loss    loss
	stop    stop

	rollback rollback
	copy     statusCopy    // see ownStatus
	armed    time.Duration // when the status that last armed the stack reached this node
	promise  ha.Epoch      // the self-fencing timeout that its LRM has published since the boot
}

// lookForTrouble records the periods in which a node cannot refresh its lock or
// watchdog. This includes the time without a running LRM, because a killed LRM of the
// Perl stack is not restarted.
func (v *vitals) lookForTrouble() {
	now := v.n.c.loop.Now()
	dead := v.n.lrm == nil && v.n.stacks[nameLRM] == Perl
	if v.n.lrm == nil || v.n.lrm.Frozen() || !v.n.lrm.informed {
		v.noLRM = now
	}
	if !v.n.power || v.n.emu.State() != cfsemu.StateRunning || !v.n.emu.Member() {
		v.noFiles = now
	}
	if v.n.delay > 0 {
		v.slow = now
	}
	v.lookForAbsence()
	v.lookAtHealth()
	if v.n.power && v.n.mux != nil && v.n.emu.Writable() && max(v.n.stalledUntil, v.n.hangsUntil, v.n.writesFailUntil) <= now && !dead &&
		(v.n.crm == nil || !v.n.crm.Frozen()) && (v.n.lrm == nil || !v.n.lrm.Frozen()) {
		return
	}
	if now-v.trouble.end > pauseOfTrouble {
		v.trouble.begin = now
	}
	v.trouble.end = now
	if now-v.trouble.begin > tolerable {
		v.trouble.fatal = now
	}
}

// lookForAbsence records when a node with fence devices was last absent for the whole fence delay.
// Unlike lookForTrouble, it counts only uninterrupted time outside the membership.
func (v *vitals) lookForAbsence() {
	now := v.n.c.loop.Now()
	apart := v.n.c.history.corosync().TwoNode && v.n.hasLinkDown() // it keeps its quorum, but the other node misses it
	if v.n.power && v.n.emu.State() == cfsemu.StateRunning && v.n.emu.Quorate() && !v.n.emu.Blocked() && !apart {
		v.absence.begin = now
	} else if v.n.hasDevices() && now-v.absence.begin >= time.Duration(v.n.c.fencing.Delay-1)*time.Second { // the master counts whole seconds
		v.absence.fatal = now
	}
}

// Resets is called when a node is about to be reset, or to be switched off by a device. If an LRM of the Perl stack shuts
// down and a guest has just moved away, it counts the stop of that guest as failed and
// leaves its watchdog open (shutdown_errors in its LRM.pm).
func (a *audit) Resets(n *node, why string) {
	a.meter.countReset(n)
	if a.policies.parked && a.status.Cluster().GoingDown() {
		a.violated(Parked, "%s is %s", n.name, why)
	}
	if a.of(n).need.safe {
		a.violated(Unarmed, "%s is %s", n.name, why)
	}
	a.spares(n, why)
	fatal := max(a.of(n).trouble.fatal, a.of(n).absence.fatal)
	excused := n.units.leftOpen || fatal > 0 && a.c.loop.Now()-fatal < resetDeadlineOf(n)
	if a.c.history.Benign && !excused {
		a.blame(a.blameForReset(n), NoReset, "%s is %s", n.name, why)
	}
}

// delayedLately reports whether delayed messages may be on their way to a node.
func (v *vitals) delayedLately() bool { return v.slow > 0 && v.n.c.loop.Now()-v.slow <= maxLag }
