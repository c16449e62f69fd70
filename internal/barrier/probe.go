package barrier

import (
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// A node whose daemons are stopped cannot answer, but corosync can show that it has the question. A node
// sends only while it holds the token, and the token comes back only if every member has passed it on. So a
// node that can no longer send has its writes alone for one hold of the token, and after that its writes
// block until a new membership has formed.
//
// The probe is a second write, some seconds after the question. If it succeeds without blocking, the
// question has reached every node that is still online afterwards.
//
// A network that loses messages but passes the token can deceive the probe. So it counts only for nodes whose
// LRM has ended. The alternative is a reset of the last node when the daemons are stopped everywhere.

// probeDelay is the time from the question to the probe, in seconds. On real corosync a node that could not
// send had its writes alone for less than a second.
const probeDelay = 5

// probe writes the probe if it is due.
func (r *Barrier) probe() {
	c := &r.call
	began := r.env.Monotonic()
	if c.probed != 0 || began-c.asked <= probeDelay || len(c.ended) == 0 {
		return
	}
	asked, err := r.env.Read(pmxcfsio.RollCallFile)
	if err != nil || !questions(asked).has(c.word) {
		return
	}
	err = r.env.Write(pmxcfsio.RollCallFile, asked)
	if now := r.env.Monotonic(); err == nil && now-began <= 1 {
		c.probed = now
	}
}

// reachedByProbe reports whether the probe shows that a node has the files up to the question. It says nothing
// about a node that may still be waiting for the files after a join.
func (r *Barrier) reachedByProbe(v view, node string) bool {
	lastJoin := r.joinEnds - ha.LockLifetime
	hasFiles := r.relisted[node] || r.call.asked-lastJoin > v.hang()+slack
	return hasFiles && r.stayedAfterProbe(v, node)
}

// hasNothingNewer reports whether a node without an LRM can count as having answered right after a join. Its
// report shows that these files have the last write of that LRM, so it has started no guest that they lack.
func (r *Barrier) hasNothingNewer(v view, node string) bool {
	if !r.stayedAfterProbe(v, node) || r.reports.failed || r.seen < r.calm+arrivalTime {
		return false
	}
	status, err := r.readStatus(node)
	return err == nil && status.Answer.Report != 0 && status.Answer.Report == r.reports.firstHand[node]
}

// stayedAfterProbe reports whether a node whose LRM has ended is still online after the probe. pmxcfs needs
// a moment to show a new membership.
func (r *Barrier) stayedAfterProbe(v view, node string) bool {
	return r.call.ended[node] && v.online[node] && r.call.probed != 0 && r.seen > r.call.probed+1
}
