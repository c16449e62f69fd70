package invariants

import (
	"time"

	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// shutdownLimit is how long the LRM may delay the shutdown of its node. It covers five minutes in which no other node
// takes a guest, two for a locked guest, and two in which no master freezes the services.
const shutdownLimit = 10 * time.Minute

// lookForEndlessShutdown checks [ShutdownEnds].
func (v *nodeRecord) lookForEndlessShutdown() {
	n, now := v.n, v.n.Cluster.Loop.Now()
	awaitsLRM := n.Power && n.Units.Shutdown != "" && n.LRM != nil && n.Stacks[cluster.NameLRM] == scenario.Native
	if !awaitsLRM || n.LRM.Frozen() || len(n.Guests) < v.shutdown.guests {
		v.shutdown.since = now
	}
	v.shutdown.guests = len(n.Guests)
	if wait := now - v.shutdown.since; wait > shutdownLimit {
		v.a.violated(ShutdownEnds, "the %s of %s has waited %.0f s for its LRM", n.Units.Shutdown, n.Name, wait.Seconds())
	}
}

// shutdownWait is the time for which a node that goes down has waited for its LRM.
type shutdownWait struct {
	since  time.Duration
	guests int // at the last check
}
