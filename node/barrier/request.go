package barrier

import (
	"slices"

	"pveha/internal/ha"
)

// request is one run of the barrier: a nonce, and what the nodes have written since.
//
// Invariant: everything in nodes was read from a replica that had the nonce both before and afterwards.
type request struct {
	until    ha.Instant // when silent nodes have had the time to fence themselves
	complete bool       // see [ha.Replies.Complete]
	nonce    string     // "" until it is written
	sent     ha.Instant // when that was
	probed   ha.Instant // when the probe was written; 0: not yet
	nodes    map[string]reply
}

// reply is what has been seen of one node since the request.
type reply struct {
	answer    *ha.Answer // the latest one; nil if it has not answered
	lastWrite ha.Instant // when its status was last seen to be newer than the request; 0: never

	// A node that does not answer may still show by its writes that it shares the files.
	stamps       *writeStamps // as they were last seen
	statusTime   ha.Epoch     // in its LRM status; 0 if it has none
	writes       int          // how often they have changed
	statusWrites int          // how often the time in its LRM status has

	perlLike       bool // its generation
	ended          bool // its LRM has announced its exit
	continuedAlone bool // it has continued without this node, and has not seen it return

	// A fencing that was already in the files may be an old one, which a join has brought back.
	seenUnfenced bool
	fenced       bool // a master has fenced it after that
}

// writeStamps has the timestamps that change whenever a daemon of a node writes.
type writeStamps struct{ lrm, lock, master ha.Epoch }

// answers reports whether a status answers the requests with the digest echo, as far as the local node is concerned.
func answers(status *ha.LRMStatus, echo, local string) bool {
	return status.Answer.Echo == echo && !slices.Contains(status.Answer.Left, local)
}

// begin records that the request has been written.
func (r *request) begin(nonce string, now ha.Instant) {
	r.nonce = nonce
	r.sent = now
	r.nodes = map[string]reply{}
}

func (r *request) isAnsweredBy(node string) bool { return r.nodes[node].answer != nil }

// observe records the answers and other writes in a reading of the files.
func (r *request) observe(v view, f files) {
	echo := f.requests.digest()
	for node, status := range f.statuses {
		seen := r.nodes[node]
		switch {
		case v.isOffline(node):
			seen.observeFencing(node, f.master)
		case f.damaged[node]:
		case node == v.local:
			if answers(status, echo, v.local) {
				seen.answer = &status.Answer
			}
			seen.observeLocalMaster(node, f.master)
		default:
			seen.observeMember(node, echo, v, f)
		}
		r.nodes[node] = seen
	}
}

func (r *reply) observeFencing(node string, master *ha.ManagerStatus) {
	if master.MasterNode == "" {
		return
	}
	away := master.Fenced[node].Away
	r.fenced = away && r.seenUnfenced
	r.seenUnfenced = r.seenUnfenced || !away
}

// observeLocalMaster counts the status writes of a pve-ha-go master on this node.
func (r *reply) observeLocalMaster(local string, master *ha.ManagerStatus) {
	rewritten := r.stamps != nil && r.stamps.master != master.Timestamp
	if rewritten && master.MasterNode == local && master.TracksProtection() {
		r.writes++
	}
	r.stamps = &writeStamps{master: master.Timestamp}
}

// observeMember records the answer of another online node or, if it has not answered, whether it has written anything.
func (r *reply) observeMember(node, echo string, v view, f files) {
	status := f.statuses[node]
	r.perlLike = generationOf(status) == perlLike
	r.statusTime = status.Timestamp
	r.ended = status.HasEnded()
	r.continuedAlone = slices.Contains(status.Answer.Left, v.local)
	rewritten := r.stamps != nil && r.stamps.lrm != status.Timestamp
	if answers(status, echo, v.local) {
		rewritten = rewritten || r.answer == nil
		r.answer = &status.Answer
	}
	if r.answer != nil {
		if rewritten {
			r.lastWrite = v.now
		}
		r.stamps = &writeStamps{lrm: status.Timestamp}
		return
	}
	lock, known := f.locks[node]
	if !known {
		return
	}
	stamps := writeStamps{lrm: status.Timestamp, lock: lock}
	if f.master.MasterNode == node {
		stamps.master = f.master.Timestamp
	} else if r.stamps != nil {
		stamps.master = r.stamps.master
	}
	if r.stamps != nil && stamps != *r.stamps {
		r.writes++
	}
	r.stamps = &stamps
	if r.perlLike {
		r.observePerlLike(status, rewritten, v.now)
	}
}

// observePerlLike determines whether the status of an LRM without barrier support is newer than the request. Its
// first write may conclude a round that began earlier, so it takes two. The Perl LRM starts guests as soon as it has
// its lock, but reports that it is active only at the end of that round.
func (r *reply) observePerlLike(status *ha.LRMStatus, rewritten bool, now ha.Instant) {
	if rewritten {
		r.statusWrites++
	}
	switch {
	case status.State == ha.LRMWaitForAgentLock && r.stamps.lock >= status.Timestamp:
		r.lastWrite = 0
	case rewritten && r.statusWrites >= 2:
		r.lastWrite = now
	}
}

// hasReached reports whether a node has the files up to the request. That is known from its answer, or from the given
// number of later writes. For a node whose daemons do not run, it is enough that it has stayed online for longer than
// corosync and pmxcfs can be wrong about a member.
//
// A node that has this one in [ha.Answer.Left] considers itself the last survivor until the request reaches it. Its
// first write may have been in flight by then, so it always takes two.
func (r *request) hasReached(m membership, node string, writes int) bool {
	seen := r.nodes[node]
	stayedOnline := m.isOnline(node) && m.now.Sub(max(r.sent, m.stableSince)) > m.maxStall()
	switch {
	case node == m.local, stayedOnline:
		return true
	case seen.continuedAlone:
		return seen.writes >= 2
	}
	return seen.answer != nil || seen.writes >= writes
}
