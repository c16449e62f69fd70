package health

import (
	"slices"

	"pveha/internal/ha"
)

// AllowedFrom returns from when a guest may be restarted, if at most limit restarts are allowed within
// [ha.RestartWindow]. restarts are the earlier ones on all nodes. The result is now, or later.
func AllowedFrom(restarts []ha.Epoch, limit int, now ha.Epoch) ha.Epoch {
	recent := ha.GuestHealth{Restarts: restarts}.RecentRestarts(now)
	if len(recent) < max(limit, 1) {
		return now
	}
	slices.Sort(recent)
	return recent[len(recent)-max(limit, 1)] + ha.RestartWindow
}
