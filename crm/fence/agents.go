package fence

import (
	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// Agents runs fence agents.
type Agents interface {
	// StartAgent starts a fence agent and returns at once. Its end wakes the daemon.
	StartAgent(Call) AgentRun
}

// AgentAction is what a fence agent is asked to do.
type AgentAction string

// The actions. "reboot" is never used: it gives no chance to confirm that the node was off.
const (
	Status AgentAction = "status"
	Off    AgentAction = "off"
	On     AgentAction = "on"
)

// Call is one call of a fence agent.
type Call struct {
	hacfg.FenceCommand
	Node    string // the one to fence
	Action  AgentAction
	Timeout ha.Seconds // seconds after which the agent is killed, and has failed
}

// AgentRun is a fence agent that was started.
type AgentRun interface {
	// Answer returns the answer once the agent has ended. It does not wait.
	Answer() (a Answer, ended bool)
	// Cancel kills the agent. The device may still do what it was told.
	Cancel()
}

// Answer is the result of a call.
type Answer struct {
	Err error // its text has no passwords
	Off bool  // after Status: the device says that the node is off
	// SeemsOff replaces Off for an agent that also reports "off" for other states. It confirms a
	// fencing only if the device reported "on" before it was switched.
	SeemsOff bool
	// Fabric means that the device acts through storage or network, and does not switch
	// power.
	Fabric bool
}

// Answered is an [AgentRun] that has already ended, as in simulations.
type Answered Answer

// Answer implements [AgentRun].
func (a Answered) Answer() (Answer, bool) { return Answer(a), true }

// Cancel implements [AgentRun].
func (Answered) Cancel() {}
