package availability

import (
	"slices"

	"pveha/internal/ha"
	"pveha/testbed/storm/measure"
)

// A combination may be worse than with the Perl stack where the cluster cannot distinguish it from a hazard: a
// scenario in the directory "hazards", in which the Perl stack runs a guest twice. The functions here find such
// situations in the state of the simulated machines. They do not look at what the daemons say, and each excuses only
// the seconds that the hazard explains.

// The hazards that a combination can match.
const (
	peerContinuedAlone     = "pair-peer-continued-alone"
	peerConfirmedMeanwhile = "pair-peer-confirmed-meanwhile"
	unprotectedGuest       = "lost-node-has-no-watchdog"
)

var combinationHazards = []string{peerContinuedAlone, peerConfirmedMeanwhile, unprotectedGuest}

// Times in seconds.
const (
	// selfFencingWait is the time that a node gets to fence itself, and for the start of a guest after that.
	selfFencingWait = 125
	// confirmationWait also covers the notification of the administrator, and the response.
	confirmationWait = 135
	// noticeTime is how long a member needs to notice and record that another has left.
	noticeTime = 5
	// joinTime is how long the daemons need to verify their files after a join.
	joinTime = 10
	// detectionTime is how long corosync needs to drop a node.
	detectionTime = 15
	// shortAbsence is too short for the peer in a pair to take over. The daemons allow 110 seconds, but
	// count from their last write.
	shortAbsence = 95
)

// excuse explains a part of a run.
type excuse struct {
	reason   reason // the zero value if the stacks were merely in different states
	from, to int    // the seconds in which a guest may be down
	limit    int    // for how many of them; 0 for all
	guest    ha.SID // "" for all
	call     string // the node about which the administrator may be called
}

func (e excuse) covers(sid ha.SID, second int) bool {
	return (e.guest == "" || e.guest == sid) && e.from <= second && second < e.to
}

// findHazards returns the excuses for our run.
func findHazards(native, perl *measure.Measurement) []excuse {
	return slices.Concat(findLoneNodes(native), findUnprotectedGuests(native, native), findUnprotectedGuests(native, perl))
}

// firstSecond returns the first second from a given one in which a condition holds, or the end of the run.
func firstSecond(m *measure.Measurement, from int, holds func(measure.Moment) bool) int {
	for from < len(m.Timeline) && !holds(m.At(from)) {
		from++
	}
	return from
}

// lastSecond returns the last second up to a given one in which a condition holds, or 0.
func lastSecond(m *measure.Measurement, second int, holds func(measure.Moment) bool) int {
	for second > 0 && !holds(m.At(second)) {
		second--
	}
	return second
}

func isMember(node string) func(measure.Moment) bool {
	return func(m measure.Moment) bool { return m.Machine(node).Member }
}

func isAbsent(node string) func(measure.Moment) bool {
	return func(m measure.Moment) bool { return !m.Machine(node).Member }
}

// hasQuorum reports whether enough members are running. A minority remains members until corosync has noticed the loss.
func hasQuorum(m measure.Moment) bool { return 2*len(m.Members()) >= len(m) }

// findUnprotectedGuests finds the guests whose node is lost while it runs them without a watchdog, on one of the
// stacks. The Perl stack recovers them without knowing that they have stopped, and pve-ha-go asks the administrator.
func findUnprotectedGuests(native, run *measure.Measurement) (found []excuse) {
	for second := 1; second < len(run.Timeline); second++ {
		for _, n := range run.At(second - 1) {
			if !n.Member || n.Protected || run.At(second).Machine(n.Name).Member {
				continue
			}
			back := firstSecond(native, second+noticeTime, isMember(n.Name))
			wait := excuse{reason: hazard(unprotectedGuest), from: second, to: back + noticeTime, limit: confirmationWait}
			if run == native {
				wait.call = n.Name
			}
			for _, wait.guest = range n.Guests {
				found = append(found, wait)
			}
		}
	}
	return found
}
