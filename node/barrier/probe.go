package barrier

import (
	"pveha/internal/ha"
	"pveha/internal/store"
)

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

// probe writes the probe if it is due.
func (b *Barrier) probe() {
	req := &b.request
	began := b.env.Monotonic()
	if req.probed != 0 || began-req.sent <= probeDelay || len(req.ended) == 0 {
		return
	}
	asked, err := b.env.Read(store.BarrierFile)
	if err != nil || !requestFile(asked).has(req.nonce) {
		return
	}
	err = b.env.Write(store.BarrierFile, asked)
	if now := b.env.Monotonic(); err == nil && now-began <= 1 {
		req.probed = now
	}
}

// reachedByProbe reports whether the probe shows that a node has the files up to the request. It says nothing
// about a node that may still be waiting for the files after a join.
func (b *Barrier) reachedByProbe(v view, node string) bool {
	lastJoin := b.joinEnds - ha.LockLifetime
	hasFiles := b.relisted[node] || b.request.sent-lastJoin > v.maxHang()+slack
	return hasFiles && b.stayedAfterProbe(v, node)
}

// hasNothingNewer reports whether a node without an LRM can count as having answered right after a join. Its
// report shows that these files have the last write of that LRM, so it has started no guest that they lack.
func (b *Barrier) hasNothingNewer(v view, node string) bool {
	if !b.stayedAfterProbe(v, node) || b.reports.failed || b.refreshed < b.stableSince+arrivalTime {
		return false
	}
	status, err := b.readStatus(node)
	return err == nil && status.Answer.Report != 0 && status.Answer.Report == b.reports.firstHand[node]
}

// stayedAfterProbe reports whether a node whose LRM has ended is still online after the probe. pmxcfs needs
// a moment to show a new membership.
func (b *Barrier) stayedAfterProbe(v view, node string) bool {
	membersReadAfterProbe := b.request.probed != 0 && b.refreshed > b.request.probed+1
	return b.request.ended[node] && v.online[node] && membersReadAfterProbe
}
