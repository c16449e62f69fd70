package fence

import (
	"slices"

	"pveha/internal/ha"
)

// During a live migration the guest may be on either node, whatever the files say: the source may have
// moved the configuration in its own copy alone. So a service whose source is lost goes to its target, and
// is recovered from there if that is lost too. The status of an LRM may be nil.

// ListsProtected reports whether an LRM lists its guests, and mends what a migration leaves.
func ListsProtected(lrm *ha.LRMStatus) bool { return lrm != nil && lrm.Guests != nil }

// MayHaveGuest reports whether the guest may be on the node of an LRM. No LRM of ours sends it before the target
// has listed it.
func MayHaveGuest(lrm *ha.LRMStatus, sid ha.SID) bool {
	if !ListsProtected(lrm) {
		return true
	}
	_, listed := lrm.Guests[sid]
	return listed
}

// HasResult reports whether the LRM of a target has answered an order with its watchdog open. It then keeps
// that open until the answer is withdrawn, and over the guest in any case.
func HasResult(lrm *ha.LRMStatus, uid string) bool {
	return uid != "" && ListsProtected(lrm) && slices.Contains(lrm.Guards, uid)
}

// KeepsTarget reports whether a service keeps its target when it enters a state. It then keeps its order too,
// as the answer of the target may be all that is left of that node.
func KeepsTarget(sid ha.SID, s *ha.ServiceStatus, to ha.ServiceState) bool {
	return sid.Type() == "vm" && s.ArrivesAt(s.Target) && (to == ha.Fence || to == ha.Recovery)
}
