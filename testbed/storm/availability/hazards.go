package availability

import (
	"slices"

	"pveha/internal/ha"
	"pveha/testbed/storm/measure"
)

// A combination may be worse than with the Perl stack only where the cluster cannot distinguish it from a hazard: a
// scenario in the directory "hazards", in which the Perl stack runs a guest twice. The functions here find such
// situations in the state of the simulated machines. They do not look at what the daemons say, and each excuses only
// the seconds that the hazard explains.

// The hazards that a combination can match.
const (
	peerContinuedAlone     = "pair-peer-continued-alone"
	peerConfirmedMeanwhile = "pair-peer-confirmed-meanwhile"
	absentNodeHadQuorum    = "absent-node-had-quorum"
	rollbackAfterBlackout  = "rollback-beside-an-absent-node"
	unprotectedGuest       = "lost-node-has-no-watchdog"
	unseenReturn           = "absent-node-returned-unseen"
)

var combinationHazards = []string{
	peerContinuedAlone, peerConfirmedMeanwhile, absentNodeHadQuorum, rollbackAfterBlackout, unprotectedGuest, unseenReturn,
}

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
	// shortAbsence is how long the survivor of a pair may be away without a wait. The daemons allow 110 seconds, but
	// count from their last write.
	shortAbsence = 95
)

// excuse explains a part of a run.
type excuse struct {
	hazard   string // "" if the stacks were merely in different states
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
	return slices.Concat(findLoneNodes(native), findAbsences(native), findUnprotectedGuests(native, native), findUnprotectedGuests(native, perl))
}

// firstSecond returns the first second from a given one in which a condition holds, or the end of the run.
func firstSecond(m *measure.Measurement, from int, holds func(measure.Moment) bool) int {
	for from < len(m.Timeline) && !holds(m.At(from)) {
		from++
	}
	return from
}

func isMember(node string) func(measure.Moment) bool {
	return func(m measure.Moment) bool { return m.Machine(node).Member }
}

func isAbsent(node string) func(measure.Moment) bool {
	return func(m measure.Moment) bool { return !m.Machine(node).Member }
}

// hasQuorum reports whether enough members are running. A minority remains members until corosync has noticed the loss.
func hasQuorum(m measure.Moment) bool { return 2*len(m.Members()) >= len(m) }

// findLoneNodes finds where a node of a pair gets quorum without its peer. It cannot know what the peer has done
// meanwhile, unless it was the last one running and has been away only briefly.
func findLoneNodes(m *measure.Measurement) (found []excuse) {
	if len(m.At(0)) != pairSize {
		return nil
	}
	var survivor string
	lastMember := map[string]int{}
	for second, moment := range m.Timeline {
		for i, n := range moment {
			if !n.Member {
				continue
			}
			before, peer := m.At(second - 1)[i], moment[1-i].Name
			away := second - lastMember[n.Name]
			lastMember[n.Name] = second
			peerLeaves := m.At(second - 1)[1-i].Member && !moment[1-i].Member // corosync may never show that
			switch {
			case peerLeaves && justJoined(m, peer, second):
				found = append(found, awaitPeer(m, peer, second))
			case !n.Alone:
				if moment[1-i].Member {
					survivor = ""
				}
			case before.Member && !before.Alone && justJoined(m, peer, second):
				found = append(found, awaitPeer(m, peer, second))
			case before.Member && !before.Alone && staysAlone(m, n.Name, second), len(n.Guests) > len(before.Guests):
				survivor = n.Name
			case before.Member:
			case survivor != n.Name:
				found = append(found, awaitPeer(m, peer, second))
			case away > shortAbsence:
				found = append(found, excuse{hazard: peerConfirmedMeanwhile, from: second, to: second + selfFencingWait})
			}
		}
	}
	return found
}

// awaitPeer excuses the time until the peer returns, or is confirmed off if it does not.
func awaitPeer(m *measure.Measurement, peer string, from int) excuse {
	end := firstSecond(m, from, isMember(peer))
	if end == len(m.Timeline) {
		end = from + confirmationWait
	}
	return excuse{hazard: peerContinuedAlone, from: from - detectionTime, to: end + noticeTime, call: peer}
}

// justJoined reports whether an absent node has been with the others for less than joinTime, the last time that it was.
func justJoined(m *measure.Measurement, node string, second int) bool {
	for second > 0 && !m.At(second).Machine(node).Member {
		second--
	}
	for i := second - joinTime; i <= second; i++ {
		if n := m.At(i).Machine(node); !n.Member || n.Alone {
			return true
		}
	}
	return false
}

