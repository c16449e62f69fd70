package storm

import (
	"time"

	"pveha/internal/ha"
)

const (
	// aftermath is how long after a fault of its own a node may be reset or switched off: its
	// watchdog has to run out, or a device acts late.
	aftermath = 2 * time.Minute
	// breather is how long a node must be able to write between two hangs for them to count
	// separately.
	breather = 3 * time.Second
	// settleTime is how long after a restart of corosync or pmxcfs a second one is a fault.
	settleTime = 30 * time.Second
)

// health holds the facts that decide whether a node must be spared a reset.
type health struct {
	struck    time.Duration // the end of its last own fault, which may lie ahead
	restarted time.Duration // when its corosync or pmxcfs was last restarted
	hang      trouble       // the last period in which it could not write
	fenced    bool          // it is in state fence
	deserved  bool          // the fencing began after a fault of the node itself
}

// strike notes a fault of the node itself that lasts for d.
func (v *vitals) strike(d time.Duration) {
	v.health.struck = max(v.health.struck, v.n.c.loop.Now()+d)
}

// lookAtHealth is called every second.
func (v *vitals) lookAtHealth() {
	now := v.n.c.loop.Now()
	ails := func(d *daemon) bool { return d == nil || d.stopping || d.Frozen() }
	if !v.n.power || v.n.units.shutdown != "" || ails(v.n.crm) || ails(v.n.lrm) || v.n.delay > 0 ||
		max(v.n.stalledUntil, v.n.hangsUntil, v.n.writesFailUntil) > now || v.n.hasLinkDown() {
		v.strike(0)
	}
	v.lookAtFencing()
	if v.n.emu.Writable() {
		return
	}
	hang := &v.health.hang
	if now-hang.end > breather {
		hang.begin = now
	}
	hang.end = now
	if !v.outlasts(now - hang.begin + time.Second) {
		hang.fatal = now
	}
}

// outlasts reports whether a node has to survive a hang. A daemon of the Perl stack has 60 seconds and no grace
// period, which is too little for two rounds of a large cluster. "ha-manager doctor" says so.
func (v *vitals) outlasts(hang time.Duration) bool {
	perl := v.n.stacks[nameCRM] == Perl || v.n.stacks[nameLRM] == Perl
	return hang <= v.n.c.history.explained() && (!perl || ha.Timeouts{Client: ha.DefaultClientTimeout}.Outlasts(hang))
}

// lookAtFencing extends a node's own fault for as long as the resulting fencing lasts and a guest
// still runs there, because the LRM must then let the watchdog expire. If the master changes, a
// fencing can last longer than aftermath.
func (v *vitals) lookAtFencing() {
	h, status := &v.health, v.a.status
	fenced := status != nil && status.NodeStatus[v.n.name] == ha.NodeFence
	if fenced && !h.fenced {
		h.deserved = v.ailedLately()
	}
	h.fenced = fenced
	if fenced && h.deserved && len(v.n.guests) > 0 {
		v.strike(0)
	}
}

// ailedLately reports whether a node is in the aftermath of a fault of its own.
func (v *vitals) ailedLately() bool {
	last := max(v.health.struck, v.health.hang.fatal)
	if v.n.c.fencing.DelayGiven {
		last = max(last, v.absence.fatal)
	}
	return v.n.c.loop.Now()-last <= aftermath
}

// spares checks a node that is about to be reset or switched off.
func (a *audit) spares(n *node, why string) {
	if !a.of(n).ailedLately() {
		a.blame(a.blameForReset(n), Spared, "%s is %s", n.name, why)
	}
}
