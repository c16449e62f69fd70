package doctor

import (
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse/pvecfg"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// The checks of the setting start-alone.

// StartAlone is the name of the check that is [Finding.Undecided] until the administrator has chosen a value.
const StartAlone = "start-alone"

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
		found := x.addFindingAt(store.FenceOptionsFile, 0, "with 'start-alone: 1', a node that boots alone continues after %d s, as the Perl stack does: %s."+
			" With 0 it waits for the other node, a fence device or {'ha-manager fence confirm'}", ha.LockLifetime, platform.Text(startAloneRisk))
		if replicated, _ := x.replicatedGuests(); x.offersStartAlone() && len(replicated) > 0 {
			found.Text += ". " + x.StartAloneAdvice()
		}
	case c.WaitForAll() || split == "" && !x.eitherPartMayHaveQuorum():
	case split != "" || !x.read(store.FenceOptionsFile):
		x.addFinding("%s", waits)
	case x.fencing.StartAloneGiven:
		x.addFinding("%s. %s", waits, x.StartAloneAdvice())
	default:
		found := x.addFinding("a choice is open. With pve-ha-go, %s. With 'start-alone: 1' the node continues after %d s, as the Perl stack does, but then %s."+
			" %s. Choose with {'ha-manager fence options set --start-alone 1'}, or with 0 to keep the wait",
			waits, ha.LockLifetime, platform.Text(startAloneRisk), x.StartAloneAdvice())
		found.Undecided = true
	}
}

// offersStartAlone reports whether both values of the setting are reasonable in this cluster.
func (f *Facts) offersStartAlone() bool {
	c := f.fencing.Corosync
	if split, _ := c.Split(); split != "" || c.Agreed() || c.WaitForAll() {
		return false
	}
	return f.eitherPartMayHaveQuorum()
}

// StartAloneAdvice recommends the setting, or says what it risks for the disks of the HA guests.
func (f *Facts) StartAloneAdvice() string {
	replicated, known := f.replicatedGuests()
	switch {
	case len(replicated) > 0:
		subject := string(replicated[0]) + " is"
		if len(replicated) > 1 {
			subject = fmt.Sprintf(platform.Text("%d HA {guests} are"), len(replicated))
		}
		return subject + platform.Text(" replicated: with 'start-alone: 1', a {guest} may start from an old replica and lose what it has written on the other node")
	case !known:
		return platform.Text("Whether an HA {guest} is replicated is not known: with 'start-alone: 1', such a {guest} may start from an old replica")
	}
	return platform.Text("No HA {guest} is replicated, so none can start from an old replica: 'start-alone: 1' is recommended")
}

// replicatedGuests returns the HA guests that have a replication job, and whether the files show that there are no
// others. A disabled job counts, because it leaves its replica behind.
func (f *Facts) replicatedGuests() (sids []ha.SID, known bool) {
	jobs := pvecfg.Parse(pvecfg.ReplicationFile, string(f.Contents[pvecfg.ReplicationFile]))
	hasJob := map[string]bool{}
	for id := range jobs.Sections {
		guest, _, _ := strings.Cut(id, "-")
		hasJob[guest] = true
	}
	for _, sid := range sorted(f.Resources.ByID) {
		if hasJob[sid.Name()] {
			sids = append(sids, sid)
		}
	}
	return sids, f.read(pvecfg.ReplicationFile, store.ResourcesFile) && len(jobs.Problems) == 0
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
		x.addFindingAt(store.FenceOptionsFile, 0, "with 'start-alone: 1', a node that is alone continues after %d s, but with '%s' the other node keeps its quorum and"+
			" is not reset: both may run the same {guest}, and the changes of one are lost", ha.LockLifetime, split)
	}
}
