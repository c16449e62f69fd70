package perlcrm

import (
	"slices"

	"pveha/internal/ha"
)

// During a live migration the guest may be on either node, whatever the files say: the source may have
// moved the configuration in its own copy alone. So a service whose source is lost goes to its target, and
// is recovered from there if that is lost too.

// target is what the LRM at the target of a migration has said. Its status may be nil.
type target struct{ *ha.LRMStatus }

// askTarget reads the status of a target anew. What it says counts only if it is read after the source has
// ended: a master may have been held up since its round began.
func askTarget(env Env, node string) target {
	status, err := env.ReadLRMStatus(node)
	if err != nil {
		return target{}
	}
	return target{status}
}

// lists reports whether that LRM lists its guests, and mends what a migration leaves.
func (t target) lists() bool { return t.LRMStatus != nil && t.Guests != nil }

// mayHave reports whether the guest may be there. No LRM of ours sends it before the target has listed it.
func (t target) mayHave(sid ha.SID) bool {
	if !t.lists() {
		return true
	}
	_, listed := t.Guests[sid]
	return listed
}

// answered reports whether that LRM has answered an order with its watchdog open. It then keeps that open
// until the answer is withdrawn, and over the guest in any case.
func (t target) answered(uid string) bool { return t.lists() && slices.Contains(t.Guards, uid) }

// keepsTarget reports whether a service keeps its target when it enters a state. It then keeps its order too,
// as the answer of the target may be all that is left of that node.
func keepsTarget(sid ha.SID, s *ha.ServiceStatus, to ha.ServiceState) bool {
	return sid.Type() == "vm" && s.ArrivesAt(s.Target) && (to == ha.Fence || to == ha.Recovery)
}
