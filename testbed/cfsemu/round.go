package cfsemu

import (
	"slices"
	"time"
)

// network is the corosyncs of all nodes. It forms their rings, counts their votes and orders the messages.
type network struct {
	*scheduler
	cfg     *Config
	nodes   []*corosync // by ID
	listed  []*corosync // those in corosync.conf, by ID
	forming *formation  // new rings are about to be formed
	seq     uint64      // of the last call that has sent messages
}

// corosync is that of one node.
type corosync struct {
	*host
	pmxcfs     *pmxcfs // its client
	running    bool
	accepts    time.Time // from when on it accepts connections
	side       int       // nodes with the same number can reach each other
	mutedUntil time.Time
	ring       []*corosync // the current ring, by ID
	voted      bool        // the ring has quorum
	expected   int         // votes, if the administrator has set them

	waitsForAll, noQDevice, overlooked bool
}

// formation is a pending change of the rings by corosync. If a ring is broken, it takes a round:
// first its nodes wait for the token, then for a consensus on who is left.
type formation struct {
	at        time.Time
	broke     time.Time // zero: no ring is broken, they only merge
	tokenLost time.Time // until then a broken ring can continue as if nothing had happened
	links     []int     // as they were last seen, see network.links
	// apart has the pairs of nodes of one ring that can no longer stay in it, even if they reach
	// each other again.
	apart map[[2]*corosync]bool
}

// tokenAge is how long ago a node has last seen the token when a ring breaks: with three nodes
// changes were measured to block for 7.98 s, and the timeouts add up to 8.03 s.
const tokenAge = 50 * time.Millisecond

// timeouts returns those of the token and of the consensus (exec/totemconfig.c).
func (net *network) timeouts() (token, consensus time.Duration) {
	t := net.cfg.Timing
	if t.Token <= 0 {
		return 0, 0
	}
	token = t.Token + time.Duration(max(len(net.listed)-2, 0))*t.TokenCoefficient
	return token - tokenAge, token * 12 / 10
}

// links returns for each node the lowest ID that its corosync can reach, or 0.
func (net *network) links() []int {
	links := make([]int, len(net.nodes))
	for i, n := range net.nodes {
		if n.running {
			links[i] = 1 + slices.IndexFunc(net.nodes, func(m *corosync) bool { return m.running && m.side == n.side })
		}
	}
	return links
}

// hears reports whether a node of the ring of n still answers as a member of that ring.
func (n *corosync) hears(m *corosync) bool {
	f := n.net.forming
	return m.running && m.side == n.side && m.ring != nil && (f == nil || !f.apart[[2]*corosync{n, m}])
}

// blocked reports whether changes of n have to wait, because a node in its ring does
// not answer and no new ring has been formed yet.
func (n *corosync) blocked() bool {
	return n.net.forming != nil && n.broken()
}

func (n *corosync) broken() bool {
	return slices.ContainsFunc(n.ring, func(m *corosync) bool { return !n.hears(m) })
}

// muted reports whether the changes of n succeed on it alone.
func (n *corosync) muted() bool { return n.mutedUntil.After(n.net.now) && n.blocked() }

// signOff takes a node out of its ring at once, unless that is broken anyway.
func (net *network) signOff(n *corosync) {
	if net.forming != nil && !net.forming.broke.IsZero() {
		net.topologyChanged(0)
		return
	}
	net.install(func(a, b *corosync) bool { return slices.Contains(a.ring, b) && b != n })
	net.topologyChanged(0)
}

// topologyChanged schedules the forming of new rings: after a round if one is broken, else after
// merge. This never happens earlier than already scheduled, and not at all if the rings fit.
func (net *network) topologyChanged(merge time.Duration) {
	if net.forming == nil {
		net.forming = &formation{apart: map[[2]*corosync]bool{}}
	}
	f, links := net.forming, net.links()
	late := !f.broke.IsZero() && !net.now.Before(f.tokenLost)
	if late {
		f.separate(net.nodes)
	}
	again := late && f.disturbed(net.nodes, links)
	f.links = links
	at := net.now.Add(merge)
	switch broken := slices.ContainsFunc(net.nodes, (*corosync).broken); {
	case !broken && !slices.ContainsFunc(net.nodes, func(n *corosync) bool { return !slices.Equal(n.ring, net.reach(n)) }):
		net.forming = nil
		net.goOn()
		return
	case !broken:
		if !f.broke.IsZero() { // mended in time; other nodes still wait to join
			f.at, f.broke = time.Time{}, time.Time{}
			net.goOn()
		}
	case f.broke.IsZero():
		f.broke = net.now
		at = net.beginRound(f)
	case again:
		// A node that returns or dies during the consensus makes it begin again. With five
		// nodes and a round of 10.9 s, changes were seen to block for 15.3 and 16.3 s.
		token, consensus := net.timeouts()
		at = net.awaitVote(f, net.now.Add(token+consensus))
	default:
		at = f.at
	}
	net.formAt(f, at)
}

