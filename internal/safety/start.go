package safety

import (
	"fmt"

	"pveha/internal/ha"
)

// StartPermit allows the worker of one command to start one guest, or to resume it.
type StartPermit struct{ sid ha.SID }

// StartFacts is what an LRM knows when it is about to execute the master's commands. Some of the answers need the sync barrier, so
// the rules ask only for what they need.
type StartFacts interface {
	// WatchdogIsOpen reports whether the LRM has an open watchdog.
	WatchdogIsOpen() bool
	// RunsHere reports whether the guest is known to have a process on this node.
	RunsHere(sid ha.SID) bool
	// FilesAreCurrent reports whether no absent node can have newer cluster files.
	FilesAreCurrent() bool
	// ListsAreFresh reports whether every other LRM has listed its guests since the last join, or its node is known to be down.
	ListsAreFresh() bool
	// IsExclusive reports whether the guest has run here, and since then the watchdog has stayed open and every manager status
	// has had the service started here.
	IsExclusive(sid ha.SID) bool
	// Listings returns what the other nodes have published about the guest, and when this start first asked for that.
	Listings(sid ha.SID) (others []Listing, wanted ha.Instant, err error)
}

// StartRefusal is why a start has to wait.
type StartRefusal int

// The results of [PermitStart].
const (
	MayStart StartRefusal = iota
	FilesMayBeStale
	ListsMayBeStale
	ListsUnreadable
	ListedElsewhere
	WatchdogClosed
)

// StartDecision is the result of [PermitStart].
type StartDecision struct {
	Permit  StartPermit
	Refusal StartRefusal
	Holder  string // the node that lists the guest, with [ListedElsewhere]
	Err     error  // the [*Violation], with [WatchdogClosed]
}

// PermitStart is the rule for a command of the master to have a guest started. wasMigrated means that a migration may have left a
// process of the guest here.
//
// A guest that runs here needs no evidence. This node lists it, so no other node starts it, and the worker may restart it if it has
// just crashed. After a migration the worker may resume or kill that process, so the command at least has to be current.
//
// Any other guest may run elsewhere although its configuration is here, because a join can roll back the move of a
// configuration. The guest lists show what really runs. An exclusive guest need not wait for fresh ones: a master could have given
// it to another node only by a command to this LRM, or after a reset of this node.
func PermitStart(sid ha.SID, wasMigrated bool, facts StartFacts) StartDecision {
	if refusal, holder := checkRunsNowhereElse(sid, wasMigrated, facts); refusal != MayStart {
		return StartDecision{Refusal: refusal, Holder: holder}
	}
	if !facts.WatchdogIsOpen() { // an LRM takes the master's starts only with its lock and its watchdog
		return StartDecision{Refusal: WatchdogClosed, Err: violated(startAct(sid), "the watchdog is closed")}
	}
	return StartDecision{Permit: StartPermit{sid: sid}}
}

func checkRunsNowhereElse(sid ha.SID, wasMigrated bool, facts StartFacts) (refusal StartRefusal, holder string) {
	switch {
	case facts.RunsHere(sid) && !wasMigrated:
		return MayStart, ""
	case !facts.FilesAreCurrent():
		return FilesMayBeStale, ""
	case facts.RunsHere(sid):
		return MayStart, ""
	case !facts.ListsAreFresh() && !facts.IsExclusive(sid):
		return ListsMayBeStale, ""
	}
	others, wanted, err := facts.Listings(sid)
	if err != nil {
		return ListsUnreadable, ""
	}
	if holder := Holder(others, wanted); holder != "" {
		return ListedElsewhere, holder
	}
	return MayStart, ""
}

// PermitResume returns the permit to resume a VM that a migration has left paused. It asserts that this is the verdict of
// [JudgeCopy]. It need not ask for the watchdog: the paused process already counts as a guest of this node, both in its list and
// for [PermitLRMClose].
func PermitResume(sid ha.SID, c GuestCopy, e Evidence) (StartPermit, error) {
	if verdict, _ := JudgeCopy(c, e); verdict != VerdictResume {
		return StartPermit{}, violated(startAct(sid), "another copy may have run since this one was paused")
	}
	return StartPermit{sid: sid}, nil
}

// DelegatedStart returns the permit of a worker process. A permit does not leave the daemon, because the worker may belong to
// another release. The daemon checks its own permit before it writes the record from which the worker takes its command.
func DelegatedStart(sid ha.SID) StartPermit { return StartPermit{sid: sid} }

// Check returns a [*Violation] unless the permit is for this guest.
func (p StartPermit) Check(sid ha.SID) error {
	if p.sid == "" || p.sid != sid {
		return violated(startAct(sid), "there is no permit for it")
	}
	return nil
}

// Starter is the part of an agent that starts guests.
type Starter interface {
	Start(sid ha.SID, ended bool) error
}

// Start starts the guest. ended is passed on to the agent.
func (p StartPermit) Start(agent Starter, sid ha.SID, ended bool) error {
	if err := p.Check(sid); err != nil {
		return err
	}
	return agent.Start(sid, ended)
}

// Resumer is the part of an agent that resumes VMs.
type Resumer interface {
	Resume(sid ha.SID) error
}

// Resume resumes the guest.
func (p StartPermit) Resume(agent Resumer, sid ha.SID) error {
	if err := p.Check(sid); err != nil {
		return err
	}
	return agent.Resume(sid)
}

func startAct(sid ha.SID) string { return fmt.Sprintf("to start %s", sid) }
