package safety

import "pveha/internal/ha"

// During a live migration the guest may be on either node, whatever the files say: the source may
// have moved the configuration in its own replica only. A service whose source is lost is therefore
// assigned to its target, and is recovered from there if the target is lost too.
//
// These functions accept a nil LRM status.

// MayHaveGuest reports whether the guest may be on the node of an LRM. No pve-ha-go LRM sends it before the target
// has listed it.
func MayHaveGuest(lrm *ha.LRMStatus, sid ha.SID) bool {
	if !lrm.ListsGuests() {
		return true
	}
	_, listed := lrm.Guests[sid]
	return listed
}

// TargetAcknowledged reports whether the LRM at the target has acknowledged a migration with its
// watchdog open. It then keeps the watchdog open until it withdraws the acknowledgement, and for as
// long as it has the guest.
func TargetAcknowledged(lrm *ha.LRMStatus, uid string) bool {
	return uid != "" && lrm.ListsGuests() && lrm.HasAcknowledged(uid)
}

// KeepsTarget reports whether a service keeps its migration target when it enters a state. It then
// keeps its UID too, because the target's acknowledgement of that UID may be the last thing that
// the target wrote.
func KeepsTarget(sid ha.SID, s *ha.ServiceStatus, to ha.ServiceState) bool {
	return sid.Type() == "vm" && s.ArrivesAt(s.Target) && to.BeingFenced()
}