// separate notes the nodes that did not reach each other when the token was lost, or since.
func (f *formation) separate(nodes []*corosync) {
	for _, n := range nodes {
		for _, m := range n.ring {
			if f.links[n.id-1] != f.links[m.id-1] {
				f.apart[[2]*corosync{n, m}] = true
			}
		}
	}
}

// disturbed reports whether a node of a broken ring now reaches other nodes than before.
func (f *formation) disturbed(nodes []*corosync, links []int) bool {
	for i, n := range nodes {
		for j := range nodes {
			if (f.links[i] == f.links[j]) != (links[i] == links[j]) && n.broken() {
				return true
			}
		}
	}
	return false
}

// beginRound returns when the round ends that begins now.
func (net *network) beginRound(f *formation) time.Time {
	token, consensus := net.timeouts()
	f.tokenLost = net.now.Add(token)
	for _, n := range net.nodes {
		f.tokenLost = later(f.tokenLost, n.mutedUntil)
	}
	return net.awaitVote(f, f.tokenLost.Add(consensus))
}

// awaitVote returns when changes continue after a consensus. Corosync holds them until a QDevice
// has voted (votequorum_sync_process in exec/votequorum.c).
func (net *network) awaitVote(f *formation, consensus time.Time) time.Time {
	if !net.cfg.Quorum.QDevice {
		return consensus
	}
	return later(consensus.Add(net.cfg.Timing.Vote), f.broke.Add(net.cfg.Timing.Heartbeat))
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func (net *network) formAt(f *formation, at time.Time) {
	f.at = later(f.at, at)
	if !f.at.After(net.now) {
		net.form()
		return
	}
	net.schedule(f.at, func() {
		if net.forming == f && !f.at.After(net.now) {
			net.form()
		}
	})
}

// goOn lets the rings continue as they are. What a muted node has sent is sent again.
func (net *network) goOn() {
	for _, n := range net.nodes {
		unseen := n.pmxcfs.unseen
		n.pmxcfs.unseen, n.mutedUntil, n.overlooked = nil, time.Time{}, false
		if len(unseen) > 0 {
			net.sendTo(slices.DeleteFunc(slices.Clone(n.pmxcfs.group), func(m *pmxcfs) bool { return m == n.pmxcfs }), unseen)
		}
	}
	net.countVotes()
	net.regroup() // all nodes see those that have started in the meantime
	net.resume()
	net.broadcast()
}

// form forms the rings that the network and the processes allow, with all consequences:
// quorum, groups, synchronization, waiting calls.
func (net *network) form() {
	if net.cfg.Local {
		for _, n := range net.nodes {
			n.pmxcfs.quorate = n.pmxcfs.state == StateRunning
		}
		net.broadcast()
		return
	}
	if slices.ContainsFunc(net.nodes, func(n *corosync) bool {
		return slices.ContainsFunc(n.ring, func(m *corosync) bool { return !n.hears(m) && m.running && m.side == n.side })
	}) {
		// A node that is back leaves and joins in one moment: "Members joined: 5 left: 5".
		net.install(func(a, b *corosync) bool { return slices.Contains(a.ring, b) && a.hears(b) })
	}
	net.forming = nil
	net.install(func(a, b *corosync) bool { return a.side == b.side && !a.overlooked && !b.overlooked })
	overlooked := slices.ContainsFunc(net.nodes, func(n *corosync) bool { return n.overlooked })
	net.goOn()
	if overlooked {
		net.topologyChanged(net.cfg.Timing.Heal)
	}
}

// install gives every corosync a new ring of the nodes that are together with it.
func (net *network) install(together func(a, b *corosync) bool) {
	rings := make([][]*corosync, len(net.nodes))
	for i, n := range net.nodes {
		for _, m := range net.nodes {
			if n.running && m.running && (m == n || together(n, m)) {
				rings[i] = append(rings[i], m)
			}
		}
	}
	for i, n := range net.nodes {
		n.pmxcfs.flush()
		n.ring, n.pmxcfs.unseen = rings[i], nil
	}
	net.countVotes()
	net.regroup()
}
