package availability

import "pveha/testbed/storm/measure"

// bootsAlone is an accepted cost: a node of a pair that boots alone and is not the survivor waits for its peer or
// for the administrator, even if it was away too briefly for the peer to take over.
const bootsAlone = "pair-node-boots-alone"

// findLoneNodes finds where a node of a pair gets quorum without its peer, and cannot know what the peer has done
// meanwhile.
func findLoneNodes(m *measure.Measurement) (found []excuse) {
	if len(m.At(0)) != pairSize {
		return nil
	}
	var survivor string
	waitEnds := 0 // when the last wait of the survivor ends, if it keeps its quorum
	for _, n := range m.At(0) {
		if n.Alone {
			survivor = n.Name
		}
	}
	for second, moment := range m.Timeline {
		for i, n := range moment {
			if !n.Member {
				continue
			}
			before, peer := m.At(second - 1)[i], moment[1-i].Name
			peerLeaves := m.At(second - 1)[1-i].Member && !moment[1-i].Member // corosync may never show that
			wasWithPeer := before.Member && !before.Alone
			switch {
			case peerLeaves && justJoined(m, peer, second):
				found = append(found, awaitPeer(m, n.Name, peer, second)...)
			case !n.Alone:
				if moment[1-i].Member {
					survivor = ""
				}
			case wasWithPeer && justJoined(m, peer, second):
				found = append(found, awaitPeer(m, n.Name, peer, second)...)
			case wasWithPeer && staysAlone(m, n.Name, second), len(n.Guests) > len(before.Guests):
				survivor = n.Name
			case before.Member:
			case survivor != n.Name:
				found = append(found, awaitPeer(m, n.Name, peer, second)...)
			case mustOutwaitPeer(m, n.Name, second, waitEnds):
				waitEnds = second + selfFencingWait
				found = append(found, excuse{reason: hazard(peerConfirmedMeanwhile), from: second, to: waitEnds})
			}
		}
	}
	return found
}

// mustOutwaitPeer reports whether the peer of a survivor that regains quorum may be running guests. That is so after
// a long absence, and after any absence that interrupts such a wait, because the peer can then get quorum again.
func mustOutwaitPeer(m *measure.Measurement, survivor string, second, waitEnds int) bool {
	left := lastSecond(m, second-1, isMember(survivor))
	return second-left > shortAbsence || left < waitEnds-noticeTime
}

// awaitPeer excuses the time until the peer returns, or is confirmed off if it does not. It excuses nothing if the
// node has only lost its quorum briefly.
func awaitPeer(m *measure.Measurement, node, peer string, from int) []excuse {
	end := firstSecond(m, from, isMember(peer))
	if end == len(m.Timeline) {
		end = from + confirmationWait
	}
	wait := excuse{from: from - detectionTime, to: end + noticeTime, call: peer}
	together := lastTogether(m, from)
	switch {
	case secondsAway(m, node, together, from) > shortAbsence:
		wait.reason = hazard(peerContinuedAlone)
	case m.At(together).Machine(node).Boot != m.At(from).Machine(node).Boot:
		wait.reason = acceptedCost(bootsAlone)
	default:
		return nil
	}
	return []excuse{wait}
}

// lastTogether returns the last second, up to a given one, in which all nodes had been together for joinTime.
func lastTogether(m *measure.Measurement, second int) int {
	isIncomplete := func(m measure.Moment) bool { return !isComplete(m) }
	for second > 0 && firstSecond(m, second-joinTime, isIncomplete) <= second {
		second--
	}
	return second
}

// secondsAway counts the seconds in which a node cannot write to the cluster.
func secondsAway(m *measure.Measurement, node string, from, to int) (away int) {
	for _, moment := range m.Timeline[from:to] {
		if n := moment.Machine(node); !n.Member || n.Disconnected {
			away++
		}
	}
	return away
}

// justJoined reports whether an absent node has been with the others for less than joinTime, the last time that it was.
func justJoined(m *measure.Measurement, node string, second int) bool {
	second = lastSecond(m, second, isMember(node))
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
