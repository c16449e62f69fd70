package storm

import (
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// Allowances in addition to the estimate of "ha-manager fence status". Each is documented in
// docs/reference/fencing.md.
const (
	lookSlack  = 5 * time.Second   // a CRM looks every other second, and both lock and status have to be written
	secondLock = 2 * time.Second   // a lost master has two locks; each is taken one poll after its expiry request
	agentSlack = 3 * 2 * agentTime // the three calls of a device
	perlRounds = 25 * time.Second  // until a Perl master notices that the node is fenced
	perlMaster = 75 * time.Second  // such a master begins the fence delay anew when it takes over
	// startSlack is the time for a start, which may be slow and fail, on a node whose LRM was idle.
	startSlack = 4 * time.Minute
)

// recovery checks that every wanted guest runs again, and measures how long that takes.
type recovery struct {
	a       *audit
	calm    time.Duration // end of all faults
	missing time.Duration // when a wanted guest was last seen not running
	took    []time.Duration
}

// expectRecovery is called when a node of a settled cluster is about to fail. Its guests must
// leave it in the time that "ha-manager fence status" gives now, and then run, without help.
func (r *recovery) expectRecovery(n *node) {
	text, err := n.emu.IPC().Config(store.LRMStatusFile(n.name))
	if err != nil || r.a.status == nil {
		return
	}
	lrm, err := ha.ParseLRMStatus("lrm_status", text)
	r.a.c.must(err)
	estimate := r.a.c.fencing.Estimate(n.name, r.a.status, lrm)
	if slices.ContainsFunc(slices.Collect(maps.Values(n.devices.faults)), func(fault string) bool { return fault != deviceWorks }) {
		estimate.Seconds = estimate.Fallback
	}
	// If the node's clock was set back, its lock timestamps may be newer than its status, and the
	// master does not rely on its self-fencing timeout.
	if r.a.c.history.corosync().TwoNode && estimate.Method == fence.ByDevice && n.clocks.setBack {
		estimate.Seconds += fence.LongDelay
		if n == r.a.c.master() { // nor is its manager lock broken
			estimate.Seconds = max(estimate.Seconds, ha.LockLifetime)
		}
	} else if n.clocks.setBack && !r.a.c.history.corosync().TwoNode || n == r.a.c.master() && r.a.c.hasPerlCRM() {
		byLock := ha.Epoch(ha.LockLifetime)
		if n.clocks.setBack {
			byLock = max(byLock, estimate.Fallback) // a slow watchdog outlasts the lock
		}
		estimate.Method, estimate.Seconds, estimate.Fallback = fence.ByLock, byLock, byLock
	}
	within := time.Duration(estimate.Seconds)*time.Second + r.slack(n)
	for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
		if s := r.a.serviceOn(sid, n); s == nil || s.State != ha.Started || !s.Running {
			continue
		}
		if r.a.status.Proofs != nil && !r.a.status.Guarded(sid) {
			r.a.violated(InTime, "%s runs on %s of a settled cluster, and is not guarded", sid, n.name)
		}
		if estimate.Seconds == 0 || estimate.Fallback == 0 && estimate.Method == fence.ByBoth {
			r.expectWait(n, sid)
			continue
		}
		r.a.c.loop.After(within, func() {
			if r.a.c.quorate() == nil || slices.Contains(r.a.c.filesOn(sid), n.name) {
				r.a.violated(InTime, "%s is still on %s after %.0f s, which was to be fenced %s", sid, n.name, within.Seconds(), estimate)
			}
		})
		r.a.c.loop.After(within+startSlack+r.a.policies.orderSlack(within+startSlack), func() {
			if r.a.c.runsOn(sid) == nil {
				r.a.violated(InTime, "%s has left %s, and does not run", sid, n.name)
			}
		})
	}
}

