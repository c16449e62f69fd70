package storm

import (
	"slices"
	"time"

	"pveha/internal/ha"
)

// A node must not start guests while other nodes may have continued without it. The simulation
// determines this independently of the files, from the node's faults and the corosync votes.

// doubt is the most recent period in which a node may have had to wait for absent nodes.
type doubt struct {
	interrupted bool // it has been without quorum or a daemon, and the others have not all been back since
	until       time.Duration
}

// lookForDoubt is called every second.
func (v *vitals) lookForDoubt() {
	now := v.n.c.loop.Now()
	stands := func(d *daemon) bool { return d == nil || d.Frozen() || !d.informed }
	answers := func(m *node) bool {
		// The Perl LRM writes nothing once it has lost its lock (work in its LRM.pm).
		mute := m.stacks[nameLRM] == Perl && !stands(m.lrm) && m.lrm.state() == string(ha.LRMLostAgentLock)
		return !mute && !stands(m.lrm) && m.delay == 0 && max(m.stalledUntil, m.writesFailUntil) <= now
	}
	absent := slices.DeleteFunc(slices.Clone(v.n.c.nodes), func(m *node) bool { return m == v.n || m.emu.Member() && v.n.c.reaches(v.n, m) && answers(m) })
	// The corosync of a node whose pmxcfs is stopped can give quorum to a minority.
	withFiles := slices.DeleteFunc(slices.Clone(v.n.c.nodes), func(m *node) bool { return m != v.n && (!m.emu.Member() || !v.n.c.reaches(v.n, m)) })
	switch d := &v.doubt; {
	case !v.n.emu.Member() || !v.n.c.haveQuorum(withFiles) || stands(v.n.crm) || stands(v.n.lrm) || v.n.stalledUntil > now:
		d.interrupted, d.until = true, now
	case d.interrupted && (v.n.writesFailUntil > now || v.n.delay > 0): // it cannot write its barrier request
		d.until = now
	case !v.n.c.haveQuorum(absent):
		d.interrupted = d.interrupted && now-d.until < answerTime
	case d.interrupted:
		d.until = now
	}
}

// answerTime is how long connected nodes may take to pass the sync barrier: two rounds of the Perl
// daemons.
const answerTime = 20 * time.Second

// waitsRightly reports whether the members are waiting for a node that may have newer files, and
// have asked the administrator for help.
func (r *recovery) waitsRightly(absent *node) bool {
	member := r.a.c.quorate()
	return member != nil && r.a.of(member).doubt.interrupted && r.a.of(absent).loss.asked && !absent.confirmed
}
