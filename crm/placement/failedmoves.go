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
	// firstGroupPause applies to a group of units and addresses, because each attempt interrupts the whole group.
	firstGroupPause = 60
	// moveMemory is how long after its last failure a move is forgotten.
	moveMemory = 6 * maxMovePause
)

// backoff returns a pause that is first after one failure, and doubles with each further one up to a limit.
func backoff(first, limit ha.Seconds, failures int) ha.Seconds {
	pause := first
	for ; failures > 1 && pause < limit; failures-- {
		pause *= 2
	}
	return min(pause, limit)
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
// A unit or address also waits for the members of its group that are on its node.
func (p *Placer) PauseLeft(sid ha.SID, target string) (left ha.Seconds) {
	if !sid.Guestless() {
		return p.ownPauseLeft(sid, target)
	}
	for _, member := range p.Group(sid) {
		if p.Status.ServiceStatus[member].Node == p.Status.ServiceStatus[sid].Node {
			left = max(left, p.ownPauseLeft(member, target))
		}
	}
	return left
}

func (p *Placer) ownPauseLeft(sid ha.SID, target string) (left ha.Seconds) {
	for node, move := range p.Status.ServiceStatus[sid].FailedMoves {
		pause := ha.Seconds(firstMovePause)
		if sid.Guestless() && len(p.Group(sid)) > 1 {
			pause = firstGroupPause
		}
		if node == target {
			pause = backoff(pause, maxMovePause, move.Count)
		}
		left = max(left, move.Time.Add(pause).Sub(p.Now))
	}
	return left
}
