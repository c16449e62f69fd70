package perlcrm

import (
	"fmt"

	"pveha/crm/prefer"
	"pveha/internal/ha"
)

// service is one service in a round.
type service struct {
	*round
	*ha.ServiceStatus
	sid    ha.SID
	config ha.ServiceConfig // of a service that is not configured any more: disabled
	result *ha.Result       // of its order, as its LRM reported it; nil for none
	passed []prefer.Passed  // the nodes that the last call of choose has passed over
}

// service returns a managed service, before its result is known.
func (r *round) service(sid ha.SID) *service {
	s := &service{round: r, ServiceStatus: r.services[sid], sid: sid}
	var ok bool
	if s.config, ok = r.configured[sid]; !ok {
		s.config.State = ha.RequestDisabled
		if s.State != ha.Stopped { // a stopped one has no node without its configuration
			s.config.Node = s.Node
		}
	}
	if r.held[sid] && s.config.State == ha.RequestStarted {
		s.config.State = ha.RequestStopped
	}
	return s
}

// step takes a service through at most one step of its lifecycle.
func (s *service) step() error {
	if s.unreadable() {
		return nil
	}
	if s.Node == "" { // it is configured again, see stepStopped
		s.Node = s.config.Node
	}
	s.checkWaitingCommand()
	s.forgetFailedMoves()
	s.ageRetry()
	if s.Extra["uid"] != nil && s.State.KeepsWatchdog() { // no LRM of ours could answer this order
		delete(s.Extra, "uid")
		s.UID = s.NewUID(s.State)
	}
	if result, ok := s.results[s.UID]; ok && s.UID != "" {
		s.result = &result
	}

	switch s.State {
	case ha.Stopped:
		return s.stepStopped()
	case ha.Started:
		return s.stepStarted()
	case ha.RequestStart:
		return s.stepRequestStart()
	case ha.Migrate, ha.Relocate, ha.RequestStartBalance:
		return s.stepMoving()
	case ha.Fence:
		return nil // fenceNodes goes on from here
	case ha.Recovery:
		return s.stepRecovery()
	case ha.RequestStop:
		return s.stepRequestStop()
	case ha.Freeze:
		return s.stepFreeze()
	case ha.Error:
		return s.stepError()
	default: // written by a newer stack
		s.logProblem("state of "+string(s.sid), ha.Entry{Level: ha.LevelErr, SID: s.sid, Text: fmt.Sprintf("unknown service state '%s%.200s'", s.State, s.Extra["state"])})
		return nil
	}
}

// unreadable reports whether the status entry of the service has a form that this
// master does not know, and logs that.
func (s *service) unreadable() bool {
	subject := string(s.sid)
	if s.Raw == nil {
		delete(s.logged.problems, subject)
		return false
	}
	s.logProblem(subject, ha.Entry{Level: ha.LevelErr, SID: s.sid, Text: fmt.Sprintf("service '%s' is left alone: its entry in the manager status "+
		"cannot be read: %.200s - to have it managed anew, remove it from HA and add it again", s.sid, s.Raw)})
	return true
}

// wanted is the state of the service after it was moved, recovered or unfrozen.
func (s *service) wanted() ha.ServiceState {
	if s.config.State == ha.RequestStarted {
		return ha.Started
	}
	return ha.RequestStop
}

func (s *service) stepStopped() error {
	if s.Node != s.config.Node {
		// When a node is fenced during a migration, the guest may be on either.
		s.fixLocation()
	}
	if s.Cmd != nil {
		moved, err := s.obey()
		if moved || err != nil {
			return err
		}
	}
	if s.config.State == ha.RequestDisabled {
		// The result does not matter here: the LRM stops a disabled service again
		// and again, in case no CRM is active.
		return nil
	}
	if s.native() && (s.status.Disarm != nil || s.goingDown()) {
		return nil // it is parked
	}
	if s.lost(s.Node) && s.nodes.State(s.Node) != ha.NodeMaintenance && s.provable() {
		return s.move(ha.Fence)
	}
	switch s.config.State {
	case ha.RequestStopped:
		return nil
	case ha.RequestStarted:
		return s.move(ha.RequestStart, onNode(s.Node))
	case ha.RequestDisabled, ha.RequestIgnored, ha.RequestEnabled:
	}
	s.logUnknownRequest()
	return nil
}

func (s *service) logUnknownRequest() {
	s.complain(ha.LevelErr, "service '%s' - unknown state '%s' in service configuration", s.sid, s.config.State)
}

func (s *service) stepRequestStart() error {
	frozenNext := s.native() && s.modes[s.Node] == ha.ModeRestart // see freezeFirst
	if !s.scheduling.RebalanceOnStart || frozenNext || s.goingDown() {
		return s.move(ha.Started, onNode(s.Node))
	}
	node := s.choose(best)
	if node == "" && s.native() || node != s.Node && !s.roomToOrder(ha.ServiceStatus{State: ha.RequestStartBalance, Target: node}) {
		node = s.Node // the start waits neither for an allowed node nor for room
	}
	which := "new"
	if node == s.Node {
		which = "current"
	}
	s.log(ha.LevelInfo, "service %s: re-balance selected %s node %s for startup", s.sid, which, node)
	if node == s.Node {
		return s.move(ha.Started, onNode(s.Node))
	}
	s.chose(node, best)
	return s.move(ha.RequestStartBalance, onNode(s.Node), toTarget(node))
}

