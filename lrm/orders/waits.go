package orders

import (
	"pveha/internal/ha"
	"pveha/lrm/action"
)

// Hold is an order that must not begin yet, with the reason.
type Hold struct {
	Order action.Order
	Wait  ha.Wait
}

// Waits returns why orders of the master are delayed.
func (r *Runner) Waits() map[ha.SID]ha.Wait {
	all := map[ha.SID]ha.Wait{}
	for key, try := range r.retries.unfinished {
		if key.state == ha.Started && try.noAPI {
			all[key.sid] = ha.WaitAPI.Until(try.noAPISince + apiLimit)
		} else if key.state == ha.Started && try.lock != "" {
			all[key.sid] = ha.WaitLock.Until(try.since+lockLimit(key.state), try.lock)
		}
	}
	for sid, hold := range r.held {
		if s := r.round.Services[sid]; s == nil || s.Node != r.round.Node || s.State != hold.Order.State {
			delete(r.held, sid)
			continue
		}
		all[sid] = hold.Wait
	}
	return all
}
