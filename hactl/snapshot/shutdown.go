package snapshot

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/safety"
)

// LeftByShutdown returns the guests that a shutdown of the cluster has not stopped, and that may still run. It is sorted.
func (s *Snapshot) LeftByShutdown() (left []ha.SID) {
	for _, sid := range slices.Sorted(maps.Keys(s.Manager.ServiceStatus)) {
		entry := s.Manager.ServiceStatus[sid]
		if entry.State != ha.Stopped && safety.MayHaveGuest(s.LRM(entry.Node), sid) {
			left = append(left, sid)
		}
	}
	return left
}
