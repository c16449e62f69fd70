package invariants

import (
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// Allowances in addition to the estimate of "ha-manager fence status". Each is documented in
// docs/design/fencing.md.
const (
	pollSlack  = 5 * time.Second           // a CRM polls every other second, and both lock and status have to be written
	secondLock = 2 * time.Second           // a lost master has two locks; each is taken one poll after its expiry request
	agentSlack = 3 * 2 * cluster.AgentTime // the three calls of a device
	perlRounds = 25 * time.Second          // until a Perl master notices that the node is fenced
	perlMaster = 75 * time.Second          // such a master begins the fence delay anew when it takes over
	// startSlack is the time for a start, which may be slow and fail, on a node whose LRM was idle.
	startSlack = 4 * time.Minute
)

// recovery checks that every wanted guest runs again, and measures how long that takes.
type recovery struct {
	a             *Audit
	faultsEndedAt time.Duration // end of all faults
	missing       time.Duration // when a wanted guest was last seen not running
	took          []time.Duration
}

// expectRecovery is called when a node of a settled cluster is about to fail. Its guests must
// leave it in the time that "ha-manager fence status" gives now, and then run, without help.
func (r *recovery) expectRecovery(n *cluster.Node) {
	text, err := n.Emu.IPC().Config(store.LRMStatusFile(n.Name))
	if err != nil || r.a.status == nil {
		return
	}
	lrm, err := ha.ParseLRMStatus("lrm_status", text)
	r.a.c.Must(err)
	estimate := r.a.c.Fencing.Estimate(n.Name, r.a.status, lrm)
	if slices.ContainsFunc(slices.Collect(maps.Values(n.Devices.Faults)), func(fault string) bool { return fault != cluster.DeviceWorks }) {
		estimate.Seconds = estimate.Fallback
	}
	// If the node's clock was set back, its lock timestamps may be newer than its status, and the
	// master does not rely on its self-fencing timeout.
	if r.a.c.Scenario.CorosyncSettings().TwoNode && estimate.Method == fence.ByDevice && n.Clocks.SetBack {
		estimate.Seconds += fence.LongDelay
		if n == r.a.c.Master() { // nor is its manager lock broken
			estimate.Seconds = max(estimate.Seconds, ha.LockLifetime)
		}
	} else if n.Clocks.SetBack && !r.a.c.Scenario.CorosyncSettings().TwoNode || n == r.a.c.Master() && r.a.c.HasPerlCRM() {
		byLock := ha.Seconds(ha.LockLifetime)
		if n.Clocks.SetBack {
			byLock = max(byLock, estimate.Fallback) // a slow watchdog outlasts the lock
		}
		estimate.Method, estimate.Seconds, estimate.Fallback = fence.ByLock, byLock, byLock
	}
	within := time.Duration(estimate.Seconds)*time.Second + r.slack(n)
	for _, sid := range slices.Sorted(maps.Keys(n.Guests)) {
		if s := r.a.serviceOn(sid, n); s == nil || s.State != ha.Started || !s.Running {
			continue
		}
		if r.a.meetsObstacles(sid) {
			r.expectDetour(sid)
			continue
		}
		if r.a.status.TracksProtection() && !r.a.status.IsProtected(sid) {
			r.a.violated(InTime, "%s runs on %s of a settled cluster, and is not protected", sid, n.Name)
		}
		if estimate.Seconds == 0 || estimate.Fallback == 0 && estimate.Method == fence.ByBoth {
			r.expectWait(n, sid)
			continue
		}
		expectDeparture := func(after time.Duration) (hasLeft bool) {
			hasLeft = r.a.c.Quorate() != nil && !slices.Contains(r.a.c.FilesOn(sid), n.Name)
			if !hasLeft {
				r.a.blame(r.a.blameForOutage(), InTime, "%s is still on %s after %.0f s, which was to be fenced %s", sid, n.Name, after.Seconds(), estimate)
			}
			return hasLeft
		}
		r.a.c.Loop.After(within, func() { expectDeparture(within) })
		untilStart := within + startSlack + r.a.policies.orderSlack(within+startSlack)
		r.a.c.Loop.After(untilStart, func() {
			if r.a.c.RunsOn(sid) == nil && expectDeparture(untilStart) {
				r.a.violated(InTime, "%s has left %s, and does not run", sid, n.Name)
			}
		})
	}
}

// expectWait is for a guest on a node whose lock is not a fencing confirmation, as with two_node.
// Unless a device confirms that the node is off, the guest must stay, and the status must show that
// it waits for the administrator. With "fencing: both", a device that finds the node already off
// does not confirm the fencing.
func (r *recovery) expectWait(n *cluster.Node, sid ha.SID) {
	failed := r.a.c.Loop.Now()
	r.a.c.Loop.After(startSlack, func() {
		if stays := slices.Contains(r.a.c.FilesOn(sid), n.Name); stays && !r.a.status.AwaitsConfirmation(sid) || !stays && n.Devices.ReportedOff < failed {
			r.a.violated(InTime, "%s does not wait on %s for a confirmation", sid, n.Name)
		}
	})
}

// slack returns how much later than estimated the guests of a node may be taken from it.
func (r *recovery) slack(n *cluster.Node) time.Duration {
	slack, master := pollSlack, r.a.c.Master()
	if n.HasDevices() {
		slack += agentSlack
	}
	switch {
	case n == master && r.a.c.HasPerlCRM():
		return slack + perlMaster + perlRounds
	case n == master && n.HasDevices():
		return slack + agentSlack // first for the manager lock, then for that of the LRM
	case n == master:
		return slack + secondLock
	case master.Stacks[cluster.NameCRM] == scenario.Perl:
		return slack + perlRounds
	}
	return slack
}

// recovered checks that no protected guest remains on a node that has been offline for a long time.
// It runs before the simulated administrator intervenes.
func (r *recovery) recovered() {
	if r.a.status == nil || r.a.status.Disarm != nil {
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(r.a.status.ServiceStatus)) {
		s := r.a.status.ServiceStatus[sid]
		n := r.a.c.ByName[s.Node]
		switch {
		case n == nil || !n.StaysOff && !n.StaysCutOff, s.State == ha.Stopped, s.State == ha.Freeze, s.State == ha.Error, r.waitIsJustified(n):
		case r.a.meetsObstacles(sid): // see checkRunsIfItCan
		case !r.a.status.TracksProtection() || s.Guarded && !r.a.c.Scenario.CorosyncSettings().TwoNode: // with two_node, a lock does not confirm fencing
			r.a.blame(r.a.blameForOutage(), InTime, "%s is still on %s, in state %s", sid, n.Name, s.State)
		case !r.a.status.AwaitsConfirmation(sid):
			r.a.blame(r.a.blameForOutage(), InTime, "%s waits for %s in state %s, and the status does not say so", sid, n.Name, s.State)
		}
	}
}

// awaitsConfirmation reports whether a service rightly waits for a confirmation that was not given.
func (r *recovery) awaitsConfirmation(sid ha.SID) bool {
	if !r.a.status.AwaitsConfirmation(sid) {
		return false
	}
	n := r.a.c.ByName[r.a.status.ServiceStatus[sid].Node]
	return !n.Confirmed && !n.Cluster.Fencing.AsLastResort().Plan(n.Name, ha.Timeouts{}).OffSuffices && (!n.Power || n.StaysCutOff)
}

// followRecovery is called every second.
func (r *recovery) followRecovery() {
	if !r.a.c.FaultFree {
		return
	}
	_, started := r.a.wanted()
	isMissing := func(sid ha.SID) bool {
		return r.a.c.RunsOn(sid) == nil && (!r.a.c.HasObstacles || r.a.ableNodes(sid) != nil)
	}
	if r.a.c.Quorate() == nil || slices.ContainsFunc(started, isMissing) {
		r.missing = r.a.c.Loop.Now()
	}
}

// settled checks what must hold when there have been no faults for a while.
func (r *recovery) settled() {
	r.took = append(r.took, max(0, r.missing-r.faultsEndedAt))
	if r.a.c.Quorate() == nil && r.a.hasCrashResets() {
		return
	}
	if r.a.c.Quorate() == nil {
		r.a.violated(Runs, "there is no quorum")
		return
	}
	r.a.checkWiringReported()
	all, started := r.a.wanted()
	for _, sid := range all {
		if files := r.a.c.FilesOn(sid); len(files) != 1 {
			r.a.violated(OnePlace, "%s is on [%s]", sid, strings.Join(files, " "))
		}
		r.lookForRemains(sid)
		r.a.commands.lookForIgnoredStop(sid)
	}
	for _, sid := range started {
		state := ha.ServiceState("unknown")
		if s := r.a.status.ServiceStatus[sid]; s != nil {
			state = s.State
		}
		runs, files := r.a.c.RunsOn(sid), r.a.c.FilesOn(sid)
		if r.a.c.HasObstacles && runs == nil && !r.awaitsConfirmation(sid) {
			r.a.checkRunsIfItCan(sid)
			continue
		}
		if (len(runs) != 1 || !slices.Equal(runs, files)) && !r.awaitsConfirmation(sid) {
			r.a.blame(r.a.blameForUnsettled(sid), Runs, "%s runs on [%s], its configuration is on [%s], its state is %s",
				sid, strings.Join(runs, " "), strings.Join(files, " "), state)
		}
	}
}

// lookForRemains checks that a settled cluster has no QEMU without a guest, and no lock without a task.
func (r *recovery) lookForRemains(sid ha.SID) {
	if r.a.c.ForeignMigration[sid] || r.a.status.ServiceStatus[sid] == nil || r.awaitsConfirmation(sid) || r.a.c.Migrates(sid) {
		return
	}
	for _, n := range r.a.c.Nodes {
		hasRemains := n.Emu.Member() && n.IdleQEMUs[sid] != nil || n.HasLocked(sid)
		if hasRemains && n.CanRunGuests() {
			r.a.violated(Runs, "a migration of %s has left a QEMU or its lock on %s", sid, n.Name)
		}
	}
}
