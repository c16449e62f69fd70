package invariants

import (
	"time"

	"pveha/internal/ha"
	"pveha/testbed/cfsemu"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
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

// nodeRecord records the faults that a node has suffered. The audit uses it to decide what can be
// expected of the node, and which delays and resets are excused.
type nodeRecord struct {
	a           *Audit
	n           *cluster.Node
	trouble     trouble       // the last one
	absence     trouble       // see lookForAbsence
	noLRM       time.Duration // when the LRM was last not running, suspended, unfit, or without a list of services
	noFiles     time.Duration // when pmxcfs was last not running, or not a member
	slow        time.Duration // when messages were last delayed
	crashReset  time.Duration // when it was last reset during a crash loop
	health      health
	grace       graceRule
	barrierWait barrierWait
	need        need
	loss        loss
	stop        stop

	rollback         rollback
	copy             statusCopy    // see ownStatus
	armed            time.Duration // when the status that last armed the stack reached this node
	selfFenceTimeout ha.Seconds    // the self-fencing timeout that its LRM has published since the boot

	shutdown shutdownWait
}

// lookForTrouble records the periods in which a node cannot refresh its lock or
// watchdog. This includes the time without a running LRM, because a killed LRM of the
// Perl stack is not restarted.
func (v *nodeRecord) lookForTrouble() {
	now := v.n.Cluster.Loop.Now()
	dead := v.n.LRM == nil && v.n.Stacks[cluster.NameLRM] == scenario.Perl
	if v.n.LRM == nil || v.n.LRM.Frozen() || !v.n.LRM.HasReadStatus || !v.n.CanRunGuests() {
		v.noLRM = now
	}
	if !v.n.Power || v.n.Emu.State() != cfsemu.StateRunning || !v.n.Emu.Member() {
		v.noFiles = now
	}
	if v.n.Delay > 0 {
		v.slow = now
	}
	v.lookForAbsence()
	v.lookAtHealth()
	if v.n.Power && v.n.Mux != nil && v.n.Emu.Writable() && max(v.n.StallEnd(), v.n.WritesFailUntil) <= now && !dead &&
		(v.n.CRM == nil || !v.n.CRM.Frozen()) && (v.n.LRM == nil || !v.n.LRM.Frozen()) {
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
func (v *nodeRecord) lookForAbsence() {
	now := v.n.Cluster.Loop.Now()
	apart := v.n.Cluster.Scenario.CorosyncSettings().TwoNode && v.n.HasLinkDown() // it keeps its quorum, but the other node misses it
	if v.n.Power && v.n.Emu.State() == cfsemu.StateRunning && v.n.Emu.Quorate() && !v.n.Emu.Blocked() && !apart {
		v.absence.begin = now
	} else if v.n.HasDevices() && now-v.absence.begin >= time.Duration(v.n.Cluster.Fencing.Delay-1)*time.Second { // the master counts whole seconds
		v.absence.fatal = now
	}
}

// Resets is called when a node is about to be reset, or to be switched off by a device. If an LRM of the Perl stack shuts
// down and a guest has just moved away, it counts the stop of that guest as failed and
// leaves its watchdog open (shutdown_errors in its LRM.pm).
func (a *Audit) Resets(n *cluster.Node, why string) {
	a.Meter.CountReset(n)
	if a.policies.safeToSwitchOff && a.status.Cluster().GoingDown() {
		a.violated(CleanShutdown, "%s is %s", n.Name, why)
	}
	if a.of(n).need.safe {
		a.violated(Unarmed, "%s is %s", n.Name, why)
	}
	a.checkSurvives(n, why)
	if a.of(n).hasCrashLoop() {
		a.of(n).crashReset = a.c.Loop.Now()
	}
	fatal := max(a.of(n).trouble.fatal, a.of(n).absence.fatal)
	excused := n.Units.LeftOpen || fatal > 0 && a.c.Loop.Now()-fatal < resetDeadlineOf(n)
	if a.c.Scenario.Benign && !excused {
		a.blame(a.blameForReset(n), NoReset, "%s is %s", n.Name, why)
	}
}

// delayedLately reports whether delayed messages may be on their way to a node.
func (v *nodeRecord) delayedLately() bool {
	return v.slow > 0 && v.n.Cluster.Loop.Now()-v.slow <= scenario.MaxLag
}
