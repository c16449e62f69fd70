package perlcrm

import (
	"fmt"
	"maps"
	"time"

	"pveha/internal/ha"
)

// The pauses before the master repeats a move of its own that has failed, in seconds. The first is
// the round of the Perl stack, which always tries that often. Each further one is twice as long.
// The longest is longer than a node that shuts down waits for its guests to leave.
const (
	firstMovePause = masterRoundTime
	maxMovePause   = 600
	// moveMemory is how long after its last failure a move is forgotten.
	moveMemory = 6 * maxMovePause
)

// movePause returns the pause after so many failures in a row.
func movePause(failures int) ha.Epoch {
	pause := ha.Epoch(firstMovePause)
	for ; failures > 1 && pause < maxMovePause; failures-- {
		pause *= 2
	}
	return min(pause, maxMovePause)
}

// moveFailed ends a move that has failed. The service stays on its node, and is kept running there
// during the pause.
func (s *service) moveFailed() error {
	target := s.Target
	err := s.move(s.wanted(), onNode(s.Node))
	if err != nil || !s.native() || target == "" {
		return err
	}
	if s.FailedMoves == nil {
		s.FailedMoves = map[string]ha.FailedMove{}
	}
	s.FailedMoves[target] = ha.FailedMove{Count: s.FailedMoves[target].Count + 1, Time: s.env.Now()}
	return nil
}

// forgetFailedMoves drops old failures, and those that lie ahead because a clock was set back.
func (s *service) forgetFailedMoves() {
	if s.FailedMoves == nil {
		return
	}
	now := s.env.Now()
	maps.DeleteFunc(s.FailedMoves, func(_ string, move ha.FailedMove) bool {
		return move.Time > now+firstMovePause || move.Time < now-moveMemory
	})
	if len(s.FailedMoves) == 0 {
		s.FailedMoves = nil
	}
}

// pauseLeft returns for how many seconds the master does not move a service to target by itself.
// Any failure holds up the moves to all nodes for the first pause. A command is never held up.
func (r *round) pauseLeft(sid ha.SID, target string) (left ha.Epoch) {
	for node, move := range r.services[sid].FailedMoves {
		pause := ha.Epoch(firstMovePause)
		if node == target {
			pause = movePause(move.Count)
		}
		left = max(left, move.Time+pause-r.env.Now())
	}
	return left
}

// failures returns what an explanation says about the failed moves to a node, "" for none.
func (s *service) failures(node string) string {
	move, failed := s.FailedMoves[node]
	if !failed {
		return ""
	}
	text := fmt.Sprintf("the move to '%s' has failed", node)
	if move.Count > 1 {
		text += fmt.Sprintf(" %d times in a row", move.Count)
	}
	if left := s.pauseLeft(s.sid, node); left > 0 && s.Target == "" {
		text += fmt.Sprintf(", and the master does not try it again for %v", time.Duration(left)*time.Second)
	}
	return fmt.Sprintf("%s; the journal of pve-ha-lrm on '%s' says why", text, s.Node)
}
