package placement

import (
	"maps"

	"pveha/internal/ha"
)

// The backoff before the master repeats a failed automatic move, in seconds. It starts at one
// round, which is how often the Perl stack retries, and doubles with each failure. Its maximum
// exceeds the time for which a node that shuts down waits for its guests to leave.
const (
	firstMovePause = 10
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

// ForgetFailedMoves drops old failures, and those that lie ahead because a clock was set back. It returns
// nil if none is left.
func ForgetFailedMoves(moves map[string]ha.FailedMove, now ha.Epoch) map[string]ha.FailedMove {
	maps.DeleteFunc(moves, func(_ string, move ha.FailedMove) bool {
		return move.Time > now+firstMovePause || move.Time < now-moveMemory
	})
	if len(moves) == 0 {
		return nil
	}
	return moves
}

// PauseLeft returns for how many seconds the master does not move a service to target by itself.
// Any failure holds up the moves to all nodes for the first pause. A command is never held up.
func (p *Placer) PauseLeft(sid ha.SID, target string) (left ha.Epoch) {
	for node, move := range p.Status.ServiceStatus[sid].FailedMoves {
		pause := ha.Epoch(firstMovePause)
		if node == target {
			pause = movePause(move.Count)
		}
		left = max(left, move.Time+pause-p.Now)
	}
	return left
}
