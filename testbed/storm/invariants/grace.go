package invariants

import (
	"slices"

	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// graceReturnTime is for how many seconds an LRM must be able to write with all nodes online, before it has to have its
// grace period again. That covers two refreshes of its lock.
const graceReturnTime = 25

// graceRule tracks whether a node has to do without its grace period, as it does in a mixed cluster while a node is offline.
type graceRule struct {
	isMixed  bool // a Perl daemon has been part of the cluster; its status file may outlast it
	returnIn int  // the seconds until the grace period is due again
}

// lookAtGrace is called every second. A node that cannot write refreshes no lock, so its last decision stands.
func (v *nodeRecord) lookAtGrace() {
	g, nodes := &v.grace, v.n.Cluster.Nodes
	g.isMixed = g.isMixed || slices.ContainsFunc(nodes, runsPerl)
	switch {
	case !g.isMixed || !v.n.Emu.Writable():
	case len(v.n.Emu.Online()) < len(nodes):
		g.returnIn = graceReturnTime
	case g.returnIn > 0:
		g.returnIn--
	}
}

// mayLackGrace reports whether the LRM of the node is entitled to have no grace period now.
func (v *nodeRecord) mayLackGrace() bool { return v.grace.returnIn > 0 }

func runsPerl(n *cluster.Node) bool {
	return n.Stacks[cluster.NameCRM] == scenario.Perl || n.Stacks[cluster.NameLRM] == scenario.Perl
}
