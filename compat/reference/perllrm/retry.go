package perllrm

import (
	"errors"
	"maps"
	"strings"
	"time"

	"pveha/internal/ha"
)

const (
	// startPause is the pause after a failed start, in seconds. After the last one, the
	// result is delayed for as long. It equals the time between rounds of the Perl stack,
	// so that a temporary cause, such as a storage that is away, has as much time to pass.
	startPause = activeRoundTime
	// lostWorkerPause is the pause after a worker that ended without a result, in seconds.
	// lostWorkerTries is how often that may happen in a row.
	lostWorkerPause = 1
	lostWorkerTries = 5
	// lockPause is the first pause for a locked guest, in seconds. It doubles up to
	// maxLockPause.
	lockPause    = 5
	maxLockPause = 60
	// apiLimit is how long an order waits for an API that cannot be loaded, in seconds, as
	// happens while its packages are upgraded. apiPause is the time between the tries.
	apiLimit = 300
	apiPause = activeRoundTime
)

// lockLimit returns how long an order waits for a locked guest, in seconds. A stop may wait
// for a backup, which can take most of a day, while the guest runs. A start waits for a
// rollback or a restore, which take less. A move fails soon: the guest runs, and the master
// decides again.
func lockLimit(state ha.ServiceState) ha.Epoch {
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

// unfinishedOrder is the state of an order that is tried again until it has a result.
type unfinishedOrder struct {
	lostWorkers int      // workers in a row that ended without a result
	lock        string   // the lock of the guest
	since       ha.Epoch // when this lock was first seen
	pause       ha.Epoch // before the next try
	loggedAt    ha.Epoch // when the lock was last logged
	noAPI       bool     // the last try could not load the API
	noAPISince  ha.Epoch // the first such try in a row
}

// delayedResult is a result that is reported to the master later.
type delayedResult struct {
	result ha.Result
	due    ha.Epoch
}

// orderOf returns the master's order for a service. It tells the worker about earlier
// tries.
func (l *LRM) orderOf(sid ha.SID, s *ha.ServiceStatus) Order {
	o := Order{SID: sid, UID: s.UID, State: s.State, Target: s.Target, Timeout: s.Timeout, Options: s.MigrateOptions}
	if !l.cfg.native() {
		return o
	}
	o.Ended, o.Migration = s.State == ha.Started && s.Running, l.migrations.open[sid]
	if w := l.retries.unfinished[attempt{sid, s.State}]; w != nil {
		if alive, known := l.env.GuestAlive(sid); alive && known && s.State == ha.Started {
			w.lostWorkers, w.noAPI = 0, false // whatever became of its worker
		}
		o.Lost, o.Lock = w.lostWorkers > 0, w.lock
	}
	return o
}

// recordOutcome handles the outcome of an order, and decides whether to try it again. It
// reports only the final result to the master.
func (l *LRM) recordOutcome(o Order, out Outcome, maxRestart int) {
	key := attempt{o.SID, o.State}
	w := l.retries.unfinished[key]
	if w == nil {
		w = &unfinishedOrder{}
		l.retries.unfinished[key] = w
	}
	now := l.env.Monotonic()
	if l.awaitAPI(o, w, out) {
		l.retries.notBefore[key] = now + apiPause
		return
	}
	if out.Unknown() && !w.noAPI && w.lostWorkers < lostWorkerTries {
		w.lostWorkers++
		l.retries.notBefore[key] = now + lostWorkerPause
		return
	}
	w.lostWorkers = 0
	switch {
	case out.Unknown():
		out = Outcome{Code: ha.ExitError}
	case out.Lock != "":
		if out.Lock == ha.LockMigrate && !isMove(o.State) {
			l.migrations.adopt(o.SID, l.manager)
		}
		if l.awaitLock(o, w, out.Lock) {
			l.retries.notBefore[key] = now + w.pause
			return
		}
		out = Outcome{Code: ha.ExitError}
	case out.Code == ha.ExitTryAgain:
		l.retries.notBefore[key] = now + lostWorkerPause
		return
	}
	if w.noAPI && o.State == ha.Started {
		*w = unfinishedOrder{noAPI: true, noAPISince: w.noAPISince} // a restart does not wait again
	} else {
		delete(l.retries.unfinished, key)
	}
	l.backOff(o, out.Code)
	result := ha.Result{SID: o.SID, State: o.State, ExitCode: out.Code}
	if o.State == ha.Started && out.Code != ha.ExitWrongNode {
		result.ExitCode = l.applyRestartPolicy(o.SID, out.Code, maxRestart)
	}
	if o.State != ha.Started || result.ExitCode == ha.ExitSuccess {
		l.orders.results[o.UID] = result
		return
	}
	l.retries.notBefore[key] = now + startPause
	if result.ExitCode != ha.ExitTryAgain {
		l.orders.delayed[o.UID] = delayedResult{result, now + startPause}
	}
}

// awaitAPI reports whether to try again because the API could not be loaded. Nothing was done
// to the guest, so such a try counts for nothing.
func (l *LRM) awaitAPI(o Order, w *unfinishedOrder, out Outcome) bool {
	now, first := l.env.Monotonic(), !w.noAPI
	if w.noAPI = errors.Is(out.Err, ha.ErrNoAPI); !w.noAPI {
		return false
	}
	if first {
		w.noAPISince = now
		l.log(ha.LevelWarning, o.SID, "service '%s' waits for the API of Proxmox VE to load, trying again for up to %s (%s)", o.SID, formatSeconds(apiLimit), o.State)
	}
	if waited := now - w.noAPISince; waited >= apiLimit {
		l.log(ha.LevelErr, o.SID, "service '%s' has waited %s for the API of Proxmox VE to load, giving up (%s)", o.SID, formatSeconds(waited), o.State)
		return false
	}
	return true
}

// awaitLock reports whether to try again with a locked guest. It logs the lock at once, and
// then less and less often.
func (l *LRM) awaitLock(o Order, w *unfinishedOrder, lock string) bool {
	now := l.env.Monotonic()
	if w.lock != lock {
		*w = unfinishedOrder{lock: lock, since: now}
	}
	waited, limit := now-w.since, lockLimit(o.State)
	if waited >= limit {
		l.log(ha.LevelErr, o.SID, "service '%s' is locked (%s) for %s, giving up (%s)", o.SID, lock, formatSeconds(waited), o.State)
		return false
	}
	w.pause = min(max(2*w.pause, lockPause), maxLockPause)
	if w.loggedAt == 0 || now-w.loggedAt >= w.loggedAt-w.since+lockPause {
		w.loggedAt = now
		l.log(ha.LevelWarning, o.SID, "service '%s' is locked (%s), trying again for up to %s (%s)", o.SID, lock, formatSeconds(limit-waited), o.State)
	}
	return true
}

// formatSeconds formats a time as 24h, 4m15s or 55s.
func formatSeconds(seconds ha.Epoch) string {
	text := (time.Duration(seconds) * time.Second).String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// deliverDelayed reports delayed results that are due, and forgets orders that the master
// has replaced.
func (l *LRM) deliverDelayed() {
	now := l.env.Monotonic()
	maps.DeleteFunc(l.orders.delayed, func(uid string, v delayedResult) bool {
		s := l.services[v.result.SID]
		stale := s == nil || s.UID != uid
		if !stale && now >= v.due {
			l.orders.results[uid] = v.result
		}
		return stale || now >= v.due
	})
	maps.DeleteFunc(l.retries.unfinished, func(key attempt, _ *unfinishedOrder) bool {
		s := l.services[key.sid]
		return s == nil || s.State != key.state
	})
}
