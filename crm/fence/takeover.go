package fence

import "pveha/internal/ha"

// If the lost node was the master, nothing is recovered until another CRM has the manager lock. So a standby CRM
// fences the master by the same methods, and breaks that lock. It cannot write the manager status. In place of the
// announcement it holds the takeover lock, which lets only one CRM act at a time.

// Limits for breaking the manager lock, in seconds.
const (
	// maxViewAge is how long the last refresh of the takeover lock may take. It takes a
	// millisecond, which may fall into the next whole second.
	maxViewAge = 1
	// expiryMargin is how long the lock must still last. It covers calls that are late, and
	// wall clocks that differ.
	expiryMargin = 10
)

// SuspectMaster returns the master that has written a status, and whether it was lost while it held its lock.
func (d *Detector) SuspectMaster(status *ha.ManagerStatus) (master Suspect, lost bool) {
	master = Suspect{
		Node:    status.MasterNode,
		Plan:    d.plan(status.MasterNode, status.PublishedTimeouts(), false),
		Records: status.Fencing,
	}
	master.Lock, master.lostWithLock = d.Watch.ManagerLock(status)
	return master, master.lostWithLock
}

// CheckMasterDevices reports whether fence devices can be used now to replace a lost master.
func (d *Detector) CheckMasterDevices(master Suspect, status *ha.ManagerStatus, now ha.Instant) bool {
	if !master.Plan.OffSuffices || !MasterNeedsOff(status) {
		return false
	}
	return d.mayQuery(master, now) || d.checkPowerOffDue(master, now)
}

// ReplaceMaster returns an attempt to break the manager lock, by [BySelfFencing] or [ByDevice]. The caller must
// have chosen the method while it held the takeover lock.
func (d *Detector) ReplaceMaster(master Suspect, by Method) *Attempt {
	master.planned = !master.Active
	return &Attempt{detector: d, goal: goalManagerLock, suspect: master, breakBy: by}
}

// PowerOffAbsent returns an attempt to confirm that an absent node is off. That node may have a newer copy of the
// files, so all CRMs wait for it. lostBeforeBoot means that this node has continued without it before going down.
//
// Only such a node is switched off. Any other may have continued alone, and the administrator may have disarmed HA
// there and rely on no node being reset. Its devices are only asked whether it is off already.
func (d *Detector) PowerOffAbsent(node string, lostBeforeBoot bool) *Attempt {
	hasTimeout := lostBeforeBoot // that wait ends when the node must have fenced itself
	absent := Suspect{
		Node:           node,
		Plan:           d.plan(node, ha.Timeouts{}, !hasTimeout),
		planned:        lostBeforeBoot,
		lostBeforeBoot: lostBeforeBoot,
	}
	return &Attempt{detector: d, goal: goalAbsentOff, suspect: absent}
}

func (a *Attempt) lockForTakeover() Action {
	a.lockedAt = a.observed.At
	return a.enter(lockingForTakeover, TakeTakeoverLock)
}

func (a *Attempt) stepTakeover() Action {
	ok := a.observed.OK
	switch {
	case a.state == lockingForPowerOff && ok:
		action := a.enter(poweringOff, PowerOff)
		action.OnlyQuery = !a.suspect.lostBeforeBoot
		return action
	case a.state == publishingOff && ok:
		a.verdict.Method = ByDevice
		return a.finish(Confirmed)
	case a.state == publishingOff:
		return a.pauseAbsentOff()
	case a.state == lockingForTakeover && ok && a.mayBreakManagerLock():
		return a.enter(checkingTakeover, ReadMembership)
	case a.state == checkingTakeover && a.detector.Watch.ConfirmStable(a.observed.Version):
		return a.enter(breakingManagerLock, BreakManagerLock)
	case a.state == breakingManagerLock && ok:
		a.detector.logf(ha.LevelNotice, "", "took the manager lock from lost master '%s' before it expired (by %s)", a.suspect.Node, a.breakBy.Name())
		a.verdict.Method = a.breakBy
		return a.finish(Confirmed)
	}
	return a.finish(Pending)
}

// mayBreakManagerLock reports whether breaking the manager lock now cannot produce two masters.
//
// Any CRM takes an expired lock, without the takeover lock. If one does so between this node's check of the stamp
// and its removal of the lock, this node removes the lock of the new master. So a lock that may expire soon is
// left alone. The check of the stamp also counts only if the refresh of the takeover lock was quick: this node has
// all messages up to the start of that refresh, and may lack later ones.
func (a *Attempt) mayBreakManagerLock() bool {
	now := a.observed.At
	return now.Sub(a.lockedAt) <= maxViewAge && now+expiryMargin <= a.suspect.Lock.Expires
}

// concludeAbsentOff trusts the devices as far as [Attempt.concludePowerOff] does.
func (a *Attempt) concludeAbsentOff(outcome Outcome) Action {
	devices := a.observed.Devices
	trusted := a.suspect.Plan.OffSuffices || devices.FoundOn
	switch {
	case outcome == Confirmed && trusted:
		return a.enter(publishingOff, PublishOff)
	case outcome == Confirmed || devices.Exhausted:
		return a.pauseAbsentOff()
	}
	return a.finish(Pending)
}

func (a *Attempt) pauseAbsentOff() Action {
	a.detector.absentRetryAt = a.observed.At + deviceRetryPause
	return a.finish(Failed)
}
