package availability

import (
	"slices"

	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/measure"
)

// nodeWait is the cost of the option --node-wait, with which the administrator asks the start after a "cluster
// shutdown" to wait for the nodes that were shut down. The Perl stack has no such command.
const nodeWait = "node-wait"

// findNodeWaits returns the excuses for those events of the combination that are a "cluster shutdown".
func (c Combination) findNodeWaits(m *measure.Measurement) (found []excuse) {
	if c.first.name == clusterShutdown {
		found = findNodeWait(m, 0)
	}
	if c.second.name == clusterShutdown {
		found = append(found, findNodeWait(m, c.gap)...)
	}
	return found
}

// findNodeWait excuses that wait only for a node that the cluster still counted as a member at its shutdown.
func findNodeWait(m *measure.Measurement, shutdown int) []excuse {
	expected := slices.Concat(m.At(shutdown-detectionTime).Members(), m.At(shutdown).Members())
	lacksOne := func(now measure.Moment) bool {
		return slices.ContainsFunc(expected, func(node string) bool { return !now.Machine(node).Member })
	}
	runsGuests := func(now measure.Moment) bool {
		return slices.ContainsFunc(now, func(n measure.Machine) bool { return len(n.Guests) > 0 })
	}
	quorum := firstSecond(m, shutdown+switchedOffFor, hasQuorum)
	started := firstSecond(m, quorum, runsGuests)
	lastLacking := lastSecond(m, started, lacksOne)
	if lastLacking < quorum {
		return nil
	}
	return []excuse{{reason: acceptedCost(nodeWait), from: quorum, to: lastLacking + joinTime, limit: faults.StartWait}}
}
