package health

import (
	"pveha/internal/ha"
	"pveha/lrm/action"
)

// The checker only stops a dead guest. The master's standing command then starts it again, subject to all the
// safety checks of a start. The master sees no failure, and the restart policy counts none.

// Workers executes a command immediately, without waiting in the queue.
type Workers interface {
	// FreeSlot reports whether a command for a service could begin now, and whether it would run within the round.
	FreeSlot(sid ha.SID) (free, inline bool)
	// Begin starts a command for which there is a free slot, and reports whether it could. With inline it only
	// reserves the slot, and RunInline must follow.
	Begin(o action.Command, inline bool) bool
	RunInline(sid ha.SID, services map[ha.SID]ha.ServiceConfig)
	// Fail records a failure for the master's command, unless the service has a job or a result. It reports whether
	// it did.
	Fail(sid ha.SID) bool
}

// stopIfDead starts a worker to stop a guest that has just been found dead. The command never waits in the queue,
// where the finding would go out of date. If no worker is free, a later round tries again.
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
	restartIsFutile := wait > 0 || !g.watch.agent.answered
	if restartIsFutile && c.mayFailOver(sid, g, services[sid]) {
		c.failOver(sid, g, workers)
		return
	}
	if wait > 0 {
		g.limitedUntil, g.until = c.env.Monotonic().Add(wait), c.env.Now().Add(wait)
		g.watch.Postpone(g.limitedUntil)
		return
	}
	// Publish the restart first, so that it counts against the limit even if this node fails.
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

// reconfirm rereads the manager status, refreshes the lock and checks that the restart is still due. The preceding
// calls may have been slow.
func (c *Checker) reconfirm(sid ha.SID, g *checked) bool {
	if !c.round.Reload() || !c.isChecked(sid) || !c.lock.Confirm() {
		return false
	}
	_, due := g.watch.Due(c.env.Monotonic())
	return due
}

// HandleOutcome reports if the stop of a dead guest was skipped or has failed.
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
