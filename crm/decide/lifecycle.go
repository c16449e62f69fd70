package decide

import (
	"fmt"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/safety"
)

// Edge is one allowed change of a service's state. From is "" for a service
// that is new to the manager.
type Edge struct {
	From, To ha.ServiceState
	Why      string
}

// Lifecycle lists every allowed change of a service's state. A round refuses
// any other.
//
// A fencing that is withdrawn leads from Fence to Started or RequestStop. Otherwise the
// edges from Fence to a state other than Recovery are for a node that dies
// in maintenance. Its service is marked for fencing and then still handled as
// started, because services may leave a node in maintenance. The next pass of the
// same round marks it again, so it is fenced all the same.
var Lifecycle = []Edge{
	{From: "", To: ha.RequestStart, Why: "configured and wanted started"},
	{From: "", To: ha.RequestStop, Why: "configured and wanted stopped or disabled: it may be running"},

	{From: ha.Stopped, To: ha.RequestStart, Why: "wanted started"},
	{From: ha.Stopped, To: ha.Migrate, Why: "command migrate"},
	{From: ha.Stopped, To: ha.Relocate, Why: "command relocate"},
	{From: ha.Stopped, To: ha.Fence, Why: "its node is lost and it is not disabled"},
	{From: ha.Stopped, To: ha.Freeze, Why: "its LRM restarts, or the stack is disarmed"},

	{From: ha.RequestStart, To: ha.Started, Why: "stays where it is"},
	{From: ha.RequestStart, To: ha.RequestStartBalance, Why: "another node fits better"},
	{From: ha.RequestStart, To: ha.Freeze, Why: "the stack is disarmed"},

	{From: ha.RequestStartBalance, To: ha.Started, Why: "moved, or moving failed, and wanted started"},
	{From: ha.RequestStartBalance, To: ha.RequestStop, Why: "moved, or moving failed, and no longer wanted started"},
	{From: ha.RequestStartBalance, To: ha.Fence, Why: "its node is lost"},
	{From: ha.RequestStartBalance, To: ha.Freeze, Why: "the stack is disarmed"},

	{From: ha.Started, To: ha.RequestStop, Why: "wanted stopped or disabled, or command stop or shutdown"},
	{From: ha.Started, To: ha.Migrate, Why: "another node fits better, or command migrate"},
	{From: ha.Started, To: ha.Relocate, Why: "another node fits better, its own cannot start it, or command relocate"},
	{From: ha.Started, To: ha.Fence, Why: "its node is lost"},
	{From: ha.Started, To: ha.Freeze, Why: "its LRM restarts, or the stack is disarmed"},
	{From: ha.Started, To: ha.Error, Why: "its start failed for good"},

	{From: ha.RequestStop, To: ha.Stopped, Why: "the LRM stopped it"},
	{From: ha.RequestStop, To: ha.Started, Why: "wanted started while the stop waits for a lock or an unfit node, or command shutdown has failed"},
	{From: ha.RequestStop, To: ha.Error, Why: "the LRM could not stop it"},
	{From: ha.RequestStop, To: ha.Fence, Why: "its node is lost"},
	{From: ha.RequestStop, To: ha.Freeze, Why: "its LRM restarts, or the stack is disarmed"},

	{From: ha.Migrate, To: ha.Started, Why: "moved, or moving failed, and wanted started"},
	{From: ha.Migrate, To: ha.RequestStop, Why: "moved, or moving failed, and no longer wanted started"},
	{From: ha.Migrate, To: ha.Fence, Why: "its node is lost"},

	{From: ha.Relocate, To: ha.Started, Why: "moved, or moving failed, and wanted started"},
	{From: ha.Relocate, To: ha.RequestStop, Why: "moved, or moving failed, and no longer wanted started"},
	{From: ha.Relocate, To: ha.Fence, Why: "its node is lost"},

	{From: ha.Fence, To: ha.Recovery, Why: "its node was fenced"},
	{From: ha.Fence, To: ha.Started, Why: "the fencing is withdrawn, wanted started"},
	{From: ha.Fence, To: ha.Migrate, Why: "its node died in maintenance, another node fits"},
	{From: ha.Fence, To: ha.Relocate, Why: "its node died in maintenance, another node fits"},
	{From: ha.Fence, To: ha.RequestStop, Why: "its node died in maintenance or the fencing is withdrawn, no longer wanted started"},
	{From: ha.Fence, To: ha.Error, Why: "its node died in maintenance, its start had failed for good"},

	{From: ha.Recovery, To: ha.Started, Why: "got a new node, wanted started"},
	{From: ha.Recovery, To: ha.RequestStop, Why: "got a new node, no longer wanted started"},
	{From: ha.Recovery, To: ha.Stopped, Why: "no node found and disabled or disarmed, or the cluster shuts down"},

	{From: ha.Freeze, To: ha.Started, Why: "its LRM is active again or has found it stopped in maintenance, wanted started"},
	{From: ha.Freeze, To: ha.RequestStop, Why: "the same, no longer wanted started"},
	{From: ha.Freeze, To: ha.Fence, Why: "its node is lost, and confirmed off"},

	{From: ha.Error, To: ha.Stopped, Why: "disabled by the administrator"},
	{From: ha.Error, To: ha.RequestStart, Why: "its starts had failed, its {guest} is stopped, and a retry policy asks for it"},
}

