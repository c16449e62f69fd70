package decide

import (
	"fmt"

	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/safety"
)

// Effect is something that a master does beside writing its status.
type Effect interface {
	// subject returns the service that the effect is about, or "".
	subject() ha.SID
}

// The effects that change the cluster. The first two can fail, see [Plan.Apply].
type (
	// Steal moves the configuration of a guest from a fenced node to another, without Locks, which would
	// prevent its start there.
	Steal struct {
		SID      ha.SID
		From, To string
		Locks    []string
		Permit   safety.TakePermit
	}
	// RequestStop sets the state of a service in its configuration to stopped.
	RequestStop struct{ SID ha.SID }
	// Unlock removes the lock of a migration from a guest that has left a fenced node.
	Unlock struct {
		SID        ha.SID
		From, Node string
	}
)

// The effects that only report.
type (
	// Log is a line for the log.
	Log ha.Entry
	// RepeatedLog is a line that every full round repeats until its cause is gone.
	RepeatedLog ha.Entry
	// Problem is a line about what the master cannot read or does not understand, logged once while it
	// lasts. The master neither acts on such a thing nor rewrites it, and continues with everything else.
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

func (e Steal) subject() ha.SID       { return e.SID }
func (e RequestStop) subject() ha.SID { return e.SID }
func (e Unlock) subject() ha.SID      { return e.SID }
func (e Log) subject() ha.SID         { return e.SID }
func (e RepeatedLog) subject() ha.SID { return e.SID }
func (e Problem) subject() ha.SID     { return e.SID }
func (e Record) subject() ha.SID      { return e.SID }
func (Notify) subject() ha.SID        { return "" }
func (Announce) subject() ha.SID      { return "" }
func (Dropped) subject() ha.SID       { return "" }
func (e Change) subject() ha.SID      { return e.SID }

// The types of notices, for the matchers of notifications.
const (
	NoticeStatus  = "ha-status"  // about the manager status
	NoticeCluster = "ha-cluster" // about the start of the cluster
	NoticeHealth  = "ha-health"  // about a service that cannot serve on its node, or cannot leave it
	NoticeFencing = "fencing"    // the type of the notifications about a fencing
)

// output collects what a round returns beside the status.
type output struct {
	effects   []Effect
	commands  []newCommand
	waits     map[ha.SID]ha.Wait
	requests  []fence.Request
	fallbacks map[int]fallback
}

func (o *output) emit(e Effect) { o.effects = append(o.effects, e) }

// renewCommand makes the entry a new command for the LRM. Until [Plan.AssignUIDs] gives it a UID,
// no result or acknowledgement matches it.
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
