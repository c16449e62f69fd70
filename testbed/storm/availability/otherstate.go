package availability

import (
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/measure"
)

// pve-ha-go reacts to the first event within a second, and the Perl stack within 10 to 30. So the second event may
// take away a node that has already received a guest, become master or opened its watchdog with one stack, and not
// yet with the other. The Perl stack suffers the same harm if the event comes a little later.

// leaveTime is how many seconds a node needs to leave the cluster after an event, even by a clean shutdown.
const leaveTime = 30

// otherState is what the second event has hit only with pve-ha-go.
type otherState struct {
	excuses []excuse // one failover for each guest that is affected
	armed   []string // the nodes whose watchdog was open
}

// findOtherState compares the nodes that the second event takes away. gap is the second of that event.
func findOtherState(native, perl *measure.Measurement, gap int) (found otherState) {
	failover := excuse{from: gap, to: len(native.Timeline), limit: selfFencingWait}
	event := time.Duration(gap) * time.Second
	for _, n := range native.AtEvents[event] {
		if !n.Member || firstSecond(native, gap, isAbsent(n.Name)) > gap+leaveTime {
			continue
		}
		withPerl := perl.AtEvents[event].Machine(n.Name)
		for _, failover.guest = range slices.Concat(without(n.Guests, withPerl.Guests), without(n.Migrating, withPerl.Migrating)) {
			found.excuses = append(found.excuses, failover)
		}
		if n.Master && !withPerl.Master {
			found.excuses = append(found.excuses, excuse{from: gap, to: gap + leaveTime + selfFencingWait, limit: selfFencingWait})
			for _, failover.guest = range findDownGuests(native, gap) { // the recovery that this master had begun
				found.excuses = append(found.excuses, failover)
			}
		}
		if n.Protected && !withPerl.Protected {
			found.armed = append(found.armed, n.Name)
		}
	}
	return found
}

// findEarlierQuorumLoss finds the guests that are still down when a shutdown ends the quorum. The Perl stack takes
// longer for the same shutdown, and may start them in that time. They then run while the cluster has no quorum.
func findEarlierQuorumLoss(native, perl *measure.Measurement) (found []excuse) {
	for second := 1; second < len(native.Timeline); second++ {
		lost := hasQuorum(native.At(second-1)) && !hasQuorum(native.At(second))
		lostLaterWithPerl := hasQuorum(perl.At(second)) && !hasQuorum(perl.At(second+leaveTime))
		if !lost || !lostLaterWithPerl {
			continue
		}
		outage := excuse{from: second, to: firstSecond(native, second, hasQuorum)}
		for _, outage.guest = range findDownGuests(native, second-1) {
			found = append(found, outage)
		}
	}
	return found
}

// findEarlierDisarm finds the guests that are down on both stacks when pve-ha-go is disarmed. The Perl stack takes
// longer for the same command, and may start them in that time. They then run while HA is disarmed.
func findEarlierDisarm(native, perl *measure.Measurement) (found []excuse) {
	begin := firstSecond(native, 0, isDisarmed)
	disarmedLaterWithPerl := !isDisarmed(perl.At(begin-1)) && isDisarmed(perl.At(begin+leaveTime))
	if begin == len(native.Timeline) || !disarmedLaterWithPerl {
		return nil
	}
	isArmed := func(m measure.Moment) bool { return !isDisarmed(m) }
	disarm := excuse{from: begin, to: firstSecond(native, begin, isArmed)}
	for _, disarm.guest = range findDownGuests(native, begin) {
		if perl.At(begin).Host(disarm.guest).Name == "" {
			found = append(found, disarm)
		}
	}
	return found
}

func isDisarmed(m measure.Moment) bool {
	return slices.ContainsFunc(m, func(n measure.Machine) bool { return n.Disarmed })
}

// survivesOnlyWithoutWatchdog reports whether quorum is lost for good on both stacks, and a reset has ended a guest that
// the Perl stack runs without a watchdog.
func survivesOnlyWithoutWatchdog(native, perl *measure.Measurement, sid ha.SID) bool {
	lastWithPerl := perl.At(len(perl.Timeline))
	if hasQuorum(lastWithPerl) || lastWithPerl.Host(sid).Protected {
		return false
	}
	return slices.ContainsFunc(native.Resets, func(reset measure.NodeSecond) bool {
		endsGuest := native.At(reset.Second-1).Host(sid).Name == reset.Node
		return endsGuest && firstSecond(native, reset.Second, hasQuorum) == len(native.Timeline)
	})
}

func findDownGuests(m *measure.Measurement, second int) []ha.SID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.Down)), func(sid ha.SID) bool { return m.At(second).Host(sid).Name != "" })
}

// perlWatchdogTimeout is after how many seconds without quorum the Perl stack resets a node.
const perlWatchdogTimeout = 60

// hadLongerOutage reports whether a node was without quorum for longer than the Perl stack survives, and was spared
// that with the Perl stack only because the other nodes went down or returned at other times.
func hadLongerOutage(native, perl *measure.Measurement, reset measure.NodeSecond) bool {
	const within = 100 // seconds before the reset
	outage := func(m *measure.Measurement) (seconds int) {
		for second := reset.Second - within; second < reset.Second; second++ {
			if n := m.At(second).Machine(reset.Node); n.Protected && !n.Member {
				seconds++
			}
		}
		return seconds
	}
	withPerl := outage(perl)
	return outage(native) > perlWatchdogTimeout && 0 < withPerl && withPerl < perlWatchdogTimeout
}

func without(guests, others []ha.SID) []ha.SID {
	return slices.DeleteFunc(slices.Clone(guests), func(sid ha.SID) bool { return slices.Contains(others, sid) })
}
