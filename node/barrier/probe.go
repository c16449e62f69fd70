package barrier

import "pveha/internal/ha"

// A node whose daemons are stopped cannot answer, but corosync can show that it has the request. A node
// sends only while it holds the token, and the token comes back only if every member has passed it on. So a
// node that can no longer send has its writes alone for one hold of the token, and after that its writes
// block until a new membership has formed.
//
// The probe is a second write, some seconds after the request. If it succeeds without blocking, the
// request has reached every node that is still online afterwards.
//
// A network that loses messages but passes the token can deceive the probe. So it counts only for nodes whose
// LRM has ended. The alternative is a reset of the last node when the daemons are stopped everywhere.

// probeDelay is the time from the request to the probe, in seconds. On real corosync a node that could not
// send had its writes alone for less than a second.
const probeDelay = 5

// needsProbe reports whether the probe is due.
func (r *request) needsProbe(now ha.Instant) bool {
	if r.probed != 0 || now.Sub(r.sent) <= probeDelay {
		return false
	}
	for _, seen := range r.nodes {
		if seen.ended {
			return true
		}
	}
	return false
}

// stayedAfterProbe reports whether a node whose LRM has ended is still online after the probe. pmxcfs needs
// a moment to show a new membership.
func (in inputs) stayedAfterProbe(node string) bool {
	membersReadAfterProbe := in.request.probed != 0 && in.now > in.request.probed+1
	return in.request.nodes[node].ended && in.isOnline(node) && membersReadAfterProbe
}

// reachedByProbe reports whether the probe shows that a node has the files up to the request. It says nothing
// about a node that may still be waiting for the files after a join.
func (in inputs) reachedByProbe(node string, answeredSinceJoin bool) bool {
	lastJoin := in.joinEnds - ha.LockLifetime
	hasFiles := answeredSinceJoin || in.request.sent.Sub(lastJoin) > in.maxStall()
	return hasFiles && in.stayedAfterProbe(node)
}

// hasNothingNewer reports whether a node without an LRM can count as having answered right after a join. Its
// report shows that these files have the last write of that LRM, so it has started no guest that they lack.
func (in inputs) hasNothingNewer(node string) bool {
	version := trustedReport(in.statuses[node])
	hasLastWrite := version != 0 && version == in.reports.firstHand[node]
	return hasLastWrite && in.stayedAfterProbe(node) && in.reports.haveArrived(in.membership)
}
