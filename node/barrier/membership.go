package barrier

import "pveha/internal/ha"

// membership is the latest view of the cluster, and what this process remembers of the earlier ones. All times are
// from the monotonic clock.
type membership struct {
	view
	quorateSince ha.Instant            // the start of the current period of quorum
	stableSince  ha.Instant            // the last change of the members, or quorateSince if that is later
	joinEnds     ha.Instant            // the lifetime of a lock after the last change that may have replaced the files
	lastOnline   map[string]ha.Instant // when each node was last seen online
}

// change is the difference between two views. Each value has the consequences of the lower ones too.
type change int

const (
	unchanged change = iota
	departure        // nodes have left
	join             // a node may have joined, and its files may have replaced the local ones
	newQuorum        // other nodes may have had quorum without this one
)

// classify compares a view with the latest one. lostQuorum says whether the node was found without quorum in between.
func (m membership) classify(v view, lostQuorum bool) change {
	mayHaveMissedALoss := v.now.Sub(m.now) > v.maxStall()
	becameMinority := v.version != m.version && v.isMinority() || v.memberless && !m.memberless
	switch {
	case m.online == nil, lostQuorum, mayHaveMissedALoss, becameMinority:
		return newQuorum
	case v.joinedSince(m.view), m.memberless && !v.memberless:
		return join
	case v.version != m.version:
		return departure
	}
	return unchanged
}

// advance makes a view the latest one.
func (m *membership) advance(v view, c change) {
	m.view = v
	if c >= departure {
		m.stableSince = v.now
	}
	if c >= join && !v.alwaysConsistent() {
		m.joinEnds = v.now + ha.LockLifetime
	}
	if c >= newQuorum {
		m.quorateSince = v.now
	}
	for node, online := range v.online {
		if online {
			m.lastOnline[node] = v.now
		}
	}
}

// seenSince reports whether this process has seen a node online at or after a time.
func (m membership) seenSince(node string, since ha.Instant) bool {
	at, seen := m.lastOnline[node]
	return seen && at >= since
}

// staysMemberless reports whether the list of members has been incomplete for longer than a start of pmxcfs explains.
func (m membership) staysMemberless() bool { return m.memberless && m.now.Sub(m.stableSince) >= slack }

// isLost reports whether a node is offline, and was seen so recently that it may still run guests.
func (m membership) isLost(node string) bool {
	return m.isOffline(node) && m.seenSince(node, m.now-SelfFenceTimeout+1) && !m.alwaysConsistent()
}
