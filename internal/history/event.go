package history

import (
	"encoding/json"
	"strings"
	"time"

	"pveha/internal/ha"
)

// Format is the version of the stored form. It changes only if an earlier reader would misread it.
const Format = 1

// Time is the wall clock of the recording node, in milliseconds since 1970.
type Time int64

// At returns the time of t.
func At(t time.Time) Time { return Time(t.UnixMilli()) }

// Time returns t in the local time zone.
func (t Time) Time() time.Time { return time.UnixMilli(int64(t)) }

// Program is a program that records.
type Program string

// The programs.
const (
	CRM     Program = "crm"
	LRM     Program = "lrm"
	Manager Program = "ha-manager"
	// Observer is pve-ha-observer, on a node with the Perl stack.
	Observer Program = "observer"
)

// IsWitness reports whether the program records what changes in the cluster.
func (p Program) IsWitness() bool { return p == LRM || p == Observer }

// Source is a program on a node, as in "node1/lrm". Its events are in the order in which they happened.
type Source string

// SourceOf returns the source for a program on a node.
func SourceOf(node string, p Program) Source { return Source(node + "/" + string(p)) }

// Node returns the name of the node.
func (s Source) Node() string {
	node, _, _ := strings.Cut(string(s), "/")
	return node
}

// Program returns the program.
func (s Source) Program() Program {
	_, program, _ := strings.Cut(string(s), "/")
	return Program(program)
}

// Kind says what an event is about, and which fields of it are set.
type Kind string

// Events about the record itself.
const (
	KindStart Kind = "start" // Start: a daemon begins to record
	KindStop  Kind = "stop"  // a daemon exits cleanly
	KindLoss  Kind = "loss"  // Loss: events are missing here
)

// Events about what a node sees.
const (
	KindView    Kind = "view"    // View: the membership or the quorum has changed
	KindLink    Kind = "link"    // Link: a network link of the cluster went down or came back
	KindPlaces  Kind = "places"  // Places: the nodes of the services in the first status after a start or a time without quorum
	KindMaster  Kind = "master"  // Node: this node has become the master
	KindNode    Kind = "node"    // Node, NodeChange
	KindService Kind = "service" // SID, ServiceChange
	KindGuest   Kind = "guest"   // SID, Node: the configuration of the guest is on another node
	KindDevice  Kind = "device"  // Node, Device: a step of its fence devices
	KindConfirm Kind = "confirm" // Node, Confirmation: the master has accepted that it is off
	KindWaiting Kind = "waiting" // SID, Node: the service waits for a fencing confirmation that its node is off
	KindDisarm  Kind = "disarm"  // Disarm
	KindMode    Kind = "mode"    // Node, Mode: the mode of its LRM has changed
	KindConfig  Kind = "config"  // Config; SID for a section of resources.cfg
	KindCommand Kind = "command" // Command; SID or Node if it names one
	KindRules   Kind = "rules"   // Rules: recorded ahead of moves for which the master records no reason
	KindFile    Kind = "file"    // File: a new text, for a replay
)

// Events about what a node does.
const (
	KindDecision Kind = "decision" // SID, Reason: the master sends the service to Node, or finds it there
	KindFence    Kind = "fence"    // Node, Fence: the fencing of the node is confirmed
	KindTakeover Kind = "takeover" // Node, Fence: a CRM took the manager lock from this lost master
	KindRound    Kind = "round"    // Round: the master has decided something, see crm/replay
	KindAction   Kind = "action"   // SID, Action: a command of the LRM has ended
	KindShutdown Kind = "shutdown" // Shutdown: the LRM learns that its node goes down
	KindRemark   Kind = "remark"   // Remark; SID if it is about one
	KindReset    Kind = "reset"    // Reset: recorded at boot, describes how the previous boot ended
	KindCompared Kind = "compared" // Compared: the observer has compared a status of the Perl master
)

