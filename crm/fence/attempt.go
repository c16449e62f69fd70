package fence

import "pveha/internal/ha"

// state says which action of an [Attempt] is being executed, and so what the next observation means.
//
// For [GoalAgentLock] an attempt goes through the rows from top to bottom. It skips a row that does not apply,
// and continues with the next row when a step fails:
//
//	devices        queryingPower -> announcingPowerOff -> poweringOff       (or stoppingDevices)
//	node rejoined  checkingFresh -> readingLock -> announcingReturn -> breakingOldLock  -> fenced
//	node is down   announcingBreak -> checkingMembership -> breakingLock                -> fenced
//	lock is free   publishingOffline -> takingLock                                      -> fenced
//	fenced         voidingReport -> releasingDevices
//
// [GoalLost] and [GoalPowerOff] need only the first row. takeover.go has the states of a CRM that is not master.
type state int

const (
	starting state = iota

	queryingPower
	checkingOffline
	announcingPowerOff
	poweringOff
	stoppingDevices

	checkingFresh
	readingLock
	announcingReturn
	breakingOldLock

	announcingBreak
	checkingMembership
	breakingLock

	publishingOffline
	takingLock

	voidingReport
	releasingDevices

	lockingForPowerOff
	publishingOff
	lockingForTakeover
	checkingTakeover
	breakingManagerLock

	finished
)

// Attempt is the fencing state machine, for one node in one round.
type Attempt struct {
	detector *Detector
	term     *Term // nil if this CRM is not master
	goal     Goal
	suspect  Suspect

	state    state
	observed Observation // the latest one
	verdict  Verdict

	// breakBy is the method that allows to break the lock, and takeBy the one that applies if the lock is free.
	// Either is "" if there is none.
	breakBy, takeBy Method
	stamp           ha.Epoch   // of the lock of a node that has rejoined
	lockedAt        ha.Instant // when the last refresh of the takeover lock began
}

// Run steps the attempt to its end, and has the caller execute each action.
func (a *Attempt) Run(execute func(Action) Observation) Verdict {
	action := Action{Kind: Observe, Node: a.suspect.Node}
	for action.Kind != Done {
		action = a.Step(execute(action))
	}
	return a.verdict
}

// Step takes the result of the last action, and returns the next action.
func (a *Attempt) Step(o Observation) Action {
	a.observed = o
	switch a.state {
	case starting:
		return a.start()
	case queryingPower, checkingOffline, announcingPowerOff, poweringOff, stoppingDevices:
		return a.stepDevices()
	case checkingFresh, readingLock, announcingReturn, breakingOldLock:
		return a.stepRejoined()
	case announcingBreak, checkingMembership, breakingLock:
		return a.stepBreak()
	case publishingOffline, takingLock:
		return a.stepFreeLock()
	case voidingReport:
		return a.releaseDevices()
	case lockingForPowerOff, publishingOff, lockingForTakeover, checkingTakeover, breakingManagerLock:
		return a.stepTakeover()
	case releasingDevices, finished:
	}
	return a.finish(a.verdict.Outcome)
}

// enter changes the state, and returns the action that the new state waits for.
func (a *Attempt) enter(next state, kind ActionKind) Action {
	a.state = next
	return Action{
		Kind:       kind,
		Node:       a.suspect.Node,
		Stamp:      a.suspect.Lock.Stamp,
		Planned:    a.suspect.planned,
		LastResort: a.suspect.Plan.LastResort,
	}
}

func (a *Attempt) finish(outcome Outcome) Action {
	a.verdict.Outcome = outcome
	return a.enter(finished, Done)
}

