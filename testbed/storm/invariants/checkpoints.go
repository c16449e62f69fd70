package invariants

import (
	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
)

// The checks in this file are made by events of a scenario, at a time when the cluster must have reached a state.

// NoteEndOfFaults notes that all faults end now.
func (a *Audit) NoteEndOfFaults() {
	a.recovery.faultsEndedAt = a.c.Loop.Now()
	a.calmMoves = map[ha.SID]int{}
	a.calmStarts = map[ha.SID]int{}
	a.calmVisits = map[location]int{}
}

// CheckSettled checks what must hold when there have been no faults for a while.
func (a *Audit) CheckSettled() { a.recovery.settled() }

// CheckRecovered checks that no protected guest remains on a node that has been offline for a long time.
func (a *Audit) CheckRecovered() { a.recovery.recovered() }

// ExpectRecovery requires that the guests of a node, which is about to fail, are recovered in time.
func (a *Audit) ExpectRecovery(n *cluster.Node) { a.recovery.expectRecovery(n) }

// CheckRuns checks that a guest runs now.
func (a *Audit) CheckRuns(sid ha.SID) {
	if a.c.RunsOn(sid) == nil {
		a.violated(Runs, "%s does not run", sid)
	}
}

// CheckEvacuated checks that no started guest runs on a node.
func (a *Audit) CheckEvacuated(n *cluster.Node) { a.evacuations.requireEmpty(n) }

// LimitEvacuations allows each guest so many evacuations from now on.
func (a *Audit) LimitEvacuations(limit int) { a.evacuations.allow(limit) }

// CheckShutDown checks that the cluster is safe to switch off.
func (a *Audit) CheckShutDown() { a.policies.safe() }

// CheckStartedUp checks that the guests run again after a shutdown of the cluster.
func (a *Audit) CheckStartedUp() { a.policies.back() }

// NeedsAdministrator reports whether an absent node has services, or a daemon has asked to confirm that it is off.
func (a *Audit) NeedsAdministrator(n *cluster.Node) bool {
	return a.hasServices(n) || a.of(n).loss.asked
}
