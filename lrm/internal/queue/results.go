package queue

import (
	"maps"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// CollectResults collects results without starting orders. It returns how many workers still
// run.
func (r *Runner) CollectResults() int {
	// Results need the restart policy from the configuration. Without it they wait for the
	// next round.
	if services, _, err := r.env.Services(); err == nil {
		r.collect(services)
	}
	return r.queue.Running()
}

// collect handles the results of workers that have ended.
func (r *Runner) collect(services map[ha.SID]ha.ServiceConfig) {
	finished := r.env.ReapWorkers()
	for _, f := range finished {
		if j := r.queue.jobs[f.SID]; j != nil && j.Running {
			r.finish(j, f.Result, services)
		}
	}
	if len(finished) > 0 {
		r.forgetOldResults()
	}
}

// finish handles the outcome of a job.
func (r *Runner) finish(j *Job, out action.Outcome, services map[ha.SID]ha.ServiceConfig) {
	o := j.Command
	delete(r.queue.jobs, o.SID)
	switch {
	case out.Err != nil:
		r.round.Logf(ha.LevelErr, o.SID, "resource agent %s finished - failed to execute", o.SID)
		out.Code = ha.ExitNotRun
	case out.Signal != 0:
		r.round.Logf(ha.LevelErr, o.SID, "resource agent %s finished - got signal %d", o.SID, out.Signal)
		out.Code = ha.ExitNotRun
	}
	if moved := o.Target != "" && out.Code == ha.ExitSuccess; j.ThenStop && !moved {
		r.queue.Stop(o.SID)
	}
	if o.DeadLife != "" {
		r.parts.Health.HandleOutcome(o.SID, out)
		return
	}
	r.recorder.record(o, out)
	if o.UID == "" {
		r.parts.Shutdown.HandleStopOutcome(o, out)
		return
	}
	r.retries.handleOutcome(o, out, services[o.SID].MaxRestart)
	if o.Ended && out.Acted && out.Code == ha.ExitSuccess && r.parts.Health.RecordCrash(o.SID) {
		r.queue.answer(o, ha.ExitError)
	}
}

// forgetOldResults removes the results of orders that the master has replaced.
func (r *Runner) forgetOldResults() {
	valid := make(map[string]bool, len(r.round.Services))
	for _, s := range r.round.Services {
		valid[s.UID] = true
	}
	maps.DeleteFunc(r.queue.results, func(uid string, _ ha.Result) bool { return !valid[uid] })
	maps.DeleteFunc(r.targets.moves, func(uid string, _ pendingMove) bool { return !valid[uid] })
}
