package health

import (
	"pveha/internal/ha"
	"pveha/lrm/action"
)

// A dead guest is only ended here. The order of the master then starts it again, with all that guards
// a start. So the master sees no failure, and the restart policy counts none.

// Workers carry out an order at once, past the queue.
type Workers interface {
	// FreeSlot reports whether an order for a service could begin now, and whether it would run within the round.
	FreeSlot(sid ha.SID) (free, inline bool)
	// Begin begins it. One that runs within the round only gets its place, and RunInline carries it out.
	Begin(o action.Command, inline bool) bool
	RunInline(sid ha.SID, services map[ha.SID]ha.ServiceConfig)
	// Fail answers the order of a service with a failure, and reports whether it was open and at rest.
	Fail(sid ha.SID) bool
}

// stopIfDead starts the worker that ends a guest, if that has just been shown to be dead. The order
// never waits in the queue, where its proof would grow old: a later round tries again.
func (c *Checker) stopIfDead(sid ha.SID, g *checked, workers Workers, publish func() bool) {
	life, due := g.watch.Due(c.env.Monotonic())
	if !due {
		return
	}
	free, inline := workers.FreeSlot(sid)
	if !free {
		return
	}
	services, _, err := c.env.Services()
	if cfg := services[sid]; err != nil || cfg.State != ha.RequestStarted || cfg.Node != c.round.Node || c.env.Policies().Health[sid] == nil {
		return
	}
	wait, err := c.restartWait(sid, g.policy.MaxRestarts)
	if err != nil {
		c.round.LogProblem(ha.LevelErr, sid, "health: cannot count the restarts of %s - %v", sid, err)
		return
	}
	if wait > 0 {
		g.limitedUntil, g.until = c.env.Monotonic()+wait, c.env.Now()+wait
		g.watch.Postpone(g.limitedUntil)
		return
	}
	// The restart is published first, so that it counts whatever becomes of this node.
	undo := c.countRestart(sid)
	stop := action.Command{SID: sid, State: ha.RequestStop, Timeout: "0", DeadLife: life}
	if !publish() || !c.reconfirm(sid, g) || !workers.Begin(stop, inline) {
		undo()
		return
	}
	c.report(sid, g.policy.ID, "is dead and is restarted", "is dead and is restarted: "+g.watch.Finding(c.env.Monotonic()).Reason)
	g.watch.RecordAttempt(c.env.Monotonic())
	g.reported = ""
	if inline {
		c.sendAlerts()
		workers.RunInline(sid, services)
	}
}

// reconfirm checks all again that may have changed while the calls before took their time.
func (c *Checker) reconfirm(sid ha.SID, g *checked) bool {
	if !c.round.Reload() || !c.isChecked(sid) || !c.lock.Confirm() {
		return false
	}
	_, due := g.watch.Due(c.env.Monotonic())
	return due
}

// HandleOutcome handles the outcome of an order that was to end a dead guest.
func (c *Checker) HandleOutcome(sid ha.SID, out action.Outcome) {
	policy := ""
	if g := c.guests[sid]; g != nil {
		policy = g.policy.ID
	}
	if out.Code == ha.ExitIgnored {
		c.report(sid, policy, "was not restarted", "was not restarted after all, as somebody else has acted on it")
	} else if out.Code != ha.ExitSuccess {
		c.report(sid, policy, "could not be restarted", "is dead, and could not be stopped for its restart")
	}
	c.sendAlerts()
}
