package whatif

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// This file has what is under way in a snapshot, and what the simulation of a failure would leave out.

// delayOfOthers returns for how long a guest on another node may be down after a failure, or 0. fenced is the time after which
// the failed nodes are fenced.
//
// A guest that is not at rest needs the master for its next step. One that is being moved to a failed node may just have arrived
// there. Otherwise it is not started while the last guest list of that node counts.
func (s *Model) delayOfOthers(failed []string, fenced ha.Seconds) (delay ha.Seconds) {
	losesMaster := slices.Contains(failed, s.status.MasterNode)
	detection := ha.Seconds(s.fenceConfig.Corosync.Detection(len(s.members)).Seconds())
	for sid, entry := range s.status.ServiceStatus {
		isAtRest := entry.State == ha.Started && entry.Running
		switch {
		case isAtRest, s.services[sid].State != ha.RequestStarted:
		case slices.Contains(failed, entry.Target):
			return max(fenced, detection+ha.LockLifetime) + fencingRound
		case losesMaster:
			delay = fenced + fencingRound
		}
	}
	return delay
}

// noteShutdowns names the remaining nodes that the prediction counts on, although they may be about to go down.
func (s *Model) noteShutdowns(r *Report) {
	for _, node := range slices.Sorted(maps.Keys(s.members)) {
		if s.mayBeShuttingDown(node) && !slices.Contains(r.Failed, node) {
			r.note(Unsure, "", node, node+" may be shutting down, and the prediction assumes that it stays")
		}
	}
}
