package perllrm

import (
	"maps"

	"pveha/internal/ha"
)

// finish handles the outcome of a job.
func (l *LRM) finish(j *job, out Outcome, services map[ha.SID]ha.ServiceConfig) {
	o := j.order
	delete(l.orders.queue, o.SID)
	switch {
	case out.Err != nil:
		l.log(ha.LevelErr, o.SID, "resource agent %s finished - failed to execute", o.SID)
		out.Code = ha.ExitNotRun
	case out.Signal != 0:
		l.log(ha.LevelErr, o.SID, "resource agent %s finished - got signal %d", o.SID, out.Signal)
		out.Code = ha.ExitNotRun
	}
	if o.DeadLife != "" {
		l.deadEnded(j, out)
		return
	}
	l.recordAction(o, out)
	if j.thenStop && !hasMoved(o, out.Code) {
		l.enqueue(ownStop(o.SID))
	}
	if o.UID == "" {
		l.stopEnded(o, out)
		return
	}
	if l.cfg.native() {
		l.recordOutcome(o, out, services[o.SID].MaxRestart)
		return
	}
	code := out.Code
	l.backOff(o, code)
	if o.State == ha.Started {
		code = l.applyRestartPolicy(o.SID, code, services[o.SID].MaxRestart)
	}
	if code == ha.ExitTryAgain {
		return // without a result, so the next round queues the order again
	}
	l.orders.results[o.UID] = ha.Result{SID: o.SID, State: o.State, ExitCode: code}
}

// attempt identifies what is tried with a service.
type attempt struct {
	sid   ha.SID
	state ha.ServiceState
}

// retryPause is the pause before the same is tried again with a service after a failure, in
// seconds. The Perl stack tries again in its next round, two to ten seconds later, when a
// temporary cause may have passed.
const retryPause = 5

// backOff starts the pause after a failure.
func (l *LRM) backOff(o Order, code ha.ExitCode) {
	key := attempt{o.SID, o.State}
	delete(l.retries.notBefore, key)
	if code != ha.ExitSuccess {
		l.retries.notBefore[key] = l.env.Monotonic() + retryPause
	}
}

// isMove reports whether a service in this state is to be moved.
func isMove(s ha.ServiceState) bool {
	return s == ha.Migrate || s == ha.Relocate || s == ha.RequestStartBalance
}

// hasMoved reports whether an order has moved the service to another node.
func hasMoved(o Order, code ha.ExitCode) bool {
	return o.Target != "" && code == ha.ExitSuccess
}

// applyRestartPolicy returns the result of a start after the restart policy:
// [ha.ExitTryAgain] if it allows another try.
func (l *LRM) applyRestartPolicy(sid ha.SID, code ha.ExitCode, maxRestart int) ha.ExitCode {
	if code == ha.ExitSuccess {
		l.retries.failedStarts[sid] = 0
	}
	if code != ha.ExitError {
		return code
	}
	if l.retries.failedStarts[sid] >= maxRestart {
		l.log(ha.LevelErr, sid, "unable to start service %s on local node after %d retries", sid, l.retries.failedStarts[sid])
		l.retries.failedStarts[sid] = 0
		return ha.ExitError
	}
	l.retries.failedStarts[sid]++
	l.log(ha.LevelWarning, sid, "restart policy: retry number %d for service '%s'", l.retries.failedStarts[sid], sid)
	return ha.ExitTryAgain
}

// forgetOldResults removes the results of orders that the master has replaced.
func (l *LRM) forgetOldResults() {
	valid := make(map[string]bool, len(l.services))
	for _, s := range l.services {
		valid[s.UID] = true
	}
	maps.DeleteFunc(l.orders.results, func(uid string, _ ha.Result) bool { return !valid[uid] })
	maps.DeleteFunc(l.retries.moves, func(uid string, _ pendingMove) bool { return !valid[uid] })
}
