package replay

import (
	"pveha/crm/decide"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
)

// reasons carries the reason of a move from the decision to the status that orders the move, so that reason and
// UID are recorded in one event. A reader could not pair them reliably afterwards: a command may wait for many
// rounds or be dropped, and while writes fail the master may take further decisions about the same service.
type reasons struct {
	// decided has the last decision since the state of a service last changed.
	decided map[ha.SID]decide.Record
	// begun has the decision behind a move that no written status shows yet. It is zero if the master has
	// carried out a command that an earlier master had left in the status.
	begun map[ha.SID]decide.Record
}

func (r *reasons) follow(effect decide.Effect) {
	switch e := effect.(type) {
	case decide.Record:
		if e.Kind == history.KindDecision && e.Reason.Cause != history.CauseFound {
			lazymap.Set(&r.decided, e.SID, e)
		}
	case decide.Change:
		if (history.Entry{State: e.To}).Moving() {
			lazymap.Set(&r.begun, e.SID, r.decided[e.SID])
		}
		delete(r.decided, e.SID)
	}
}

// complete adds what only the master knows to a change that it has written: whether a new UID begins a move or
// only renews its command, and why the move begins.
func (r *reasons) complete(sid ha.SID, change *history.ServiceChange) {
	if !change.CommandsMove() {
		return
	}
	decision, begun := r.begun[sid]
	change.Again = begun && change.From.Moving()
	if decision.Reason == nil || decision.Node == change.To.Target {
		change.Reason = decision.Reason
		delete(r.begun, sid)
	}
}
