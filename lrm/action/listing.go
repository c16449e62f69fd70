package action

import (
	"slices"

	"pveha/internal/ha"
)

// Listing is what another node says about a guest.
type Listing struct {
	ha.Presence
	Node   string
	Online bool
	// Silent means that its LRM has not written for so long that an open watchdog has reset the node.
	Silent bool
	// Seen is since when this node has seen the listing, by its monotonic clock.
	Seen ha.Epoch
	// Current means that the node has a current answer to the latest roll call.
	Current bool
	// Void means that it has a QEMU of a migration from this node, and will never resume it.
	Void bool
	// Claimed marks a listing that comes from a [ha.Claim], and Unprotected is that of the claim.
	Claimed, Unprotected bool
}

// mayRun reports whether the guest may run on that node, although its configuration is not there.
//
// A node that is offline had the configuration of its own guests. If that has left it, the node was
// proven dead, or has moved the guest itself.
func (l Listing) mayRun() bool {
	own := l.Role == ha.RoleOwn || l.Role == ha.RoleStarting
	return l.Claimed || !l.Silent && (l.Online || !own) && (l.Role == ha.RoleIncoming || !l.Hollow())
}

// Holder returns a node because of which a guest must not be started, or "". The start is wanted since a
// time. An empty QEMU that has not been listed after that may have got the guest meanwhile.
func Holder(others []Listing, wanted ha.Epoch) string {
	holds := func(l Listing) bool {
		return l.mayRun() || !l.Silent && l.State == ha.RunStateEmpty && l.Seen <= wanted
	}
	if i := slices.IndexFunc(others, holds); i >= 0 {
		return others[i].Node
	}
	return ""
}
