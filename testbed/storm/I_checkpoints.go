package storm

import "pveha/internal/ha"

// The checks in this file are made by events of a scenario, at a time when the cluster must have reached a state.

// beginCalm notes that all faults end now.
func (a *audit) beginCalm() { a.recovery.calm = a.c.loop.Now() }

// checkSettled checks what must hold when there have been no faults for a while.
func (a *audit) checkSettled() { a.recovery.settled() }

// checkRecovered checks that no protected guest remains on a node that has been offline for a long time.
func (a *audit) checkRecovered() { a.recovery.recovered() }

// expectRecovery requires that the guests of a node, which is about to fail, are recovered in time.
func (a *audit) expectRecovery(n *node) { a.recovery.expectRecovery(n) }

// checkRuns checks that a guest runs now.
func (a *audit) checkRuns(sid ha.SID) {
	if a.c.runsOn(sid) == nil {
		a.violated(Runs, "%s does not run", sid)
	}
}

// checkEvacuated checks that no started guest runs on a node.
func (a *audit) checkEvacuated(n *node) { a.evacuations.requireEmpty(n) }

// limitEvacuations allows each guest so many evacuations from now on.
func (a *audit) limitEvacuations(limit int) { a.evacuations.allow(limit) }

// checkShutDown checks that the cluster is safe to switch off.
func (a *audit) checkShutDown() { a.policies.safe() }

// checkStartedUp checks that the guests run again after a shutdown of the cluster.
func (a *audit) checkStartedUp() { a.policies.back() }

// needsAdministrator reports whether an absent node has services, or a daemon has asked to confirm that it is off.
func (a *audit) needsAdministrator(n *node) bool { return a.hasServices(n) || a.of(n).loss.asked }
