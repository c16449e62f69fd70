package invariants

import (
	"regexp"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// mostMoves is how often a guest may change its node while there are no faults. That leaves room for a recovery, a
// failed start, the return from a maintenance, a failback, a spread policy, and the failure of a node in the settled
// cluster. A guest that goes back and forth exceeds it within a few minutes.
const mostMoves = 8

// spreadLine has the target of a move that evens out a spread policy.
var spreadLine = regexp.MustCompile(`^spread policy '\S+': moving service '\S+' from node '\S+' to node '(\S+)'$`)

// countMove checks [ComesToRest] when the configuration of a guest has changed its node.
func (a *Audit) countMove(sid ha.SID) {
	if !a.c.FaultFree || a.calmMoves == nil {
		return
	}
	a.calmMoves[sid]++
	if a.calmMoves[sid] <= mostMoves {
		return
	}
	stack := scenario.Native
	if master := a.c.Master(); master != nil {
		stack = master.Stacks[cluster.NameCRM]
	}
	a.blame(stack, ComesToRest, "%s has changed its node %d times since the last fault", sid, a.calmMoves[sid])
}