// staysAlone reports whether an active LRM has the time to record that its peer has left.
func staysAlone(m *measure.Measurement, node string, from int) bool {
	return firstSecond(m, from, func(m measure.Moment) bool { return !m.Machine(node).Alone || !m.Machine(node).Protected }) > from+noticeTime
}

// findAbsences examines each absence of each node.
func findAbsences(m *measure.Measurement) (found []excuse) {
	for _, n := range m.At(0) {
		for left := firstSecond(m, 0, isAbsent(n.Name)); left < len(m.Timeline); {
			back := firstSecond(m, left, isMember(n.Name))
			a := absence{m, n.Name, left}
			found = slices.Concat(found, a.findUncertainties(back), a.findBlurredChanges(back))
			left = firstSecond(m, back, isAbsent(n.Name))
		}
	}
	return found
}

// absence is a time in which a node is no member.
type absence struct {
	run  *measure.Measurement
	node string
	left int
}

// findUncertainties finds where the cluster regains quorum while the node may still be running, and a member may have given
// it quorum in the meantime. There is no uncertainty left once the cluster has had quorum for the self-fencing timeout.
func (a absence) findUncertainties(back int) (found []excuse) {
	hasVoted := map[string]bool{} // since the node has left
	quorate := 1                  // the seconds for which the cluster has had quorum
	for second := a.left; second < back && quorate < selfFencingWait+detectionTime; second++ {
		members := a.run.At(second).Members()
		regained := quorate == 0 && hasQuorum(a.run.At(second))
		returns := slices.ContainsFunc(members, func(node string) bool { return hasVoted[node] })
		wait := excuse{from: second, to: second + selfFencingWait}
		switch {
		case !regained:
		case !a.wasSeen(second) && (returns || !a.leftTogether(members)):
			wait.hazard = rollbackAfterBlackout
			found = append(found, wait)
		case returns:
			wait.hazard = absentNodeHadQuorum
			for _, wait.guest = range a.run.At(a.left - 1).Machine(a.node).Guests {
				found = append(found, wait)
			}
		}
		for _, node := range members {
			hasVoted[node] = true
		}
		quorate++
		if !hasQuorum(a.run.At(second)) {
			quorate = 0
		}
	}
	return found
}

// findBlurredChanges finds where another node reboots so quickly that its leaving and joining cannot both be seen,
// while the absent node may still be running. The members then count changes that may as well have been its return.
func (a absence) findBlurredChanges(back int) (found []excuse) {
	for second := a.left; second < min(back, a.left+detectionTime+selfFencingWait); second++ {
		for _, n := range a.run.At(second) {
			earlier := a.run.At(second - detectionTime - noticeTime).Machine(n.Name)
			joins := n.Member && !a.run.At(second-1).Machine(n.Name).Member
			if !joins || earlier.Boot == 0 || earlier.Boot == n.Boot {
				continue
			}
			wait := excuse{hazard: unseenReturn, from: second, to: second + selfFencingWait}
			for _, wait.guest = range a.run.At(a.left - 1).Machine(a.node).Guests {
				found = append(found, wait)
			}
		}
	}
	return found
}

// wasSeen reports whether another node has had the time to record that the node left, as of a later second.
func (a absence) wasSeen(second int) bool {
	if justJoined(a.run, a.node, a.left) {
		return false
	}
	noticed := min(a.left+detectionTime+noticeTime, second)
	for _, n := range a.run.At(a.left - 1) {
		stayedUp := a.run.At(second).Machine(n.Name).Boot == n.Boot
		if n.Member && n.Name != a.node && (stayedUp || a.run.At(noticed).Machine(n.Name).Member && noticed < second) {
			return true
		}
	}
	return false
}

// leftTogether reports whether the members went down at the same time as the node, as in a blackout of a whole cluster.
// One of them can then tell that none of the others has been running since.
func (a absence) leftTogether(members []string) bool {
	leftThen := func(node string) bool {
		return a.run.At(a.left-1).Machine(node).Member && a.run.At(a.left).Machine(node).Boot == 0
	}
	return !slices.ContainsFunc(members, func(node string) bool { return !leftThen(node) })
}

// findUnprotectedGuests finds the guests whose node is lost while it runs them without a watchdog, on one of the
// stacks. The Perl stack recovers them without knowing that they have stopped, and pve-ha-go asks the administrator.
func findUnprotectedGuests(native, run *measure.Measurement) (found []excuse) {
	for second := 1; second < len(run.Timeline); second++ {
		for _, n := range run.At(second - 1) {
			if !n.Member || n.Protected || run.At(second).Machine(n.Name).Member {
				continue
			}
			back := firstSecond(native, second+noticeTime, isMember(n.Name))
			wait := excuse{hazard: unprotectedGuest, from: second, to: back + noticeTime, limit: confirmationWait}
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
