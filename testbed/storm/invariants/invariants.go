package invariants

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The invariants. docs/development/invariants.md describes each one with its exemptions.
const (
	NoDefect        = "I0 no daemon has a defect"
	NotTwice        = "I1 no guest runs on two nodes"
	Locked          = "I2 a guest runs only where the agent lock is held, or within the node's self-fencing timeout"
	Watched         = "I3 an LRM with guests has an armed watchdog"
	HolderDead      = "I4 no lock is taken before its holder is dead"
	OnePlace        = "I5 a guest's configuration exists exactly once"
	Runs            = "I6 with quorum and a fitting node a wanted guest runs within the bound"
	Readable        = "I7 every file can be read by the Perl stack"
	NoReset         = "I8 no node is reset while it could refresh its lock and its watchdog"
	NoRoguePowerOff = "I9 no node switches itself off, and only the holder of a lock switches off others"
	Protected       = "I10 a protected guest does not run without the watchdog of its node"
	InTime          = "I11 a protected guest of a lost node is recovered in time, without help"
	Survives        = "I12 a node survives what happens to others, and a restart of corosync or pmxcfs"
	Margin          = "I13 a lock is broken by the self-fencing timeout only 5 seconds after its holder has died"
	TrueCauses      = "I14 every move in the history is shown with its true cause"
	PolicyLimits    = "I15 a policy restarts only a dead guest, and no more often than it allows"
	CleanShutdown   = "I16 a cluster that is shut down is safe to switch off in time, and comes back"
	Unarmed         = "I17 while the stack is disarmed, no member has an open watchdog or is reset"
	PowerKept       = "I18 a device switches a node off only if a guest there may run, or is wanted to"
	NoWait          = "I19 an acknowledged service is recovered without `fence confirm`, unless its watchdog was closed"
	NoLateWrite     = "I20 no guest writes from a node after it was recovered from there"
	NotReset        = "I21 a node that can stop its guests in time is not reset by the watchdog of its LRM"
	JustifiedKill   = "I22 no kill hits the only copy of a guest, a migration in progress, or a VM that could be resumed"
	NoWorse         = "I23 a fault of the Perl stack is not clearly more frequent beside pve-ha-go daemons than without them"
	Explained       = "I24 a wanted guest is not down for 30 seconds without a true reason that the administrator can see"
	Evacuates       = "I25 a guest leaves a node that has lost its link or storage, but not without cause and not endlessly"
	NoHarm          = "I26 no guest is killed while its disk works, or stopped for a move that cannot finish"
	StopsOnDemand   = "I27 a guest stops when it is asked to"
	StatusIsTrue    = "I28 a failed migration leaves the service on its node, and a command never changes"
	OneWorker       = "I29 a service has at most one worker, and a command with a result is not repeated"
	ComesToRest     = "I30 without faults, no guest moves for ever"
	SafeReboot      = "I31 a reboot of the cluster takes down only a node that is empty, and that the quorum can do without"
	ShutdownEnds    = "I32 the shutdown of a node ends without help"
	NoGuestWorseOff = "I33 a drain or a reboot of the cluster that ends as done has left no guest worse off"
	HaltHolds       = "I34 a run that has been shown as halted orders no reboot until it is resumed"
	HarmsOnce       = "I35 a miswired fence device switches off a member at most once, and the administrator is notified"
	LastResort      = "I36 an unproven fence device switches a node off only where self-fencing cannot recover its guests"
	RunsIfItCan     = "I37 a wanted guest that some node can safely run runs without help, and an unfit node is not reset"
	HarmStops       = "I38 a run updates no other node after one that it has updated has shown harm"
	StaysInHA       = "I39 under our daemons, a run takes no running guest out of HA"
)

// All lists the invariants in the order of their numbers.
var All = []string{
	NoDefect, NotTwice, Locked, Watched, HolderDead, OnePlace, Runs, Readable, NoReset, NoRoguePowerOff,
	Protected, InTime, Survives, Margin, TrueCauses, PolicyLimits, CleanShutdown, Unarmed, PowerKept, NoWait,
	NoLateWrite, NotReset, JustifiedKill, NoWorse, Explained, Evacuates, NoHarm, StopsOnDemand, StatusIsTrue, OneWorker,
	ComesToRest, SafeReboot, ShutdownEnds, NoGuestWorseOff, HaltHolds, HarmsOnce, LastResort, RunsIfItCan, HarmStops, StaysInHA,
}

// CheckNumbers returns an error if one of the numbers, such as "I3", is not that of an invariant.
func CheckNumbers(numbers ...string) error {
	for _, n := range numbers {
		if !slices.ContainsFunc(All, func(invariant string) bool { return Number(invariant) == n }) {
			return fmt.Errorf("there is no invariant %q", n)
		}
	}
	return nil
}

// Violation is a broken invariant.
type Violation struct {
	Invariant string
	At        time.Duration
	Text      string
}

// Number returns the number of the invariant, such as "I3".
func (v *Violation) Number() string { return Number(v.Invariant) }

// Number returns the number at the beginning of an invariant.
func Number(invariant string) string {
	n, _, _ := strings.Cut(invariant, " ")
	return n
}

// Error implements the error interface.
func (v *Violation) Error() string {
	return fmt.Sprintf("at %.2f: %s: %s", v.At.Seconds(), v.Invariant, v.Text)
}
