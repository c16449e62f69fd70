package timeline

import (
	"slices"

	"pveha/internal/history"
)

// placeBootsBeforeJoins moves each [Down] account ahead of the join that belongs to the same boot. The accounts must
// be sorted by time, and have to be sorted again afterwards.
//
// A Down account has the time at which the first HA daemon started. corosync starts earlier, so the other nodes may
// have recorded the join by then, and the node would seem to have been reset after its return.
func placeBootsBeforeJoins(accounts []*account, events []history.Event) {
	if !slices.ContainsFunc(accounts, func(a *account) bool { return a.What == Down }) {
		return
	}
	lives, _ := livesOf(events)
	joins := map[string]history.Time{} // of the nodes that have not been lost since
	for _, a := range accounts {
		if a.What == Joined {
			joins[a.Node] = a.at
		}
		if a.What == Lost {
			delete(joins, a.Node)
		}
		if a.What != Down {
			continue
		}
		ended := lives[bootOf{a.Node, a.detail}]
		if join, online := joins[a.Node]; online && ended != nil && join > ended.last {
			a.at = join - 1
		}
	}
}
