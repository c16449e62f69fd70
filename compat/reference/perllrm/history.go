package perllrm

import (
	"maps"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// recordAction records the end of an order if a guest was acted on, or if the order has failed in
// another way than the last time. So a check that finds all as it should be costs nothing, and
// neither does an order that waits for a backup.
func (l *LRM) recordAction(o Order, out Outcome) {
	if l.cfg.Record == nil {
		return
	}
	action := history.Action{Order: o.State, Target: o.Target, Code: out.Code, Lock: out.Lock, Again: o.Ended, Own: o.UID == ""}
	last, failed := l.failures[o.SID]
	delete(l.failures, o.SID)
	if out.Code != ha.ExitSuccess {
		if len(l.failures) > len(l.services) {
			maps.DeleteFunc(l.failures, func(sid ha.SID, _ history.Action) bool { return l.services[sid] == nil })
		}
		if l.failures == nil {
			l.failures = map[ha.SID]history.Action{}
		}
		l.failures[o.SID] = action
	}
	// Each try of an order counts, but for a stopped service, whose stop is tried for ever.
	repeated := failed && last == action && (!out.Acted || o.State == ha.Stopped)
	if (out.Acted || out.Code != ha.ExitSuccess) && !repeated {
		l.cfg.Record(history.Event{Kind: history.KindAction, SID: o.SID, Action: &action})
	}
}
