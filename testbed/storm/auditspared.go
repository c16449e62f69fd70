package storm

import (
	"slices"
	"time"

	"pveha/internal/ha"
)

const (
	// aftermath is how long after a fault of its own a node may be reset or switched off: its
	// watchdog has to run out, or a device acts late.
	aftermath = 2 * time.Minute
	// breather is how long a node must be able to write for two hangs not to count as one.
	breather = 3 * time.Second
	// settleTime is how long after a restart of corosync or pmxcfs a second one is a fault.
	settleTime = 30 * time.Second
)

// health says whether a node has to survive.
type health struct {
	struck    time.Duration // the end of its last own fault, which may lie ahead
	restarted time.Duration // its corosync or pmxcfs
	hang      trouble       // in which it could not write
	fenced    bool          // it is in state fence
	deserved  bool          // that began after a fault of its own
}

// strike notes a fault of the node itself that lasts for d.
func (n *node) strike(d time.Duration) *node {
	n.health.struck = max(n.health.struck, n.c.loop.Now()+d)
	return n
}

// explained returns the longest hang that faults of other nodes explain: two rounds of corosync,
// and the time in which pmxcfs does not try to join again.
func (h *History) explained() time.Duration { return h.hang(2) + h.corosync().timing().Reconnect }

// lookAtHealth is called every second.
func (n *node) lookAtHealth() {
	now := n.c.loop.Now()
	ails := func(d *daemon) bool { return d == nil || d.stopping || d.Frozen() }
	if !n.power || n.shutdown != "" || ails(n.crm) || ails(n.lrm) || n.delay > 0 ||
		max(n.stalledUntil, n.hangsUntil, n.writesFailUntil) > now || n.hasLinkDown() {
		n.strike(0)
	}
	n.lookAtFencing()
	if n.emu.Writable() {
		return
	}
	hang := &n.health.hang
	if now-hang.end > breather {
		hang.begin = now
	}
	if hang.end = now; !n.outlasts(now - hang.begin + time.Second) {
		hang.fatal = now
	}
}

// outlasts reports whether a node has to survive a hang. A daemon of the Perl stack has 60 seconds and no grace
// period, which is too little for two rounds of a large cluster. "ha-manager doctor" says so.
func (n *node) outlasts(hang time.Duration) bool {
	perl := n.stacks[nameCRM] == Perl || n.stacks[nameLRM] == Perl
	return hang <= n.c.history.explained() && (!perl || ha.Timeouts{Client: ha.DefaultClientTimeout}.Outlasts(hang))
}

// lookAtFencing counts a fencing for a fault of the node as part of that fault, as long as a guest runs
// there: its LRM has to let the watchdog run out. A fencing outlasts the aftermath if masters change.
func (n *node) lookAtFencing() {
	h, status := &n.health, n.c.audit.status
	fenced := status != nil && status.NodeStatus[n.name] == ha.NodeFence
	if fenced && !h.fenced {
		h.deserved = n.ailedLately()
	}
	if h.fenced = fenced; fenced && h.deserved && len(n.guests) > 0 {
		n.strike(0)
	}
}

// ailedLately reports whether a node is in the aftermath of a fault of its own.
func (n *node) ailedLately() bool {
	last := max(n.health.struck, n.health.hang.fatal)
	if n.c.fencing.DelayGiven {
		last = max(last, n.absence.fatal)
	}
	return n.c.loop.Now()-last <= aftermath
}

// hasLinkDown reports whether a node lacks a link, and that is not the fault of the other end. With
// two_node, nothing can tell.
func (n *node) hasLinkDown() bool {
	either := n.c.history.corosync().TwoNode
	return n.isCutOff() || len(n.c.cut) > 0 &&
		slices.ContainsFunc(n.c.nodes, func(m *node) bool { return (either || !m.isCutOff()) && !n.c.reaches(n, m) })
}

// spares checks a node that is about to be reset or switched off.
func (a *audit) spares(n *node, why string) {
	if !n.ailedLately() {
		a.violated(Spared, "%s is %s", n.name, why)
	}
}
