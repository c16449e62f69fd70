// Package action executes one command for one guest and determines its outcome, usually in a worker process. It
// keeps no state, and knows nothing of the agent lock or of other commands.
package action

import (
	"errors"
	"reflect"

	"pveha/internal/ha"
	"pveha/internal/safety"
)

// Command asks for one service to be brought into a state. It is stored in the records of workers, so its field
// names must not change.
type Command struct {
	SID     ha.SID
	UID     string          // from the master; "" for a stop that the LRM issues itself
	State   ha.ServiceState // the requested state
	Target  string          // node to move to; "" for none
	Timeout string          // seconds for a stop; "" for the default
	// Unforced means that a stop or a relocation fails if the guest has not shut down after Timeout. See [CleanStopper].
	Unforced bool `json:",omitempty"`
	// Options are the options of a migration.
	Options ha.MigrateOptions `json:",omitempty"`

	// Only [Execute] uses the fields below.

	// Permit is required to start the guest. It is not stored, see [safety.DelegatedStart].
	Permit safety.StartPermit `json:"-"`

	Ended bool   // the guest to start has only just exited
	Lost  bool   // the last worker for this command ended without a result
	Lock  string // the lock of the guest that prevented the last try
	Force bool   // stop the guest even if it is locked
	// AwaitsBackup means that a stop is not done while a backup job has the guest locked, and may start it again.
	AwaitsBackup bool `json:",omitempty"`
	// DeadLife identifies the run of the guest that a health check found dead, see [Agent.Life]. Releases before
	// 0.17 treat the command as a plain stop.
	DeadLife string `json:",omitempty"`
	// Migration is the record of a migration that may have left a lock or a process behind.
	Migration ha.Migration `json:",omitzero"`
	// Evidence is what the other nodes have published about the migrated guest, or nil if that is not known yet.
	Evidence *safety.Evidence `json:",omitempty"`
	// LostStorages are the keys of [ha.Conditions.Storages] that have a fault, sorted. They are set only for a move
	// of a stopped guest, or of a service whose health policy has move-after.
	LostStorages []string `json:",omitempty"`
	// DiskFault is the entry of [ha.Conditions.Disks] if that has a fault. It is set only with move-after.
	DiskFault ha.Disk `json:",omitzero"`
	// Evacuation is "" unless the master moves the service because of a fault.
	Evacuation ha.EvacuationCause `json:",omitempty"`
	// Mounts are the mount points in the health policy of a unit that is moved.
	Mounts []string `json:",omitempty"`
}

// Same reports whether two commands differ at most in their permits and in what they say about storage.
func (c Command) Same(other Command) bool {
	c.LostStorages, c.DiskFault, c.Mounts = other.LostStorages, other.DiskFault, other.Mounts
	c.Permit = other.Permit
	return c.Evidence == other.Evidence && reflect.DeepEqual(c, other)
}

// OwnStop returns a stop that the LRM issues itself.
func OwnStop(sid ha.SID) Command { return Command{SID: sid, State: ha.RequestStop} }

// Finished is the outcome of a worker's command.
type Finished struct {
	SID    ha.SID
	Result Outcome
}

// Outcome is the result of a command. It is unknown if Err or Signal is set, and Code is
// then [ha.ExitNotRun].
type Outcome struct {
	Code   ha.ExitCode
	Lock   string // the lock of the guest that prevented the command, with [ha.ExitTryAgain]
	Err    error
	Signal int  // number of the signal that killed the worker; 0 for none
	Acted  bool // the guest was not in the requested state, and the API was called
	// Remains says why the stop of the guest is unverified, with [ha.ExitTryAgain]. See [StopVerifier].
	Remains string
	// Hindrance is the state of the host that has made a start fail, with [ha.ExitTryAgain]. See [Hindered].
	Hindrance ha.WaitKind
	// TaskError is the error of the task of a move, or that of a start if it names a missing resource. It has no effect on Code.
	TaskError string
}

// Unknown reports whether the result of the command is unknown.
func (o Outcome) Unknown() bool { return o.Err != nil || o.Signal != 0 }

// ErrCancelled is wrapped by the error of [Agent.Start] if the agent gave up a start in progress because the master
// wants the service stopped or moved. Such a start has not failed, so the restart policy does not count it.
var ErrCancelled = errors.New("the master has given another command")

// Agent handles the guests of the local node.
type Agent interface {
	// Handles reports whether the agent knows a type of service.
	Handles(serviceType string) bool
	// Start starts the guest. If the guest has only just exited, which ended indicates, it first waits for the
	// clean-up.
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
	// Life returns an identifier of the guest's current run, which changes with every start. Health observations
	// carry the same identifier. task describes a task that works on the guest without locking its configuration,
	// or is "".
	Life(sid ha.SID) (life, task string, err error)
}

// NoWorkerError means that the machine cannot start a worker, for lack of files, memory or
// processes, and that no other worker acts on the guest.
type NoWorkerError struct{ Cause error }

func (e *NoWorkerError) Error() string { return e.Cause.Error() }
func (e *NoWorkerError) Unwrap() error { return e.Cause }
