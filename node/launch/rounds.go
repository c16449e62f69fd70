package launch

import (
	"fmt"
	"time"

	"pveha/internal/daemon"
	"pveha/internal/supervise"
	"pveha/node/crashlog"
)

// Rounds keep failing if maxFailedRounds of them panic, each within failureGap of the one before. A good round in
// between changes nothing, because a defect may affect only full rounds. Errors do not count: they come from the
// cluster or its files, and neither a restart nor another master would end them.
const (
	maxFailedRounds = 3
	failureGap      = time.Minute
)

// Replaceable is implemented by [Rounds] whose work another node can take over.
type Replaceable interface {
	// StepDown leaves the work to another node, and reports whether this one was doing it.
	StepDown() bool
	// DeclineSuccession does the same for the work of the previous process. It is called before the first round.
	DeclineSuccession()
}

// failedRounds counts the rounds that have ended with a panic.
type failedRounds struct {
	count  int
	last   time.Time
	series int // how often count has reached maxFailedRounds
}

// add counts a round, and reports whether it completes a series.
func (f *failedRounds) add(now time.Time) bool {
	if now.Sub(f.last) > failureGap {
		f.count = 0
	}
	f.last = now
	f.count++
	if f.count < maxFailedRounds {
		return false
	}
	f.count = 0
	f.series++
	return true
}

// Iterate runs a round, and then checks the other parts of the daemon.
func (l *launched) Iterate() (alive bool, err error) {
	alive, err = l.Rounds.Iterate()
	if alive {
		supervise.Check()
	}
	if !supervise.IsCurrent(supervise.Metrics) {
		l.counters.Withdraw()
	}
	return alive, err
}

// RoundPanicked implements [daemon.Loop]. If the rounds keep failing, a CRM steps down. An LRM ends its process, provided
// that this cannot reset the node and has not been tried often enough.
func (l *launched) RoundPanicked(defect daemon.Defect) {
	if !l.failed.add(time.Now()) {
		return
	}
	subject := fmt.Sprintf("the rounds of %s keep failing", l.defects.name())
	text := fmt.Sprintf("%s (panic: %.200s)", subject, defect.Cause)
	master, isReplaceable := l.Rounds.(Replaceable)
	restartMayHelp := !isReplaceable && !l.defects.isReduced()
	if restartMayHelp && defect.Restartable && l.parts.Environment.SurvivesCrash() {
		panic(fmt.Sprintf("its rounds keep failing: %s\n%s", defect.Cause, defect.Stack)) // the successor reports it
	}
	if isReplaceable && master.StepDown() {
		text += ". It leaves the manager lock to another node"
	}
	isFirst := l.failed.series == 1
	reduces := !isFirst && !l.defects.isReduced()
	if reduces {
		supervise.SwitchOffOptional()
		text += ". " + l.defects.reducedNote()
	}
	l.defects.update(func(s *crashlog.State) {
		s.RoundsFailed = time.Now()
		s.Reduced = s.Reduced || reduces
	})
	if isFirst || reduces {
		l.defects.note(text)
		l.defects.notify(subject, text)
	}
}
