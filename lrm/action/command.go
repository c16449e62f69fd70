// Package action carries out one order for one guest, and judges how it has ended. It has no state, and
// knows nothing of locks or of other orders. Worker processes run it.
package action

import (
	"pveha/internal/ha"
)

// Command is an order for one service.
type Command struct {
	SID     ha.SID
	UID     string          // from the master; "" for a stop that the LRM orders itself
	State   ha.ServiceState // the requested state
	Target  string          // node to move to; "" for none
	Timeout string          // seconds for a stop; "" for the default
	// Options belong to a move.
	Options ha.MigrateOptions `json:",omitempty"`

	// Only [Execute] uses the fields below.

	Ended bool   // the guest to start has ended just now
	Lost  bool   // the last worker for this order ended without a result
	Lock  string // the lock of the guest that prevented the last try
	Force bool   // stop the guest even if it is locked
	// DeadLife is the life in which the guest to stop was found dead, see [Agent.Life]. To a release
	// before 0.17 the order is a plain stop.
	DeadLife string `json:",omitempty"`
	// Migration is a move of the guest of which something may be left.
	Migration ha.Migration `json:",omitzero"`
	// Evidence is what other nodes say about the guest of that move; nil: nothing yet.
	Evidence *Evidence `json:",omitempty"`
}

// OwnStop returns a stop that the LRM orders itself.
func OwnStop(sid ha.SID) Command { return Command{SID: sid, State: ha.RequestStop} }

// Finished is an order that has ended.
type Finished struct {
	SID    ha.SID
	Result Outcome
}

// Outcome is the result of an order. It is unknown if Err or Signal is set, and Code is
// then [ha.ExitNotRun].
type Outcome struct {
	Code   ha.ExitCode
	Lock   string // the lock of the guest that prevented the order, with [ha.ExitTryAgain]
	Err    error
	Signal int  // number of the signal that killed the worker; 0 for none
	Acted  bool // the guest was not as ordered, and the API was called
}

// Unknown reports whether the result of the order is unknown.
func (o Outcome) Unknown() bool { return o.Err != nil || o.Signal != 0 }

// Agent handles the guests of the local node.
type Agent interface {
	// Handles reports whether the agent knows a type of service.
	Handles(serviceType string) bool
	// Start starts the guest. If it has just ended, it first waits for the clean-up. ended
	// tells that this is so.
	Start(sid ha.SID, ended bool) error
	// Shutdown stops the guest, by force after timeout seconds; "" is the
	// agent's default.
	Shutdown(sid ha.SID, timeout string) error
	// CheckTarget returns the reason if the guest must not be moved to target. It leaves the
	// guest as it is.
	CheckTarget(sid ha.SID, target string, online bool) error
	// Migrate moves the guest to another node, running if online is set. It
	// returns false when the guest is still here.
	Migrate(sid ha.SID, target string, online bool, options ha.MigrateOptions) (moved bool, err error)
	// Halt stops the guest even if it is locked.
	Halt(sid ha.SID) error
	// Look returns the state of the guest on this node. It first waits for other tasks of
	// the guest, and for a guest that restarts by itself, as after a reboot.
	Look(sid ha.SID) (ha.Guest, error)
	// Life names the time from the start of the guest to its end, as [health.Observation] does. task
	// says what works on the guest without a lock in its configuration, or is "".
	Life(sid ha.SID) (life, task string, err error)
}

// NoWorkerError means that the machine cannot start a worker, for lack of files, memory or
// processes, and that no other worker acts on the guest.
type NoWorkerError struct{ Cause error }

func (e *NoWorkerError) Error() string { return e.Cause.Error() }
func (e *NoWorkerError) Unwrap() error { return e.Cause }
