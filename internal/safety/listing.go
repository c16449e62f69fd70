package safety

import (
	"slices"

	"pveha/internal/ha"
)

// Listing is what another node has published about a guest.
type Listing struct {
	ha.Presence
	Node   string
	Online bool
	// Silent means that the node is known to be down, or has not written its status for so long that an open
	// watchdog has reset it.
	Silent bool
	// Seen is when this node first saw the listing, on its monotonic clock.
	Seen ha.Instant
	// Current means that the node has answered the latest sync barrier.
	Current bool
	// Void means that the node has the target process of a migration from this node, and will never resume it.
	Void bool
	// Claimed marks a listing that comes from a [ha.Claim]. Unprotected is copied from the claim.
	Claimed, Unprotected bool
}

// mayRun reports whether the guest may be running on the listing node although its configuration is not there.
//
// The listing of an offline node does not count if that node had the configuration at the time. The configuration
// can only have left because the node was fenced or moved the guest itself.
func (l Listing) mayRun() bool {
	own := l.Role == ha.RoleOwn || l.Role == ha.RoleStarting
	switch {
	case l.Claimed:
		return true
	case l.Silent:
		return false
	case own && !l.Online:
		return false
	case l.Role == ha.RoleIncoming: // the guest may arrive at any moment
		return true
	}
	return !l.HoldsNoGuest()
}

// Holder returns a node whose listing forbids starting the guest, or "". wanted is when the start was first
// considered. An empty migration target counts too unless it was listed again after that time, because it may have
// received the guest in the meantime.
func Holder(others []Listing, wanted ha.Instant) string {
	holds := func(l Listing) bool {
		mayHaveReceived := !l.Silent && l.State == ha.RunStateEmpty && l.Seen <= wanted
		return l.mayRun() || mayHaveReceived
	}
	if i := slices.IndexFunc(others, holds); i >= 0 {
		return others[i].Node
	}
	return ""
}