// Kinds are all that this release knows.
var Kinds = []Kind{
	KindStart, KindStop, KindLoss, KindView, KindLink, KindPlaces, KindMaster, KindNode, KindService, KindGuest, KindDevice, KindConfirm,
	KindWaiting, KindDisarm, KindMode, KindConfig, KindCommand, KindRules, KindFile, KindDecision, KindFence, KindTakeover, KindRound, KindAction,
	KindShutdown, KindReset, KindRemark, KindCompared,
}

// Event is one entry of the record. The recorder sets Seq, Time and By.
type Event struct {
	Seq  uint64 `json:"seq"` // the sequence number within the source By
	Time Time   `json:"time"`
	Kind Kind   `json:"kind"`
	By   Source `json:"by"`

	SID  ha.SID `json:"sid,omitempty"`
	Node string `json:"node,omitempty"`
	// Stamp is the time in the manager status that shows the change. It is the same on all nodes.
	Stamp ha.Epoch `json:"stamp,omitempty"`
	// Previous is the time in the status with which that one was compared. The source may have missed the statuses
	// between the two, so another source may have the same change with a Stamp in that interval.
	// Releases before 0.19 do not record it.
	Previous ha.Epoch `json:"previous,omitempty"`
	// Late means that the change happened while the recording node could not see the cluster.
	Late bool `json:"late,omitempty"`

	Start         *Start            `json:"start,omitempty"`
	Loss          *Loss             `json:"loss,omitempty"`
	View          *View             `json:"view,omitempty"`
	Link          *Link             `json:"link,omitempty"`
	Places        map[ha.SID]string `json:"places,omitempty"`
	NodeChange    *NodeChange       `json:"node_change,omitempty"`
	ServiceChange *ServiceChange    `json:"change,omitempty"`
	Device        *ha.FenceRecord   `json:"device,omitempty"`
	Confirmation  *ha.Confirmation  `json:"confirmation,omitempty"`
	Disarm        *Disarm           `json:"disarm,omitempty"`
	Mode          ha.LRMMode        `json:"mode,omitempty"`
	Config        *Config           `json:"config,omitempty"`
	Command       *Command          `json:"command,omitempty"`
	Rules         *Rules            `json:"rules,omitempty"`
	File          *File             `json:"file,omitempty"`
	Reason        *Reason           `json:"reason,omitempty"`
	Fence         *Fence            `json:"fence,omitempty"`
	Round         json.RawMessage   `json:"round,omitempty"`
	Action        *Action           `json:"action,omitempty"`
	Shutdown      *Shutdown         `json:"shutdown,omitempty"`
	Reset         *Reset            `json:"reset,omitempty"`
	Remark        *Remark           `json:"remark,omitempty"`
	Compared      *Compared         `json:"compared,omitempty"`
}

// Sink receives events. It must not block and must be safe for concurrent use. It may retain the
// data that an event points to.
type Sink func(Event)

// Record hands an event to the sink, if there is one.
func (s Sink) Record(e Event) {
	if s != nil {
		s(e)
	}
}

// Start describes a daemon that begins to record.
type Start struct {
	Release string `json:"release"`        // of this project
	Boot    string `json:"boot,omitempty"` // ID of the boot of the machine
}

// Loss is a gap in the history of a source, from Since to the time of the loss event.
type Loss struct {
	Since  Time     `json:"since,omitempty"`  // 0: not known
	Events uint64   `json:"events,omitempty"` // 0: not known
	Kind   LossKind `json:"kind"`
	Detail string   `json:"detail,omitempty"` // file and place, or the error of the disk
}

// LossKind says why events are missing.
type LossKind string

// The kinds of loss.
const (
	LossUnwritten LossKind = "unwritten" // the disk was full, failed or hung
	LossDamaged   LossKind = "damaged"   // they cannot be read
	LossExpired   LossKind = "expired"   // the record has reached its size, and older events were deleted
	LossEnded     LossKind = "ended"     // the record ends here without KindStop, and its daemon does not run
	LossPaused    LossKind = "paused"    // the daemon was stalled and observed nothing
	LossNewer     LossKind = "newer"     // a file has a later Format
)
