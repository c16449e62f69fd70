package simulator

import "pveha/internal/ha"

// Two delays of a real cluster with default settings, in seconds. The simulator has them only with
// [Options.RealDelays], because the recorded scenarios were made without.
const (
	// corosyncTimeout is how long three nodes take to drop one that has fallen silent.
	corosyncTimeout = 8
	// deviceTimeout is how long softdog takes to reset a node after the multiplexer has stopped updating it.
	deviceTimeout = 10
)

// resetAfter returns how long a client of the watchdog can be silent before its node is reset.
func (h *hardware) resetAfter() ha.Seconds {
	if h.realDelays {
		return watchdogTimeout + deviceTimeout - 1 // checkWatchdogs resets a second after its limit
	}
	return watchdogTimeout
}

// noteNetworkChange keeps a node that has lost its network in the membership until corosync would drop it.
func (h *hardware) noteNetworkChange(n *node) {
	n.memberUntil = 0
	if h.realDelays && !n.network {
		n.memberUntil = h.now + corosyncTimeout
	}
}

// dropSilentMembers changes the membership for the nodes whose time in it has run out.
func (h *hardware) dropSilentMembers() {
	for _, n := range h.nodes {
		if n.memberUntil != 0 && n.memberUntil <= h.now {
			n.memberUntil = 0
			h.changes++
			h.wake(daemonCRM, daemonLRM)
		}
	}
}
