package perllrm

import (
	"fmt"

	"pveha/internal/ha"
)

// A dead guest is only ended here. The order of the master then starts it again, with all that guards
// a start. So the master sees no failure, and the restart policy counts none.

// endIfDead starts the worker that ends a guest, if that has just been shown to be dead. The order
// never waits in the queue, where its proof would grow old: a later round tries again.
func (l *LRM) endIfDead(sid ha.SID, c *checked) {
	life, due := c.watch.Due(l.env.Monotonic())
	if !due || l.orders.queue[sid] != nil {
		return
	}
	workers, err := l.env.MaxWorkers()
	if err != nil || workers > 0 && l.runningJobs() >= workers {
		return
	}
	services, _, err := l.env.Services()
	if cfg := services[sid]; err != nil || cfg.State != ha.RequestStarted || cfg.Node != l.env.NodeName() || l.env.Policies().Health[sid] == nil {
		return
	}
	wait, err := l.restartWait(sid, c.policy.MaxRestarts)
	if err != nil {
		l.complain(ha.LevelErr, sid, "health: cannot count the restarts of %s - %v", sid, err)
		return
	}
	if wait > 0 {
		c.limitedUntil, c.until = l.env.Monotonic()+wait, l.env.Now()+wait
		c.watch.Rest(c.limitedUntil)
		return
	}
	// The restart is published first, so that it counts whatever becomes of this node.
	undo := l.countRestart(sid)
	if !l.publish() || !l.mayEnd(sid, c) {
		undo()
		return
	}
	j := &job{order: Order{SID: sid, State: ha.RequestStop, Timeout: "0", DeadLife: life}, running: true}
	if workers > 0 {
		if err := l.env.StartWorker(j.order); err != nil {
			l.complain(ha.LevelErr, sid, "forking worker failed - %v", err)
			undo()
			return
		}
	}
	l.orders.queue[sid] = j
	l.tellHealth(sid, c.policy.ID, "is dead and is restarted", "is dead and is restarted: "+c.watch.Finding(l.env.Monotonic()).Reason)
	c.watch.Tried(l.env.Monotonic())
	c.told = ""
	if workers <= 0 {
		l.sendAlerts()
		l.finish(j, executeAsProduct(l.env, l.agent, j.order, services[sid], true), services)
	}
}

// mayEnd checks all again that may have changed while the calls before took their time.
func (l *LRM) mayEnd(sid ha.SID, c *checked) bool {
	if !l.readManager() || !l.isChecked(sid) || l.fenceRequested() || !l.lock.Armed() || !l.lock.Confirm() {
		return false
	}
	_, due := c.watch.Due(l.env.Monotonic())
	return due
}

// deadEnded handles the outcome of an order that was to end a dead guest.
func (l *LRM) deadEnded(j *job, out Outcome) {
	sid, policy := j.order.SID, ""
	if c := l.checks.guests[sid]; c != nil {
		policy = c.policy.ID
	}
	if out.Code == ha.ExitIgnored {
		l.tellHealth(sid, policy, "was not restarted", "was not restarted after all, as somebody else has acted on it")
	} else if out.Code != ha.ExitSuccess {
		l.tellHealth(sid, policy, "could not be restarted", "is dead, and could not be stopped for its restart")
	}
	l.sendAlerts()
	if j.thenStop {
		l.enqueue(ownStop(sid))
	}
}

// endDead ends a guest that was found dead, unless it is not the same any more or must be left alone.
// A container may shut down first, as its kernel works.
func (x *execution) endDead() Outcome {
	timeouts := []string{x.Timeout}
	if x.SID.Type() == "ct" {
		timeouts = []string{"", x.Timeout}
	}
	for try := 0; ; try++ {
		g, err := x.agent.Look(x.SID)
		if err != nil {
			return Outcome{Code: ha.ExitNotRun, Err: err}
		}
		life, task, err := x.agent.Life(x.SID)
		if err != nil {
			return Outcome{Code: ha.ExitNotRun, Err: err}
		}
		acted := try > 0
		switch {
		case !g.Runs || acted && life != x.DeadLife:
			return Outcome{Code: ha.ExitSuccess, Acted: acted}
		case try == len(timeouts):
			x.log(ha.LevelErr, "unable to stop service %s (still running)", x.SID)
			return Outcome{Code: ha.ExitError, Acted: true}
		case !g.Here || life != x.DeadLife:
			task = "it was moved or started again"
		case g.Lock != "":
			task = fmt.Sprintf("it is locked (%s)", g.Lock)
		}
		if task != "" {
			x.log(ha.LevelInfo, "health: %s is left alone: %s", x.SID, task)
			return Outcome{Code: ha.ExitIgnored, Acted: acted}
		}
		x.log(ha.LevelInfo, "stopping service %s (dead)", x.SID)
		if err := x.agent.Shutdown(x.SID, timeouts[try]); err != nil {
			x.log(ha.LevelWarning, "%v", err)
		}
	}
}
