package ha

import "pveha/internal/perljson"

// FailedMove records the moves of a service to one node that have failed in a row.
type FailedMove struct {
	Count int
	Time  Epoch // of the last failure, by the wall clock of the master
}

func (p *statusParser) failedMoves(what string) (moves map[string]FailedMove) {
	p.Object(what, func(node string) {
		var move FailedMove
		p.Object(what, func(key string) {
			switch key {
			case "count":
				move.Count = int(p.Int(what))
			case "time":
				move.Time = Epoch(p.Int(what))
			default:
				p.Mismatch(what)
			}
		})
		if moves == nil {
			moves = map[string]FailedMove{}
		}
		moves[node] = move
	})
	return moves
}

func writeFailedMoves(w *perljson.Writer, moves map[string]FailedMove) {
	if len(moves) == 0 {
		return
	}
	w.Key("failed_moves")
	perljson.Map(w, moves, func(move FailedMove) {
		w.Open(nil)
		w.Int("count", int64(move.Count))
		w.Int("time", int64(move.Time))
		w.Close()
	})
}