// expectWait is for a guest on a node whose lock is not a fencing confirmation, as with two_node.
// Unless a device confirms that the node is off, the guest must stay, and the status must show that
// it waits for the administrator. With "fencing: both", a device that finds the node already off
// does not confirm the fencing.
func (r *recovery) expectWait(n *node, sid ha.SID) {
	failed := r.a.c.loop.Now()
	r.a.c.loop.After(startSlack, func() {
		if stays := slices.Contains(r.a.c.filesOn(sid), n.name); stays && !r.a.status.WaitsForProof(sid) || !stays && n.devices.saidOff < failed {
			r.a.violated(InTime, "%s does not wait on %s for the word of a person", sid, n.name)
		}
	})
}

// slack returns how much later than estimated the guests of a node may be taken from it.
func (r *recovery) slack(n *node) time.Duration {
	slack, master := lookSlack, r.a.c.master()
	if n.hasDevices() {
		slack += agentSlack
	}
	switch {
	case n == master && r.a.c.hasPerlCRM():
		return slack + perlMaster + perlRounds
	case n == master && n.hasDevices():
		return slack + agentSlack // first for the manager lock, then for that of the LRM
	case n == master:
		return slack + secondLock
	case master.stacks[nameCRM] == Perl:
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
		n := r.a.c.byName[s.Node]
		switch {
		case n == nil || !n.dead && !n.isolated, s.State == ha.Stopped, s.State == ha.Freeze, s.State == ha.Error, r.waitsRightly(n):
		case r.a.status.Proofs == nil || s.Guarded && !r.a.c.history.corosync().TwoNode: // with two_node, a lock does not confirm fencing
			r.a.blame(r.a.blameForOutage(), InTime, "%s is still on %s, in state %s", sid, n.name, s.State)
		case !r.a.status.WaitsForProof(sid):
			r.a.blame(r.a.blameForOutage(), InTime, "%s waits for %s in state %s, and the status does not say so", sid, n.name, s.State)
		}
	}
}

// awaitsPerson reports whether a service rightly waits for a confirmation that was not given.
func (r *recovery) awaitsPerson(sid ha.SID) bool {
	if !r.a.status.WaitsForProof(sid) {
		return false
	}
	n := r.a.c.byName[r.a.status.ServiceStatus[sid].Node]
	return !n.confirmed && !n.c.fencing.Plan(n.name, ha.Timeouts{}).OffSuffices && (!n.power || n.isolated)
}

// followRecovery is called every second.
func (r *recovery) followRecovery() {
	if !r.a.c.isCalm {
		return
	}
	_, started := r.a.wanted()
	if r.a.c.quorate() == nil || slices.ContainsFunc(started, func(sid ha.SID) bool { return r.a.c.runsOn(sid) == nil }) {
		r.missing = r.a.c.loop.Now()
	}
}

// settled checks what must hold when there have been no faults for a while.
func (r *recovery) settled() {
	r.took = append(r.took, max(0, r.missing-r.calm))
	if r.a.c.quorate() == nil {
		r.a.violated(Runs, "there is no quorum")
		return
	}
	all, started := r.a.wanted()
	for _, sid := range all {
		if files := r.a.c.filesOn(sid); len(files) != 1 {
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
		runs, files := r.a.c.runsOn(sid), r.a.c.filesOn(sid)
		if (len(runs) != 1 || !slices.Equal(runs, files)) && !r.awaitsPerson(sid) {
			r.a.blame(r.a.blameForUnsettled(sid), Runs, "%s runs on [%s], its configuration is on [%s], its state is %s",
				sid, strings.Join(runs, " "), strings.Join(files, " "), state)
		}
	}
}

// lookForRemains checks that a settled cluster has no QEMU without a guest, and no lock without a task.
func (r *recovery) lookForRemains(sid ha.SID) {
	if r.a.c.othersHadPart[sid] || r.a.status.ServiceStatus[sid] == nil || r.awaitsPerson(sid) || r.a.c.migrates(sid) {
		return
	}
	for _, n := range r.a.c.nodes {
		if n.emu.Member() && n.husks[sid] != nil || n.hasLocked(sid) {
			r.a.violated(Runs, "a migration of %s has left a QEMU or its lock on %s", sid, n.name)
		}
	}
}