func (a *Attempt) start() Action {
	switch {
	case a.goal == GoalPowerOff && a.suspect.Confirmed:
		return a.confirm(ByAdministrator)
	case a.goal == GoalAgentLock && a.suspect.Confirmed:
		return a.chooseMethods(Failed)
	case a.goal == GoalAgentLock && a.suspect.devicesAreLastResort:
		return a.chooseMethods(Failed) // their "off" counts only for the unprotected guests
	case a.goal == goalManagerLock && a.breakBy == BySelfFencing:
		return a.lockForTakeover()
	case a.goal == goalAbsentOff && !a.detector.checkTime(a.detector.absentRetryAt, a.observed.At):
		return a.finish(Pending)
	}
	return a.tryDevices()
}

// chooseMethods decides what can fence the node, given how far its devices have got.
func (a *Attempt) chooseMethods(devices Outcome) Action {
	plan := a.suspect.Plan
	switch {
	case a.suspect.Confirmed:
		a.breakBy = ByAdministrator
	case plan.NeedsBoth() && devices == Pending:
		return a.tryRejoined() // the lock counts only after the devices have confirmed or failed
	case plan.OffSuffices && devices == Confirmed:
		a.breakBy = ByDevice
	case a.detector.CheckSelfFenced(a.suspect, a.observed.At):
		a.breakBy = BySelfFencing
	}
	switch {
	case plan.NeedsBoth() && devices == Confirmed:
		a.takeBy = ByBoth
	case a.suspect.cleanShutdown != "":
		a.takeBy = ByShutdown
	default:
		a.takeBy = ByLock
	}
	return a.tryRejoined()
}

// tryBreak begins to take the lock of a node that is known to be down, before that lock expires.
func (a *Attempt) tryBreak() Action {
	if a.breakBy == "" {
		return a.tryFreeLock()
	}
	return a.enter(announcingBreak, Announce)
}

// stepBreak reads the membership after the announcement. If it has not changed since the node was known to be
// down, the node has not rejoined before the announcement, and will read it before it starts a guest.
func (a *Attempt) stepBreak() Action {
	switch {
	case a.state == announcingBreak && a.observed.OK:
		return a.enter(checkingMembership, ReadMembership)
	case a.state == checkingMembership && a.detector.Watch.ConfirmStable(a.observed.Version):
		return a.enter(breakingLock, BreakAgentLock)
	case a.state == breakingLock && a.observed.OK:
		node := a.suspect.Node
		a.detector.logf(ha.LevelInfo, node, "fencing: took the lock of node '%s' before it expired (by %s)", node, a.breakBy.Name())
		return a.confirm(a.breakBy)
	}
	return a.tryFreeLock()
}

// tryFreeLock begins to take a lock that is free or has expired, which is the only method of the Perl stack.
//
// The written status must first stop calling the node online, as that of the previous master may do. An LRM that
// finds its lock taken while its node is online takes the lock back.
func (a *Attempt) tryFreeLock() Action {
	if a.takeBy == "" || !a.term.hadTimeToReset(a.suspect, a.observed.At) {
		return a.finish(Pending)
	}
	return a.enter(publishingOffline, PublishOffline)
}

func (a *Attempt) stepFreeLock() Action {
	switch {
	case !a.observed.OK:
		return a.finish(Pending)
	case a.state == publishingOffline:
		return a.enter(takingLock, TakeAgentLock)
	}
	return a.confirm(a.takeBy)
}

// confirm records that the master has reached its goal. Only a node that is known to be off runs no guest at
// all. The other methods say nothing about guests without a watchdog, so the node's report of those stays.
func (a *Attempt) confirm(by Method) Action {
	a.verdict = Verdict{Outcome: Confirmed, Method: by}
	if by == ByAdministrator || by == ByDevice {
		return a.enter(voidingReport, VoidReport)
	}
	return a.releaseDevices()
}

// releaseDevices discards the "off" of a completed fencing. The node may be powered on from now on, so its next
// fencing needs a confirmation of its own.
func (a *Attempt) releaseDevices() Action {
	if a.goal != GoalAgentLock {
		return a.finish(Confirmed)
	}
	return a.enter(releasingDevices, StopDevices)
}
