package queue

import (
	"maps"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm/action"
	"pveha/lrm/internal/view"
)

// actionRecorder tells the history how orders have ended.
type actionRecorder struct {
	round    *view.Round
	sink     history.Sink              // nil: none
	failures map[ha.SID]history.Action // of the last order of a service
}

// record records the end of an order if a guest was acted on, or if the order has failed in
// another way than the last time. So a check that finds all as it should be costs nothing, and
// neither does an order that waits for a backup.
func (r *actionRecorder) record(o action.Command, out action.Outcome) {
	if r.sink == nil {
		return
	}
	act := history.Action{Order: o.State, Target: o.Target, Code: out.Code, Lock: out.Lock, Again: o.Ended, Own: o.UID == ""}
	last, failed := r.failures[o.SID]
	delete(r.failures, o.SID)
	if out.Code != ha.ExitSuccess {
		if len(r.failures) > len(r.round.Services) {
			maps.DeleteFunc(r.failures, func(sid ha.SID, _ history.Action) bool { return r.round.Services[sid] == nil })
		}
		r.failures[o.SID] = act
	}
	// Each try of an order counts, but for a stopped service, whose stop is tried for ever.
	repeated := failed && last == act && (!out.Acted || o.State == ha.Stopped)
	if (out.Acted || out.Code != ha.ExitSuccess) && !repeated {
		r.sink(history.Event{Kind: history.KindAction, SID: o.SID, Action: &act})
	}
}
