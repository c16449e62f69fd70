package lrm

import (
	"maps"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm/action"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// collectResults collects results without starting commands. It returns how many workers still
// run.
func (r *runner) collectResults() int {
	// Results need the restart policy from the configuration. Without it they wait for the
	// next round.
	if services, _, err := r.env.Services(); err == nil {
		r.collect(services)
	}
	return r.queue.Running()
}

// collect handles the results of workers that have ended.
func (r *runner) collect(services map[ha.SID]ha.ServiceConfig) {
	finished := r.env.ReapWorkers()
	for _, f := range finished {
		if j := r.queue.Get(f.SID); j != nil && j.Running {
			r.finish(j, f.Result, services)
		}
	}
	if len(finished) > 0 {
		r.forgetOldResults()
	}
}

// finish handles the outcome of a job.
func (r *runner) finish(j *queue.Job, out action.Outcome, services map[ha.SID]ha.ServiceConfig) {
	cmd := j.Command
	r.queue.Remove(cmd.SID)
	switch {
	case out.Err != nil:
		r.round.Logf(ha.LevelErr, cmd.SID, "resource agent %s finished - failed to execute", cmd.SID)
		out.Code = ha.ExitNotRun
	case out.Signal != 0:
		r.round.Logf(ha.LevelErr, cmd.SID, "resource agent %s finished - got signal %d", cmd.SID, out.Signal)
		out.Code = ha.ExitNotRun
	}
	if moved := cmd.Target != "" && out.Code == ha.ExitSuccess; j.ThenStop && !moved {
		r.queue.Stop(cmd.SID)
	}
	r.retries.noteVerification(cmd.SID, out)
	if cmd.DeadLife != "" {
		r.health.HandleOutcome(cmd.SID, out)
		return
	}
	r.recorder.record(cmd, out)
	if cmd.UID == "" {
		r.shutdown.HandleStopOutcome(cmd, out)
		return
	}
	var duration ha.Seconds
	if j.Began != 0 {
		duration = r.env.Monotonic().Sub(j.Began)
	}
	r.retries.handleOutcome(cmd, out, services[cmd.SID].MaxRestart, duration)
	if cmd.Ended && out.Acted && out.Code == ha.ExitSuccess && r.health.RecordCrash(cmd.SID) {
		r.queue.Complete(cmd, ha.ExitError)
	}
}

// forgetOldResults removes the results and pending moves of commands that the master has replaced. A result stays
// while its service has the same UID, even on another node. A pending move stays while a local service has its UID.
func (r *runner) forgetOldResults() {
	replaced := make(map[string]bool, len(r.round.LocalServices))
	for uid, result := range r.queue.AllResults() {
		if s := r.round.Services[result.SID]; s == nil || s.UID != uid {
			replaced[uid] = true
		}
	}
	for uid := range r.targets.moves {
		replaced[uid] = true
	}
	for _, s := range r.round.LocalServices {
		delete(replaced, s.UID)
	}
	for uid := range replaced {
		r.queue.DropResult(uid)
		delete(r.targets.moves, uid)
	}
}

// actionRecorder records the outcomes of commands in the history.
type actionRecorder struct {
	round    *view.Round
	sink     history.Sink              // nil: none
	failures map[ha.SID]history.Action // the last outcome of each service, if it was a failure
}

// record records an outcome if the command acted on the guest, or failed differently than last time. Routine checks
// and retries during a backup therefore add nothing to the history.
func (r *actionRecorder) record(cmd action.Command, out action.Outcome) {
	if r.sink == nil {
		return
	}
	act := history.Action{Command: cmd.State, Target: cmd.Target, Code: out.Code, Lock: out.Lock, Again: cmd.Ended, Own: cmd.UID == ""}
	act.Remains = out.Remains
	act.TaskError = out.TaskError
	last, failed := r.failures[cmd.SID]
	delete(r.failures, cmd.SID)
	if out.Code != ha.ExitSuccess {
		if len(r.failures) > len(r.round.Services) {
			maps.DeleteFunc(r.failures, func(sid ha.SID, _ history.Action) bool { return r.round.Services[sid] == nil })
		}
		r.failures[cmd.SID] = act
	}
	// Every attempt that acted is recorded, except for a stopped service, whose stop is retried indefinitely.
	repeated := failed && last == act && (!out.Acted || cmd.State == ha.Stopped)
	if (out.Acted || out.Code != ha.ExitSuccess) && !repeated {
		r.sink(history.Event{Kind: history.KindAction, SID: cmd.SID, Action: &act})
	}
}
