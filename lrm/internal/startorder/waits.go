package startorder

import (
	"pveha/internal/ha"
	"pveha/internal/order"
)

// Waits returns why starts are held back. The caller must not change the map.
func (t *Sequencer) Waits() map[ha.SID]ha.Wait { return t.waits }

// waitFor returns the wait of a start for another guest. It has a deadline while the timeout of the policy
// runs, which is not so as long as the other guest waits itself or has its pause.
func (v stages) waitFor(sid, other ha.SID) ha.Wait {
	g, _ := v.plan.Guest(sid)
	left := g.Timeout - v.queues[order.Up].Waited(other)
	stage := v.up(other)
	if left <= 0 || sid.Guestless() || stage != ha.StageStarting && stage != ha.StageAgent {
		return ha.WaitGuest.UntilEvent(string(other))
	}
	return ha.WaitGuest.Until(v.env.Monotonic()+left, string(other))
}
