package decide

import (
	"fmt"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// Plan is the result of a round.
type Plan struct {
	// Effects are what has to be done and told, up to the first question.
	Effects   []Effect
	Questions []Question
	// Status is the status after the effects. It is nil if it rests on a guess at an answer. Its new orders
	// have no UID until [Plan.AssignUIDs] is called.
	Status *ha.ManagerStatus
	Memory Memory
	// Waits says why the round has left services as they are. Deadlines are by the wall clock.
	Waits map[ha.SID]ha.Wait
	// Unknown means that the status has a disarm of an unknown mode, and is not to be written.
	Unknown bool

	commands []newCommand
}

// newCommand is a new order to an LRM.
type newCommand struct {
	entry *ha.ServiceStatus
	state ha.ServiceState
}

// AssignUIDs gives the new orders of Status their UIDs, which must be unique in the cluster for ever. uids are
// those that it has returned for the same round, so that an order that was written keeps its UID.
func (d *Plan) AssignUIDs(uids []string, newUID func(ha.ServiceState) string) []string {
	for i, o := range d.commands {
		if i == len(uids) {
			uids = append(uids, newUID(o.state))
		}
		o.entry.UID = uids[i]
	}
	return uids
}

// Effect is something that a master does beside writing its status.
type Effect interface{ effect() }

// The effects that change the cluster. A round counts on the success of the first two, unless
// [Answers.Failed] has their attempt.
type (
	// Steal moves the configuration of a guest from a fenced node to another, without Locks, which would
	// prevent its start there.
	Steal struct {
		Attempt
		From, To string
		Locks    []string
	}
	// RequestStop sets the state of a service in its configuration to stopped.
	RequestStop struct{ Attempt }
	// Unlock removes the lock of a migration from a guest that has left a fenced node.
	Unlock struct {
		SID        ha.SID
		From, Node string
	}
)

// The effects that tell.
type (
	// Log is a line for the log.
	Log ha.Entry
	// RepeatedLog is a line that every full round repeats until its cause is gone.
	RepeatedLog ha.Entry
	// Problem is a line about what the master cannot read or does not understand, logged once while it
	// lasts. The master neither acts on such a thing nor rewrites it, and goes on with everything else.
	Problem ha.Entry
	// Record is an event for the history.
	Record history.Event
	// Notify is a notification about the fencing of a node, which still lacks the state of the cluster.
	Notify nodestate.FenceNotification
	// Announce is another notice for the administrators.
	Announce struct{ Type, Subject, Text string }
	// Dropped is a command that was not understood. One that is Waiting stays in the entry of its service.
	Dropped struct {
		Command string
		Waiting bool
	}
	// Change is a change of the state of a service.
	Change struct {
		SID      ha.SID
		From, To ha.ServiceState
	}
)

func (Steal) effect()       {}
func (RequestStop) effect() {}
func (Unlock) effect()      {}
func (Log) effect()         {}
func (RepeatedLog) effect() {}
func (Problem) effect()     {}
func (Record) effect()      {}
func (Notify) effect()      {}
func (Announce) effect()    {}
func (Dropped) effect()     {}
func (Change) effect()      {}

// The types of notices, for the matchers of notifications.
const (
	NoticeStatus  = "ha-status"  // about the manager status
	NoticeCluster = "ha-cluster" // about the start of the cluster
)

// output collects what a round returns beside the status.
type output struct {
	effects   []Effect
	commands  []newCommand
	waits     map[ha.SID]ha.Wait
	questions []Question
	asked     map[Question]bool
	stopped   bool // by its first question
}

func (o *output) emit(e Effect) {
	if o.questions == nil {
		o.effects = append(o.effects, e)
	}
}

// renewCommand gives a service a new order. Until that is named, no result and no answer is for it.
func (o *output) renewCommand(s *ha.ServiceStatus) {
	s.UID = ""
	o.commands = append(o.commands, newCommand{s, s.State})
}

func (o *output) log(level ha.Level, sid ha.SID, format string, args ...any) {
	o.emit(Log{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
}

func (o *output) logRepeated(level ha.Level, sid ha.SID, format string, args ...any) {
	o.emit(RepeatedLog{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
}

func (o *output) remark(sid ha.SID, r history.Remark) {
	o.emit(Record{Kind: history.KindRemark, SID: sid, Remark: &r})
}

// refuse logs and records why a command is not carried out.
func (o *output) refuse(level ha.Level, sid ha.SID, format string, args ...any) {
	o.recordRefusal(Log{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
}

func (o *output) recordRefusal(e Log) {
	o.emit(e)
	o.emit(Record{Kind: history.KindCommand, SID: e.SID, Node: e.Node, Command: &history.Command{Refusal: fmt.Sprintf("%.300s", e.Text)}})
}
