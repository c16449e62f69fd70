package invariants

import (
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
)

const (
	// aftermath is how long after a fault of its own a node may be reset or switched off: its
	// watchdog has to run out, or a device acts late.
	aftermath = 2 * time.Minute
	// minPauseOfHangs is how long a node must be able to write between two hangs for them to count
	// separately.
	minPauseOfHangs = 3 * time.Second
	// settleTime is how long after a restart of corosync or pmxcfs a second one is a fault.
	settleTime = 30 * time.Second
)

// health holds the facts that decide whether a node must be spared a reset.
type health struct {
	faultEnds time.Duration // the end of its last own fault, which may lie ahead
	restarted time.Duration // when its corosync or pmxcfs was last restarted
	hang      trouble       // the last period in which it could not write
	fenced    bool          // it is in state fence
	justified bool          // the fencing began after a fault of the node itself
}

// noteFault notes a fault of the node itself that lasts for d.
func (v *nodeRecord) noteFault(d time.Duration) {
	v.health.faultEnds = max(v.health.faultEnds, v.n.Cluster.Loop.Now()+d)
}

// lookAtHealth is called every second.
func (v *nodeRecord) lookAtHealth() {
	now := v.n.Cluster.Loop.Now()
	isImpaired := func(d *cluster.Daemon) bool { return d == nil || d.Stopping || d.Frozen() }
	crmFails := isImpaired(v.n.CRM) && !v.isHarmlesslyBroken(cluster.NameCRM)
	lrmFails := isImpaired(v.n.LRM) && !v.isHarmlesslyBroken(cluster.NameLRM)
	if !v.n.Power || v.n.Units.Shutdown != "" || crmFails || lrmFails || v.n.Delay > 0 ||
		max(v.n.StallEnd(), v.n.WritesFailUntil) > now || v.n.HasLinkDown() {
		v.noteFault(0)
	}
	v.lookAtFencing()
	v.lookAtGrace()
	if v.n.Emu.Writable() {
		return
	}
	hang := &v.health.hang
	if now-hang.end > minPauseOfHangs {
		hang.begin = now
	}
	hang.end = now
	if !v.outlasts(now - hang.begin + time.Second) {
		hang.fatal = now
	}
}

// outlasts reports whether a node has to survive a hang. A daemon of the Perl stack has 60 seconds and no grace
// period, which is too little for two rounds of a large cluster. "ha-manager doctor" says so. The same holds for our LRM
// while a node of such a cluster is offline.
func (v *nodeRecord) outlasts(hang time.Duration) bool {
	hasGrace := !runsPerl(v.n) && !v.mayLackGrace()
	return hang <= v.n.Cluster.Scenario.ExplainedHang() && (hasGrace || ha.Timeouts{Client: ha.DefaultClientTimeout}.Outlasts(hang))
}

// lookAtFencing extends a node's own fault for as long as the resulting fencing lasts and a guest
// still runs there, because the LRM must then let the watchdog expire. If the master changes, a
// fencing can last longer than aftermath.
func (v *nodeRecord) lookAtFencing() {
	h, status := &v.health, v.a.status
	fenced := status != nil && status.NodeStatus[v.n.Name] == ha.NodeFence
	if fenced && !h.fenced {
		h.justified = v.hadRecentFault()
	}
	h.fenced = fenced
	if fenced && h.justified && len(v.n.Guests) > 0 {
		v.noteFault(0)
	}
}

// hadRecentFault reports whether a node is in the aftermath of a fault of its own.
func (v *nodeRecord) hadRecentFault() bool {
	last := max(v.health.faultEnds, v.health.hang.fatal)
	if v.n.Cluster.Fencing.DelayGiven {
		last = max(last, v.absence.fatal)
	}
	return v.n.Cluster.Loop.Now()-last <= aftermath
}

// checkSurvives checks a node that is about to be reset or switched off.
func (a *Audit) checkSurvives(n *cluster.Node, why string) {
	if !a.of(n).hadRecentFault() {
		a.blame(a.blameForReset(n), survivalInvariant(n), "%s is %s", n.Name, why)
	}
}
