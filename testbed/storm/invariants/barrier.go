package invariants

import (
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// A node must not start guests while other nodes may have continued without it. The simulation
// determines this independently of the files, from the node's faults and the corosync votes.

// barrierWait is the most recent period in which a node may have had to wait for absent nodes.
type barrierWait struct {
	interrupted bool // it has been without quorum or a daemon, and the others have not all been back since
	until       time.Duration
}

// lookForBarrierWait is called every second.
func (v *nodeRecord) lookForBarrierWait() {
	now := v.n.Cluster.Loop.Now()
	stands := func(d *cluster.Daemon) bool { return d == nil || d.Frozen() || !d.HasReadStatus }
	answers := func(m *cluster.Node) bool {
		// The Perl LRM writes nothing once it has lost its lock (work in its LRM.pm).
		mute := m.Stacks[cluster.NameLRM] == scenario.Perl && !stands(m.LRM) && m.LRM.State() == string(ha.LRMLostAgentLock)
		return !mute && !stands(m.LRM) && m.Delay == 0 && max(m.StallEnd(), m.WritesFailUntil) <= now
	}
	absent := slices.DeleteFunc(slices.Clone(v.n.Cluster.Nodes), func(m *cluster.Node) bool {
		return m == v.n || m.Emu.Member() && v.n.Cluster.Reaches(v.n, m) && answers(m)
	})
	// The corosync of a node whose pmxcfs is stopped can give quorum to a minority.
	withFiles := slices.DeleteFunc(slices.Clone(v.n.Cluster.Nodes), func(m *cluster.Node) bool { return m != v.n && (!m.Emu.Member() || !v.n.Cluster.Reaches(v.n, m)) })
	switch d := &v.barrierWait; {
	case !v.n.Emu.Member() || !v.n.Cluster.HaveQuorum(withFiles) || stands(v.n.CRM) || stands(v.n.LRM) || v.n.StallEnd() > now:
		d.interrupted, d.until = true, now
	case d.interrupted && (v.n.WritesFailUntil > now || v.n.Delay > 0): // it cannot write its barrier request
		d.until = now
	case !v.n.Cluster.HaveQuorum(absent):
		d.interrupted = d.interrupted && now-d.until < answerTime
	case d.interrupted:
		d.until = now
	}
}

// answerTime is how long connected nodes may take to pass the sync barrier: two rounds of the Perl
// daemons.
const answerTime = 20 * time.Second

// waitIsJustified reports whether the members are waiting for a node that may have newer files, and
// have asked the administrator for help.
func (r *recovery) waitIsJustified(absent *cluster.Node) bool {
	member := r.a.c.Quorate()
	return member != nil && r.a.of(member).barrierWait.interrupted && r.a.of(absent).loss.asked && !absent.Confirmed
}
