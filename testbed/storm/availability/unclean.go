package availability

import (
	"slices"

	"pveha/testbed/storm/measure"
)

// After an unclean event, pve-ha-go gives an absent node the time to fence itself, even where a more elaborate
// protocol could show that the node is off. That is an accepted cost, and no hazard. An event is unclean if a node
// goes off without a shutdown, or loses its network.

// uncleanWait is the name of that cost in the table.
const uncleanWait = "wait-after-an-unclean-event"

// Times in seconds.
const (
	// selfFencingWait is the time that a node gets to fence itself, and for the start of a guest after that.
	selfFencingWait = 125
	// joinTime is how long the daemons need to verify their files after a join.
	joinTime = 10
	// detectionTime is how long corosync needs to drop a node.
	detectionTime = 15
)

// hasUncleanWait reports whether a join follows an unclean event while a node is absent. The event no longer counts
// once all nodes are together, or a quorum has outlasted the self-fencing timeout.
func hasUncleanWait(m *measure.Measurement) bool {
	var (
		unclean bool
		quiet   int // the seconds with quorum since the last unclean event or join
	)
	for second := 1; second < len(m.Timeline); second++ {
		before, now := m.At(second-1), m.At(second)
		quiet++
		if hasUncleanEvent(before, now) {
			unclean = true
			quiet = 0
		}
		if !hasQuorum(now) || hasJoin(before, now) {
			quiet = 0
		}
		together := isComplete(now) && quiet > joinTime
		if together || quiet > detectionTime+selfFencingWait {
			unclean = false
		}
		if unclean && hasJoin(before, now) && !isComplete(m.At(second+joinTime)) {
			return true
		}
	}
	return false
}

// hasQuorum reports whether enough members are running. A minority remains members until corosync has noticed the loss.
func hasQuorum(m measure.Moment) bool { return 2*len(m.Members()) >= len(m) }

func hasUncleanEvent(before, now measure.Moment) bool {
	return slices.ContainsFunc(now, func(n measure.Machine) bool {
		earlier := before.Machine(n.Name)
		losesNetwork := n.Disconnected && !earlier.Disconnected
		return n.Crashes > earlier.Crashes || losesNetwork
	})
}

// hasJoin reports whether a node has become a member, which includes the return of quorum.
func hasJoin(before, now measure.Moment) bool {
	return slices.ContainsFunc(now, func(n measure.Machine) bool { return n.Member && !before.Machine(n.Name).Member })
}

// isComplete reports whether all nodes are together. A disconnected one is a member until corosync has noticed.
func isComplete(m measure.Moment) bool {
	return !slices.ContainsFunc(m, func(n measure.Machine) bool { return !n.Member || n.Disconnected })
}
