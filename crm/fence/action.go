package fence

import "pveha/internal/ha"

// ActionKind is a step that the caller of an [Attempt] has to execute. Unless a comment names another field, the
// result is [Observation.OK]. An action that fails can only delay a fencing, so a caller may ignore the kinds that
// it does not model.
type ActionKind string

// The actions that only read.
const (
	// Observe asks for the fields that every observation has.
	Observe ActionKind = "observe"
	// QueryPower asks the fence devices whether the node is already off.
	QueryPower ActionKind = "query power"
	// CheckOffline asks whether the node is still offline, in case the round was delayed.
	CheckOffline ActionKind = "check offline"
	// CheckFresh asks whether the status of the node's LRM is known not to be a stale copy.
	CheckFresh ActionKind = "check fresh"
	// ReadMembership reads [Observation.Version].
	ReadMembership ActionKind = "read membership"
	// ReadAgentLock reads [Observation.Stamp].
	ReadAgentLock ActionKind = "read agent lock"
)

// The actions that change the cluster.
const (
	// Announce refreshes the manager lock and writes the manager status.
	Announce ActionKind = "announce"
	// PublishOffline makes sure that writes succeed and that the written status does not call the node online.
	PublishOffline ActionKind = "publish offline"
	// PowerOff starts or continues the fence agents, without waiting. The result is [Observation.Devices].
	PowerOff ActionKind = "power off"
	// StopDevices kills the fence agents and discards what they have confirmed.
	StopDevices ActionKind = "stop devices"
	// BreakAgentLock takes the node's agent lock before it expires, if it still has [Action.Stamp].
	BreakAgentLock ActionKind = "break agent lock"
	// TakeAgentLock takes the node's agent lock if it is free or has expired.
	TakeAgentLock ActionKind = "take agent lock"
	// VoidReport withdraws the node's report of running guests, because it is known to be off.
	VoidReport ActionKind = "void report"
	// TakeTakeoverLock takes or refreshes the lock that lets one CRM at a time act without a master.
	TakeTakeoverLock ActionKind = "take takeover lock"
	// BreakManagerLock takes the manager lock before it expires, if it still has [Action.Stamp].
	BreakManagerLock ActionKind = "break manager lock"
	// PublishOff lets the daemons of all online nodes know that the node is off.
	PublishOff ActionKind = "publish off"
)

// Done ends an attempt. There is nothing to execute.
const Done ActionKind = "done"

// Action is the output of the state machine.
type Action struct {
	Kind ActionKind
	Node string
	// Stamp is that of the lock to break.
	Stamp ha.Epoch
	// Planned means that the node had announced its shutdown. If it is found off, it is not powered on afterwards.
	Planned bool
	// OnlyQuery means that [PowerOff] must not switch off a node that it finds on.
	OnlyQuery bool
	// LastResort means that [QueryPower] and [PowerOff] go by [Config.AsLastResort].
	LastResort bool
}

// Observation is the input of the state machine: the result of the last action.
type Observation struct {
	// At is the monotonic time after the action. Like Devices, it is set in every observation.
	At      ha.Instant
	Devices DeviceProgress

	OK      bool
	Version VersionSample
	Stamp   ha.Epoch
}

// DeviceProgress is the state of the fence devices of one node.
type DeviceProgress struct {
	Running   bool    // a power-off has begun, and has not been stopped
	Outcome   Outcome // only after [PowerOff]
	FoundOn   bool    // the device that has confirmed "off" reported "on" before
	Exhausted bool    // every try has failed
}

// Goal is what an [Attempt] has to establish about a node.
type Goal int

// The goals.
const (
	// GoalLost is reached when a fence device finds an offline node off, which ends its fence delay early.
	GoalLost Goal = iota
	// GoalPowerOff is reached when a device or the administrator confirms that the node is off. It is for guests
	// that no watchdog protects, for which the agent lock says nothing.
	GoalPowerOff
	// GoalAgentLock is reached when a node in state fence is fenced, and the master has its agent lock.
	GoalAgentLock

	goalManagerLock // see [Detector.ReplaceMaster]
	goalAbsentOff   // see [Detector.PowerOffAbsent]
)

// Request is what a round of the master needs from fencing.
type Request struct {
	Node string
	Goal Goal
	// Began means that this round has put the node into state fence.
	Began bool
}

// Verdict is the result of an [Attempt].
type Verdict struct {
	// Outcome is Confirmed if the goal is reached. Failed means that the devices cannot reach it for now.
	Outcome Outcome
	// Method is how it was reached.
	Method Method
}