var declared = func() map[[2]ha.ServiceState]bool {
	m := make(map[[2]ha.ServiceState]bool, len(Lifecycle))
	for _, e := range Lifecycle {
		m[[2]ha.ServiceState{e.From, e.To}] = true
	}
	return m
}()

// enter is the only writer of a service's state. It replaces the whole record, so
// next must name everything that is to be kept.
func (s *service) enter(next ha.ServiceStatus) error {
	if !declared[[2]ha.ServiceState{s.State, next.State}] {
		return fmt.Errorf("service '%s' must not change from '%s' to '%s'", s.sid, s.State, next.State)
	}
	s.emit(Change{SID: s.sid, From: s.State, To: next.State})
	delete(s.memory.HoldReasons, s.sid)
	keeps := safety.KeepsTarget(s.sid, s.ServiceStatus, next.State)
	if keeps {
		next.Target, next.UID = s.Target, s.UID
	}
	*s.ServiceStatus = next
	if !keeps {
		s.renewCommand(s.ServiceStatus)
	}
	return nil
}

// param is a value given with a change of state. It is shown in the log line.
type param struct{ key, value string }

func onNode(node string) param         { return param{"node", node} }
func toTarget(node string) param       { return param{"target", node} }
func withTimeout(seconds string) param { return param{"timeout", seconds} }

func withOptions(options ha.MigrateOptions) param { return param{"migrate-options", string(options)} }

var withoutForce = param{"unforced", "1"}

// move changes the state of a service. It keeps only the node, the failed nodes and moves, the
// maintenance node, the origin, the evacuation, spread and retry records and the watchdog protection. The params set
// further fields, and must be sorted by key. Unknown keys belong to the old command and are dropped,
// as in the Perl stack.
func (s *service) move(to ha.ServiceState, ps ...param) error {
	from := s.State
	next := ha.ServiceStatus{
		State:           to,
		Node:            s.Node,
		FailedNodes:     s.FailedNodes,
		MaintenanceNode: s.MaintenanceNode,
		Evacuated:       s.Evacuated,
		Commanded:       s.Commanded,
		FailedStarts:    s.FailedStarts,
		Retry:           carryRetry(s.Retry, to),
	}
	var shown []string
	for _, p := range ps {
		switch p.key {
		case "node":
			next.Node = p.value
		case "target":
			next.Target = p.value
		case "timeout":
			next.Timeout = p.value
		case "unforced":
			next.Unforced = true
		case "migrate-options":
			next.MigrateOptions = ha.MigrateOptions(p.value)
		}
		shown = append(shown, p.key+" = "+p.value)
	}
	if next.Node == s.Node {
		next.FailedMoves = s.FailedMoves
	}
	next.Unstarted = carryUnstarted(s.Unstarted, to, next.Node)
	safety.CarryProtection(s.sid, s.ServiceStatus, &next, s.in.Nodes)
	if err := s.enter(next); err != nil {
		return err
	}
	s.placer.Update(s.sid)
	text := fmt.Sprintf("service '%s': state changed from '%s' to '%s'", s.sid, from, to)
	if shown != nil {
		text += "  (" + strings.Join(shown, ", ") + ")"
	}
	s.log(ha.LevelInfo, "%s", text)
	return nil
}
