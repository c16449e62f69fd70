package lrm

import (
	"errors"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/inventory"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

const (
	// retryPause is how many seconds a failed command waits before it is retried. The Perl stack retries in its
	// next round, two to ten seconds later, which gives a temporary cause time to pass.
	retryPause = 5
	// startPause is the pause after a failed start, in seconds. After the last one, the
	// result is delayed for as long. It equals the time between rounds of the Perl stack,
	// so that a temporary cause, such as a storage that is away, has as much time to pass.
	startPause = 10
	// lostWorkerPause is the pause after a worker that ended without a result, in seconds.
	// lostWorkerTries is how often that may happen in a row.
	lostWorkerPause = 1
	lostWorkerTries = 5
	// lockPause is the first pause for a locked guest, in seconds. It doubles up to
	// maxLockPause.
	lockPause    = 5
	maxLockPause = 10
	// apiLimit is how long a command waits for an API that cannot be loaded, in seconds, as
	// happens while its packages are upgraded. apiPause is the time between the tries.
	apiLimit = 300
	apiPause = 10
)

// lockLimit returns how long a command waits for a locked guest, in seconds. A stop may wait
// for a backup, which can take most of a day, while the guest runs. A start waits for a
// rollback or a restore, which take less. A move fails soon: the guest runs, and the master
// decides again.
func lockLimit(state ha.ServiceState) ha.Seconds {
	const minute, hour = 60, 3600
	switch state {
	case ha.RequestStop, ha.Stopped:
		return 24 * hour
	case ha.Started:
		return hour
	case ha.Migrate, ha.Relocate:
		return 2 * minute
	case ha.RequestStartBalance, ha.RequestStart, ha.Fence, ha.Recovery, ha.Freeze, ha.Error:
	}
	return 0
}

// retries decides which commands are retried and when. Only final results reach the queue.
type retries struct {
	env        Env
	round      *view.Round
	queue      *queue.Queue
	migrations *inventory.Migrations

	failedStarts map[ha.SID]int                 // consecutive failures
	notBefore    map[attempt]ha.Instant         // end of the pause after a failure
	held         map[ha.SID]pausedCommand       // the reason of the last pause
	unfinished   map[attempt]*unfinishedCommand // commands that have no result yet
	delayed      map[string]delayedResult       // by UID
	unverified   map[ha.SID]unverifiedStop
}

// attempt identifies a kind of command for a service, regardless of its UID.
type attempt struct {
	sid   ha.SID
	state ha.ServiceState
}

// unfinishedCommand is the state of a command that is tried again until it has a result.
type unfinishedCommand struct {
	lostWorkers int        // workers in a row that ended without a result
	lock        string     // the lock of the guest
	since       ha.Instant // when this lock was first seen
	pause       ha.Seconds // before the next try
	loggedAt    ha.Instant // when the lock was last logged
	noAPI       bool       // the last try could not load the API
	noAPISince  ha.Instant // the first such try in a row
	hindered    hinderedStart
}

// delayedResult is a result that is reported to the master later.
type delayedResult struct {
	result ha.Result
	due    ha.Instant
}

// prepareCommand builds the command for a service entry, including what the worker must know about earlier
// attempts.
func (r *retries) prepareCommand(sid ha.SID, s *ha.ServiceStatus) action.Command {
	cmd := action.Command{SID: sid, UID: s.UID, State: s.State, Target: s.Target, Timeout: s.Timeout, Options: s.MigrateOptions}
	cmd.Unforced = s.Unforced
	cmd.Ended = s.State == ha.Started && s.Running
	// A cluster shutdown closes the watchdogs, and relies on the guests that were reported as stopped to stay so.
	cmd.AwaitsBackup = s.State == ha.RequestStop && r.round.Cluster.Stopping()
	cmd.Migration = r.migrations.Of(sid)
	if w := r.unfinished[attempt{sid, s.State}]; w != nil {
		if r.round.IsRunning(sid) && s.State == ha.Started {
			w.lostWorkers, w.noAPI = 0, false // the start has succeeded, even if its worker was lost
		}
		cmd.Lost, cmd.Lock = w.lostWorkers > 0, w.lock
	}
	if s.State.Moves() {
		cmd.Evacuation = s.Evacuating
		r.addStorageFacts(&cmd)
	}
	return cmd
}

// handleOutcome handles the outcome of a command, and decides whether to try it again. duration is that of its worker, if known.
func (r *retries) handleOutcome(cmd action.Command, out action.Outcome, maxRestart int, duration ha.Seconds) {
	key := attempt{cmd.SID, cmd.State}
	w := r.unfinished[key]
	if w == nil {
		w = &unfinishedCommand{}
		r.unfinished[key] = w
	}
	taskHasSucceeded := out.Code == ha.ExitSuccess && out.Acted && out.TaskError == ""
	if cmd.State.Moves() && taskHasSucceeded {
		r.migrations.NoteSuccess(cmd.SID)
	}
	now := r.env.Monotonic()
	if wait := r.hindrance(cmd, out); wait.Holds() {
		r.repeatHindered(cmd, w, wait, duration)
		return
	}
	w.hindered = hinderedStart{}
	if r.awaitAPI(cmd, w, out) {
		r.pause(cmd, now+apiPause, w.obstacle(cmd.State))
		return
	}
	if out.Unknown() && !w.noAPI && w.lostWorkers < lostWorkerTries {
		w.lostWorkers++
		r.pauseAfterFailure(cmd, now+lostWorkerPause)
		return
	}
	w.lostWorkers = 0
	switch {
	case out.Unknown():
		out = action.Outcome{Code: ha.ExitError}
	case out.Remains != "":
		if r.awaitVerification(cmd) {
			r.pause(cmd, now+retryPause, ha.WaitStop.UntilEvent(out.Remains))
			return
		}
		out = action.Outcome{Code: ha.ExitError}
	case out.Lock != "":
		if out.Lock == ha.LockMigrate && !cmd.State.Moves() {
			r.migrations.Adopt(cmd.SID)
		}
		if r.awaitLock(cmd, w, out.Lock) {
			r.pause(cmd, now.Add(w.pause), w.obstacle(cmd.State))
			return
		}
		out = action.Outcome{Code: ha.ExitError}
	case out.Code == ha.ExitTryAgain:
		r.pauseAfterFailure(cmd, now+lostWorkerPause)
		return
	}
	if w.noAPI && cmd.State == ha.Started {
		*w = unfinishedCommand{noAPI: true, noAPISince: w.noAPISince} // a restart does not wait again
	} else {
		delete(r.unfinished, key)
	}
	delete(r.notBefore, key)
	if out.Code != ha.ExitSuccess {
		r.pauseAfterFailure(cmd, r.env.Monotonic()+retryPause)
	}
	result := ha.Result{SID: cmd.SID, State: cmd.State, ExitCode: out.Code}
	if out.Code == ha.ExitError {
		result.ExitCode = r.failureCode(cmd)
	}
	if cmd.State == ha.Started && out.Code != ha.ExitWrongNode {
		result.ExitCode = r.applyRestartPolicy(cmd.SID, out.Code, maxRestart)
	}
	if cmd.State != ha.Started || result.ExitCode == ha.ExitSuccess {
		r.queue.SetResult(cmd.UID, result)
		return
	}
	r.pauseAfterFailure(cmd, now+startPause)
	if result.ExitCode != ha.ExitTryAgain {
		r.delayed[cmd.UID] = delayedResult{result, now + startPause}
	}
}

// failureCode returns the exit code of a command that has failed. An evacuation that has left its service running
// reports [ha.ExitIgnored], because the master repeats only those.
func (r *retries) failureCode(cmd action.Command) ha.ExitCode {
	if cmd.Evacuation != "" && r.round.IsRunning(cmd.SID) && !r.isUnverified(cmd.SID) {
		return ha.ExitIgnored
	}
	return ha.ExitError
}

// applyRestartPolicy returns the result of a start after the restart policy:
// [ha.ExitTryAgain] if it allows another try.
func (r *retries) applyRestartPolicy(sid ha.SID, code ha.ExitCode, maxRestart int) ha.ExitCode {
	if code == ha.ExitSuccess {
		r.failedStarts[sid] = 0
	}
	if code != ha.ExitError {
		return code
	}
	if r.failedStarts[sid] >= maxRestart {
		r.round.Logf(ha.LevelErr, sid, "unable to start service %s on local node after %d retries", sid, r.failedStarts[sid])
		r.failedStarts[sid] = 0
		return ha.ExitError
	}
	r.failedStarts[sid]++
	r.round.Logf(ha.LevelWarning, sid, "restart policy: retry number %d for service '%s'", r.failedStarts[sid], sid)
	return ha.ExitTryAgain
}

// awaitAPI reports whether to retry because the Proxmox VE API could not be loaded. Nothing was done to the guest,
// so the attempt does not count as a failure.
func (r *retries) awaitAPI(cmd action.Command, w *unfinishedCommand, out action.Outcome) bool {
	now, first := r.env.Monotonic(), !w.noAPI
	w.noAPI = errors.Is(out.Err, ha.ErrNoAPI)
	if !w.noAPI {
		return false
	}
	if first {
		w.noAPISince = now
		r.round.Logf(ha.LevelWarning, cmd.SID, "service '%s' waits for the API of Proxmox VE to load, trying again for up to %s (%s)", cmd.SID, view.Duration(apiLimit), cmd.State)
	}
	if waited := now.Sub(w.noAPISince); waited >= apiLimit {
		r.round.Logf(ha.LevelErr, cmd.SID, "service '%s' has waited %s for the API of Proxmox VE to load, giving up (%s)", cmd.SID, view.Duration(waited), cmd.State)
		return false
	}
	return true
}

// awaitLock reports whether to try again with a locked guest. It logs the lock at once, and
// then less and less often.
func (r *retries) awaitLock(cmd action.Command, w *unfinishedCommand, lock string) bool {
	now := r.env.Monotonic()
	if w.lock != lock {
		*w = unfinishedCommand{lock: lock, since: now}
	}
	waited, limit := now.Sub(w.since), lockLimit(cmd.State)
	if waited >= limit {
		r.round.Logf(ha.LevelErr, cmd.SID, "service '%s' is locked (%s) for %s, giving up (%s)", cmd.SID, lock, view.Duration(waited), cmd.State)
		return false
	}
	w.pause = min(max(2*w.pause, lockPause), maxLockPause)
	if w.loggedAt == 0 || now.Sub(w.loggedAt) >= w.loggedAt.Sub(w.since)+lockPause {
		w.loggedAt = now
		r.round.Logf(ha.LevelWarning, cmd.SID, "service '%s' is locked (%s), trying again for up to %s (%s)", cmd.SID, lock, view.Duration(limit-waited), cmd.State)
	}
	return true
}

// lockedStops returns [ha.LRMStatus.LockedStops].
func (r *retries) lockedStops() (sids []ha.SID) {
	for key, w := range r.unfinished {
		if key.state == ha.RequestStop && w.lock != "" {
			sids = append(sids, key.sid)
		}
	}
	slices.Sort(sids)
	return sids
}

// prune reports delayed results that are due, and forgets commands that the master
// has replaced.
func (r *retries) prune() {
	now := r.env.Monotonic()
	maps.DeleteFunc(r.notBefore, func(_ attempt, end ha.Instant) bool { return now >= end })
	maps.DeleteFunc(r.failedStarts, func(sid ha.SID, _ int) bool { return r.round.Services[sid] == nil })
	maps.DeleteFunc(r.unverified, func(sid ha.SID, _ unverifiedStop) bool { return r.round.LocalServices[sid] == nil })
	maps.DeleteFunc(r.delayed, func(uid string, v delayedResult) bool {
		s := r.round.Services[v.result.SID]
		stale := s == nil || s.UID != uid
		if !stale && now >= v.due {
			r.queue.SetResult(uid, v.result)
		}
		return stale || now >= v.due
	})
	r.forgetReplacedStarts()
	maps.DeleteFunc(r.unfinished, func(key attempt, _ *unfinishedCommand) bool {
		s := r.round.Services[key.sid]
		return s == nil || s.State != key.state
	})
	for key, w := range r.unfinished {
		isUp := key.state == ha.Started && r.round.Services[key.sid].Running && r.round.IsRunning(key.sid)
		if isUp {
			w.lock = "" // the holder of the lock has started the guest, so the command is not tried again
			w.hindered = hinderedStart{}
		}
		r.resumeHindered(key, w)
	}
}
