package lrm

import (
	"maps"

	"pveha/internal/ha"
)

// updateWaits collects from all parts why services of this node are delayed.
func (l *LRM) updateWaits() {
	waits := l.runner.CollectWaits()
	maps.Copy(waits, l.startOrder.Waits())
	node := l.nodeWait()
	if node.Holds() {
		for sid, s := range l.round.Services {
			if s.Node == l.round.Node && !waits[sid].For.PerGuest() {
				waits[sid] = node
			}
		}
	}
	for sid := range l.migrations.All() {
		if l.awaitsRepair(sid) {
			waits[sid] = ha.WaitMigration.UntilEvent()
		}
	}
	l.waits.Update(node, waits)
	l.file.SetNodeWait(l.waits.Node())
}

// nodeWait returns why this LRM carries out no order at all, if that is so.
func (l *LRM) nodeWait() ha.Wait {
	answer := l.file.Answer()
	switch {
	case l.lock.HoldsLock() || l.round.FenceRequested(): // the master explains a fencing
		return ha.Wait{}
	case answer.Awaits != nil, answer.Echo != "" && !answer.Current:
		return l.env.ExplainNotCurrent()
	case !l.lock.NeedsLock(false):
		return ha.Wait{}
	}
	return ha.WaitAgentLock.UntilEvent()
}

// awaitsRepair reports whether a migration has left a service with a process in which the guest
// does not run.
func (l *LRM) awaitsRepair(sid ha.SID) bool {
	s := l.round.Services[sid]
	if s == nil || !s.State.KeepsWatchdog() || s.Node != l.round.Node || !l.round.IsRunning(sid) || l.migrations.Of(sid).Paused {
		return false
	}
	state := l.env.RunState(sid)
	return state != "" && state != ha.RunStateRunning
}
