package whatif

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// This file has what is under way in a snapshot, and what the simulation of a failure would leave out.

// interruptsAnyGuest reports whether a guest on another node may have to wait until the failed nodes are fenced. It may
// arrive on one of them at any moment, or need the master for its next step.
func (s *Model) interruptsAnyGuest(failed []string) bool {
	losesMaster := slices.Contains(failed, s.status.MasterNode)
	for sid, entry := range s.status.ServiceStatus {
		if s.services[sid].State != ha.RequestStarted {
			continue
		}
		isAtRest := entry.State == ha.Started && entry.Running
		if slices.Contains(failed, entry.Target) || losesMaster && !isAtRest {
			return true
		}
	}
	return false
}

// noteShutdowns names the remaining nodes that the prediction counts on, although they may be about to go down.
func (s *Model) noteShutdowns(r *Report) {
	for _, node := range slices.Sorted(maps.Keys(s.members)) {
		if s.mayBeShuttingDown(node) && !slices.Contains(r.Failed, node) {
			r.note(Unsure, "", node, node+" may be shutting down, and the prediction assumes that it stays")
		}
	}
}
