package lrm

import (
	"fmt"

	"pveha/internal/ha"
	"pveha/internal/platform"
)

// HostChecker is an [Env] that can examine its node. Without one, the LRM publishes no [ha.Fitness].
type HostChecker interface {
	// LocalHost returns nil if the node cannot be examined.
	LocalHost() Host
	// GuestConfig returns the configuration of a local guest.
	GuestConfig(sid ha.SID) (string, error)
}

// Host examines the local node. No method blocks, or changes anything.
type Host interface {
	// CheckWatchdog returns why no watchdog could be opened. It does not open one.
	CheckWatchdog() error
	// CheckCRM returns why the local CRM does not work.
	CheckCRM() error
	// Report returns the latest findings of the machine, or nil. With renew, it is examined again at once.
	Report(renew bool) *ha.NodeReport
	// MayStillAct reports whether a task may yet start a guest that has no process, or whether it has run here and no worker has
	// verified its stop.
	MayStillAct(sid ha.SID) bool
}

const (
	// provingRounds is how many full rounds a process has to complete. A single one may have had no work.
	provingRounds = 2
	// repeatedFailures is the number of unproven processes, or of aborted rounds, from which the node is unfit.
	repeatedFailures = 3
)

// fitness keeps [ha.LRMStatus.Fitness] up to date.
//
// A process cannot report its own crash. Each one therefore publishes that it is unproven, and its successor counts on from there.
type fitness struct {
	env  Env
	host Host // nil: nothing is published

	current ha.Fitness
	logged  string // the last reason for which the node was logged as unfit
	rounds  int    // the full rounds that this process has completed, up to provingRounds
	aborted int    // the rounds that a panic has ended since then
	inRound bool   // a round has begun, and has not returned
}

func newFitness(env Env) *fitness {
	f := &fitness{env: env}
	if checker, checks := env.(HostChecker); checks {
		f.host = checker.LocalHost()
	}
	if f.host != nil {
		f.current.Starts = 1
	}
	return f
}

// inherit continues the count of a predecessor that has died, or has not proved itself.
func (f *fitness) inherit(last ha.Fitness) {
	if f.host == nil || f.rounds == provingRounds {
		return
	}
	f.current.Starts = max(last.Starts, 0) + 1
	if f.current.Starts >= repeatedFailures {
		f.current.Rounds = f.condition(last.Rounds, "its LRM keeps crashing")
	}
}

// beginRound is called at the beginning of each round, and endRound at its end unless it panics.
func (f *fitness) beginRound() {
	if f.inRound && f.host != nil {
		f.rounds = 0
		f.aborted++
		if f.roundsKeepFailing() {
			f.current.Rounds = f.condition(f.current.Rounds, "the rounds of its LRM keep failing")
		}
	}
	f.inRound = true
}

func (f *fitness) endRound() { f.inRound = false }

func (f *fitness) roundsKeepFailing() bool { return f.aborted >= repeatedFailures }

// noteFullRound is called at the end of each full round.
func (f *fitness) noteFullRound() {
	if f.host == nil || f.rounds == provingRounds {
		return
	}
	f.rounds++
	if f.rounds == provingRounds {
		f.aborted = 0
		f.current.Starts = 0
		f.current.Rounds = &ha.Condition{}
	}
}

// check examines the node. isArmed means that the LRM has an open watchdog.
func (f *fitness) check(isArmed bool) {
	if f.host == nil {
		return
	}
	var noWatchdog, noCRM string
	if !isArmed {
		if err := f.host.CheckWatchdog(); err != nil {
			noWatchdog = fmt.Sprintf("it cannot open a watchdog: %v", err)
		}
	}
	if err := f.host.CheckCRM(); err != nil {
		noCRM = err.Error()
	} else {
		noCRM = noWatchdog // a master needs one too
	}
	f.current.Watchdog = f.condition(f.current.Watchdog, noWatchdog)
	f.current.CRM = f.condition(f.current.CRM, noCRM)
}

// updateReport takes the latest findings of the machine. They are out of date if the checks have had other results before.
func (f *fitness) updateReport(before ha.Fitness) {
	if f.host == nil {
		return
	}
	hasChanged := before.Watchdog != f.current.Watchdog || before.CRM != f.current.CRM
	f.current.Report = f.host.Report(hasChanged && before.Watchdog != nil)
}

// condition returns the condition that follows last. It does not modify last, which a status may share.
func (f *fitness) condition(last *ha.Condition, fault string) *ha.Condition {
	switch {
	case last != nil && last.Fault == fault:
		return last
	case fault == "":
		return &ha.Condition{}
	}
	return &ha.Condition{Fault: fault, Since: f.env.Now()}
}

// checkFitness examines the node in a full round, and whenever a watchdog has been opened despite a reported fault.
func (l *LRM) checkFitness() {
	before := l.fitness.current
	if l.round.Full || before.Unfit().Fault != "" {
		l.fitness.check(l.lock.Armed())
	}
	l.fitness.updateReport(before)
	why := l.fitness.current.Unfit().Fault
	l.lock.SetUnfit(why != "")
	switch {
	case why == l.fitness.logged:
	case why != "":
		l.round.Logf(ha.LevelErr, "", platform.Text("this node cannot run {guests}, because %s"), why)
	default:
		l.round.Logf(ha.LevelInfo, "", "%s", platform.Text("this node can run {guests} again"))
	}
	l.fitness.logged = why
}

// reportFailingRounds writes the status ahead of the work of a round, if that work is not expected to get as far.
func (l *LRM) reportFailingRounds() {
	if l.fitness.roundsKeepFailing() && l.state != ha.LRMLostAgentLock {
		l.writeStatus()
	}
}
