package lrm

import (
	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/safety"
)

// yielded returns [ha.LRMStatus.Yielded]. It is part of every status, so that an LRM without a lock or a complete round answers too.
func (l *LRM) yielded() (uids map[ha.SID]string) {
	host := l.fitness.host
	if host == nil || !l.round.Manager.MovesUnstarted() {
		return nil
	}
	for sid, s := range l.round.LocalServices {
		if !s.Unstarted.Reassign || s.Node != l.round.Node {
			continue
		}
		// A task may start the guest and end at any moment, so the process is looked for last.
		facts := safety.Yield{HasJob: l.queue.Has(sid), MayStillAct: host.MayStillAct(sid) || l.isLocked(sid)}
		facts.IsStopped = l.round.IsStopped(sid)
		if safety.MayYield(facts) {
			lazymap.Set(&uids, sid, s.UID)
		}
	}
	return uids
}

// hindered returns [ha.LRMStatus.Hindered]. It leaves out a guest that could neither be relocated nor yielded, because both would need a
// worker. A reassignment would only keep it from starting here.
func (l *LRM) hindered() []ha.SID {
	host := l.fitness.host
	return l.runner.retries.hinderedStarts(func(sid ha.SID, cause ha.WaitKind) bool {
		return cause == ha.WaitProcesses && host != nil && host.MayStillAct(sid)
	})
}

// isLocked reports whether the configuration of a local guest may have a lock, such as that of a backup job.
func (l *LRM) isLocked(sid ha.SID) bool {
	lock, err := l.env.GuestLock(sid, l.round.Node)
	return err != nil || lock != ""
}

// withholdReassigned reports whether the command of a service is a reassignment, which is never executed. It also drops an
// earlier command that has not begun.
func (r *runner) withholdReassigned(sid ha.SID) bool {
	if !r.round.Manager.UnstartedOf(sid).Reassign {
		return false
	}
	if j := r.queue.Get(sid); j != nil && !j.Running && !j.Stops() {
		r.queue.Remove(sid)
	}
	return true
}
