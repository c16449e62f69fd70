// Package stray has the rule for guests that run where their configuration is not. pmxcfs can lose the
// move of a configuration, and a person can start a systemd unit anywhere.
//
// Each LRM lists the managed guests that are on its node ([ha.LRMStatus.Guests]). No LRM starts a guest
// that another lists. One that runs without its configuration gets it back if it is the only copy, and is
// stopped if not. The package decides, and does nothing itself.
package stray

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
}

// holds reports whether the guest may run on that node, although its configuration is not there.
//
// A node that is offline had the configuration of its own guests. If that has left it, the node was
// proven dead, or has moved the guest itself.
func (l Listing) holds() bool {
	own := l.Role == ha.RoleOwn || l.Role == ha.RoleStarting
	return !l.Silent && (l.Online || !own) && (l.Role == ha.RoleIncoming || !l.Hollow())
}

// Holder returns a node because of which a guest must not be started, or "". The start is wanted since a
// time. An empty QEMU that has not been listed after that may have got the guest meanwhile.
func Holder(others []Listing, wanted ha.Epoch) string {
	holds := func(l Listing) bool { return l.holds() || !l.Silent && l.State == ha.RunStateEmpty && l.Seen <= wanted }
	if i := slices.IndexFunc(others, holds); i >= 0 {
		return others[i].Node
	}
	return ""
}

// Guest is one that runs on this node, and whose configuration is on another.
type Guest struct {
	Here, Owner string
	// Migrated means that it came by a live migration, so that its old node has handed it over.
	Migrated bool
}

// Verdict is what is to be done with such a guest.
type Verdict int

// The verdicts.
const (
	Wait    Verdict = iota // until the other nodes have done their part
	Reclaim                // it is the only copy: its configuration comes here
	Stop                   // it runs twice, and this copy ends
)

// Judge returns the verdict, and the other node that it rests on. Of two copies that both lack the
// configuration, that on the node with the first name stays.
func Judge(g Guest, others []Listing) (Verdict, string) {
	verdict, with := Reclaim, ""
	for _, l := range others {
		owner := l.Node == g.Owner && l.Role == ha.RoleOwn
		switch {
		case owner && (l.Online || !g.Migrated), l.holds() && l.Online && l.Role == ha.RoleStray && l.Node < g.Here:
			return Stop, l.Node
		case l.Node == g.Owner && !l.Hollow(), l.holds():
			verdict, with = Wait, l.Node
		}
	}
	return verdict, with
}
