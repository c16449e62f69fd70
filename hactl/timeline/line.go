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

// Things that happen to the record, and to the cluster.
const (
	Gap      What = "gap"     // events may be missing
	Begin    What = "begin"   // of the record of a node
	Refused  What = "refused" // a command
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
	Daemon      What = "daemon" // one ended without a word, or restarts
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
	StartFailed What = "start-failed"
	StopFailed  What = "stop-failed"
	Error       What = "error"
	Waiting     What = "waiting" // for a fencing confirmation, or for a node that can take it
)

// The causes of a line [Down], beside "unknown". Those of a move are the values of [history.Cause], and
// those of [Fenced] and [Takeover] are the fencing methods.
const (
	CauseWatchdog history.Cause = "watchdog"
	CauseDevice   history.Cause = "device"
	CauseDrill    history.Cause = "drill"
)

// The causes of a line [Lost], beside "unknown".
const (
	CauseShutdown history.Cause = "shutdown" // the node had announced that it goes down
	CauseRestart  history.Cause = "restart"  // of its pmxcfs
)

// Line is one thing that happened. Scripts read its JSON form.
type Line struct {
	Time time.Time `json:"time"`
	What What      `json:"what"`
	SID  ha.SID    `json:"sid,omitempty"`
	// Node is the node that it is about; of a move, the target.
	Node string `json:"node,omitempty"`
	From string `json:"from,omitempty"` // the node that a service leaves
	// Cause is set for moves, fences and nodes that went down.
	Cause history.Cause `json:"cause,omitempty"`
	// Probably means that the cause was inferred, because no record states it.
	Probably bool   `json:"probably,omitempty"`
	Issuer   string `json:"issuer,omitempty"` // of the command, if that is known
	// Order is the UID of the order to move that the line begins or ends, if that was recorded.
	Order string `json:"order,omitempty"`
	// Text says it all, without the time. It may have any character of a file or a command.
	Text string `json:"text"`
	// Until is the end of a gap; zero if it lasts.
	Until time.Time `json:"until,omitzero"`
	// FilledBy has the nodes that have recorded during all of a gap.
	FilledBy []string       `json:"filled_by,omitempty"`
	By       history.Source `json:"by"` // whose record it is from
}
