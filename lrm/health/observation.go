package health

import "pveha/internal/ha"

// Request asks for one health check of a guest.
type Request struct {
	SID       ha.SID
	At        ha.Instant // when it was made, on the monotonic clock; in an observation, when the check began
	Command   string     // to run in a container, or for a unit on its node
	TCP, HTTP string     // to connect to, for a unit
	// Ask allows a query to the guest agent of a VM. Queries are rationed, because an unanswered one stays queued
	// in the guest and disturbs other clients when the agent is back.
	Ask bool
	// Counters asks for the count of disk requests. It also comes with every [Silent] of a VM.
	Counters bool
	// Decisive means that silence would lead to a restart, so the observation wakes the daemon.
	Decisive bool
}

// RunState is the state of a VM as QEMU names it. A container is [Running] or [Paused].
type RunState string

// The states that matter. In all others a guest is left alone.
const (
	Running       RunState = "running"
	Paused        RunState = "paused"
	InternalError RunState = "internal-error"
	Panicked      RunState = "guest-panicked"
	IOError       RunState = "io-error"
)

// Dead reports whether a guest in this state cannot continue. The state "watchdog" is excluded, because the
// administrator has configured the guest to stay paused in that case.
func (s RunState) Dead() bool { return s == InternalError || s == Panicked }

// Answer is what came from the agent of a VM, or from the command in a container.
type Answer int

// The answers.
const (
	NotAsked Answer = iota
	NoAgent         // no program in the guest has the agent's port open, or QEMU cannot tell
	Occupied        // another client has stayed connected for longer than a simple command may take
	Answered        // the command has succeeded, or the agent says that nothing is frozen
	Frozen          // the agent says that the file systems are frozen
	Late            // the agent has sent something, but not the answer
	Silent          // nothing came, or the command has failed
)

// Observation is the result of a request.
type Observation struct {
	Request
	// Life identifies the current run of the guest. It changes with every start.
	Life   string
	State  RunState // "": nothing is known
	Hold   string   // why the guest must be left alone, as a clause; "": it need not
	Answer Answer
	// Trouble is why nothing is known, or how the command has failed.
	Trouble string
	// DiskRequests is the number of disk requests that the guest has completed since its start, or zero if unknown.
	DiskRequests uint64
	// Crashes is how often the service was restarted without the LRM. If it is not zero, the other results are not
	// set.
	Crashes int
}

// Urgent reports whether the observation may lead to a restart.
func (o Observation) Urgent() bool {
	return o.Hold == "" && (o.State.Dead() || o.Decisive && o.Answer == Silent)
}