func (s *service) stepMoving() error {
	// The Perl stack orders a move to no node if none is allowed, and a disarm drops the target.
	aimless := s.native() && s.State == ha.RequestStartBalance && s.Target == ""
	if s.followGuest() || aimless {
		return s.move(s.wanted(), onNode(s.Node))
	}
	if s.result != nil {
		switch s.result.ExitCode {
		case ha.ExitSuccess:
			if s.State != ha.Migrate {
				return s.place(s.Target)
			}
			return s.arrive(s.wanted())
		case ha.ExitWrongNode:
			s.log(ha.LevelErr, "service '%s' - migration failed: service registered on wrong node!", s.sid)
			if err := s.move(ha.Error); err != nil {
				return err
			}
		case ha.ExitIgnored:
			s.log(ha.LevelInfo, "service '%s' - rebalance-on-start request ignored - service already running", s.sid)
			if err := s.move(s.wanted(), onNode(s.Node)); err != nil {
				return err
			}
		case ha.ExitError, ha.ExitTryAgain, ha.ExitUnknownServiceType, ha.ExitUnknownCommand,
			ha.ExitInvalidParameter, ha.ExitUnknownService, ha.ExitNotRun:
			fallthrough
		default:
			s.log(ha.LevelErr, "service '%s' - migration failed (exit code %d)", s.sid, s.result.ExitCode)
			return s.moveFailed()
		}
	}
	// A source that has handed the guest over need not be proven dead. The target does what it has left.
	if s.native() && s.ArrivesAt(s.config.Node) && !s.members[s.Node].Online && (target{s.statuses[s.Target]}).lists() {
		return s.arrive(s.wanted())
	}
	return s.fenceIfLost()
}

// followGuest corrects the node of a service when its LRM reports that the guest is on
// another node: that of its configuration, which was looked up after the result was
// written. This happens when a node is reset after a migration has ended and before it
// could report that, or when an administrator has moved the guest.
//
// The Perl stack treats the result as an error, or relocates the service from where
// it is not. Then followGuest does nothing and returns false.
func (s *service) followGuest() bool {
	if !s.native() || s.result == nil || s.result.ExitCode != ha.ExitWrongNode {
		return false
	}
	if s.config.Node != s.Node {
		s.fixLocation()
		s.updateUsage()
	}
	return true
}

func (s *service) stepRequestStop() error {
	if s.stopsHarder() {
		return nil
	}
	if s.result != nil {
		if s.result.ExitCode == ha.ExitSuccess {
			return s.move(ha.Stopped)
		}
		s.log(ha.LevelErr, "service '%s' stop failed (exit code %d)", s.sid, s.result.ExitCode)
		return s.move(ha.Error)
	}
	return s.fenceIfLost()
}

func (s *service) fenceIfLost() error {
	if !s.lost(s.Node) || !s.provable() {
		return nil
	}
	return s.move(ha.Fence)
}

// stepFreeze thaws a service when its LRM is active. A node that announced a restart or
// maintenance is waited for, unless a person says that it is off.
func (s *service) stepFreeze() error {
	switch mode := s.modes[s.Node]; {
	case mode == ha.ModeActive:
		return s.move(s.wanted())
	case !s.native() || s.members[s.Node].Online:
		return nil
	case (mode == ha.ModeRestart || mode == ha.ModeMaintenance) && !s.confirmed(s.Node):
		return nil
	}
	return s.fenceIfLost()
}

// freezeFirst freezes a service whose LRM restarts before anything else is decided
// about it. The LRM of the Perl stack carries out no new order while it waits for its
// services to be frozen, so LRM and master would wait for each other for ever.
func (s *service) freezeFirst() error {
	if !s.native() || s.State != ha.Started || s.Cmd != nil || !s.nodes.Online(s.Node) {
		return nil
	}
	return s.freezeForRestart()
}

// freezeForRestart freezes the services of an LRM that restarts.
func (s *service) freezeForRestart() error {
	if s.modes[s.Node] != ha.ModeRestart {
		return nil
	}
	switch s.State {
	case ha.Started, ha.Stopped, ha.RequestStop:
		return s.move(ha.Freeze)
	case ha.RequestStart, ha.RequestStartBalance, ha.Fence, ha.Recovery,
		ha.Migrate, ha.Relocate, ha.Freeze, ha.Error:
	}
	return nil
}

func (s *service) stepError() error {
	if s.config.State != ha.RequestDisabled {
		return s.tryAgain()
	}
	s.FailedNodes = nil
	return s.move(ha.Stopped)
}
