package doctor

import (
	"slices"

	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// The checks of the setting start-alone.

// startAloneRisk is what a node risks that continues without the other.
const startAloneRisk = "it may use stale files and lose changes, and a lone node keeps its watchdog open until the other one is back or confirmed off"

// startAlone explains the setting wherever a node can have quorum when it has booted alone. Where both values are
// reasonable, it asks for the choice until the file has one.
func startAlone(x *checkRun) {
	waits := platform.Text("a node that boots alone and was not the last one running, as after a blackout, starts no {guest} until the other node is back," +
		" a fence device has found that one off, or you run {'ha-manager fence confirm'}")
	c := x.fencing.Corosync
	switch split, _ := c.Split(); {
	case c.Agreed() || x.fencing.StartAlone && split != "":
	case x.fencing.StartAlone:
		x.at(store.FenceOptionsFile, 0, "with 'start-alone: 1', a node that boots alone continues after %d s, as the Perl stack does: %s."+
			" With 0 it waits for the other node, a fence device or {'ha-manager fence confirm'}", ha.LockLifetime, platform.Text(startAloneRisk))
	case c.WaitForAll() || split == "" && !x.eitherPartMayHaveQuorum():
	case split != "" || x.fencing.StartAloneGiven || !x.read(store.FenceOptionsFile):
		x.say("%s", waits)
	default:
		found := x.say("a choice is open. With pve-ha-go, %s. To keep that, run {'ha-manager fence options set --start-alone 0'}."+
			" With 'start-alone: 1' the node continues after %d s, as the Perl stack does, but then %s",
			waits, ha.LockLifetime, platform.Text(startAloneRisk))
		found.Undecided = true
	}
}

// eitherPartMayHaveQuorum reports whether the nodes can be divided so that each part has quorum while the other
// is off. That takes a QDevice, with which all nodes have one vote, so only the sizes of the parts matter.
func (f *Facts) eitherPartMayHaveQuorum() bool {
	hasQuorum := func(part []string) bool {
		votes, needed := f.fencing.Corosync.Quorum(func(node string) bool { return slices.Contains(part, node) }, f.Nodes)
		return votes >= needed
	}
	for size := 1; size < len(f.Nodes); size++ {
		if hasQuorum(f.Nodes[:size]) && hasQuorum(f.Nodes[size:]) {
			return true
		}
	}
	return false
}

func unsafeStartAlone(x *checkRun) {
	if split, _ := x.fencing.Corosync.Split(); split != "" && x.fencing.StartAlone {
		x.at(store.FenceOptionsFile, 0, "with 'start-alone: 1', a node that is alone continues after %d s, but with '%s' the other node keeps its quorum and"+
			" is not reset: both may run the same {guest}, and the changes of one are lost", ha.LockLifetime, split)
	}
}
