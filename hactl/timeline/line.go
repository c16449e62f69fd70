// Package timeline merges the history records of all nodes into one chronological list. Each event appears
// once, with its cause where that is known. The package does no I/O.
package timeline

import (
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// What is the kind of event that a line describes.
type What string

// Events that concern the record itself or the whole cluster.
const (
	Gap      What = "gap"     // events may be missing
	Begin    What = "begin"   // the record of a node begins
	Refused  What = "refused" // the master refused a command
	Master   What = "master"
	Disarm   What = "disarm"
	Config   What = "config"
	Command  What = "command"
	Newer    What = "newer" // an event that this release does not know
	Takeover What = "takeover"
)

// Things that happen to a node.
const (
	Lost        What = "lost"
	Joined      What = "joined"
	Clock       What = "clock"
	Quorum      What = "quorum"
	Link        What = "link"
	Shutdown    What = "shutdown"
	Maintenance What = "maintenance"
	Daemon      What = "daemon" // a daemon ended without recording its exit, or restarts
	Fencing     What = "fencing"
	Device      What = "device"
	Confirmed   What = "confirmed"
	Fenced      What = "fenced"
	Down        What = "down" // it booted after it went down without a shutdown
)

// Things that happen to a service.
const (
	Added       What = "added"
	Removed     What = "removed"
	Started     What = "started"
	Restarted   What = "restarted"
	Stopped     What = "stopped"
	Frozen      What = "frozen"
	Thawed      What = "thawed"
	Moving      What = "moving"
	Moved       What = "moved" // also recovered, or found on another node
	MoveFailed  What = "move-failed"
	TaskFailed  What = "task-failed" // of a move that has taken the service to its target nevertheless
	StartFailed What = "start-failed"
	StopFailed  What = "stop-failed"
	Error       What = "error"
	Waiting     What = "waiting" // for a fencing confirmation, or for a node that can take it
)

// The causes of a [Down] line, besides "unknown". Moves use the values of [history.Cause], and
// [Fenced] and [Takeover] use the fencing methods.
const (
	CauseWatchdog history.Cause = "watchdog"
	CauseDevice   history.Cause = "device"
	CauseDrill    history.Cause = "drill"
)

// The causes of a [Lost] line, besides "unknown".
const (
	CauseShutdown history.Cause = "shutdown" // the node had announced its shutdown
	CauseRestart  history.Cause = "restart"  // the node's pmxcfs was restarted
)

// Line is one entry of the timeline. Scripts read its JSON form.
type Line struct {
	Time time.Time `json:"time"`
	What What      `json:"what"`
	SID  ha.SID    `json:"sid,omitempty"`
	// Node is the node that the line concerns. For a move, it is the target.
	Node string `json:"node,omitempty"`
	From string `json:"from,omitempty"` // the node that a service leaves
	// Cause is set for moves, fences and nodes that went down.
	Cause history.Cause `json:"cause,omitempty"`
	// Probably means that the cause was inferred, because no record states it.
	Probably bool   `json:"probably,omitempty"`
	Issuer   string `json:"issuer,omitempty"` // who issued the command or made the change, if known
	// CommandUID is the UID of the move command that the line begins or ends, if it was recorded.
	CommandUID string `json:"order,omitempty"`
	// Text is the full description without the time. It is not sanitized, and may contain any
	// character from a file or a command.
	Text string `json:"text"`
	// Why is set for the end of a migration or a relocation. It describes the whole move, with its cause.
	Why string `json:"why,omitempty"`
	// Until is the end of a gap, or zero if the gap has not ended.
	Until time.Time `json:"until,omitzero"`
	// FilledBy lists the other nodes that were recording throughout a gap.
	FilledBy []string       `json:"filled_by,omitempty"`
	By       history.Source `json:"by"` // the source that recorded the event
}
