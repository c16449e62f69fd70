package decide

import (
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
	"pveha/internal/safety"
)

// service is one service in a round.
type service struct {
	*round
	*ha.ServiceStatus
	sid    ha.SID
	config ha.ServiceConfig
	result *ha.Result // of its command, as its LRM reported it; nil for none
	// settled means that this round has no more to decide for it, whatever becomes of the others.
	settled bool
	// isEvacuated means that its command is part of an evacuation.
	isEvacuated bool
}

// service returns a managed service, before its result is known.
func (r *round) service(sid ha.SID) *service { return new(r.serviceOf(sid)) }

func (r *round) serviceOf(sid ha.SID) service {
	s := service{round: r, ServiceStatus: r.services[sid], sid: sid}
	s.config, _ = r.config(sid)
	if r.progress.held[sid] && s.config.State == ha.RequestStarted {
		s.config.State = ha.RequestStopped
	}
	return s
}

func (s *service) log(level ha.Level, format string, args ...any) {
	s.round.log(level, s.sid, format, args...)
}

func (s *service) logRepeated(level ha.Level, format string, args ...any) {
	s.round.logRepeated(level, s.sid, format, args...)
}

// noteHoldReason records why the master leaves a service unchanged, and reports whether that reason
// is new and should be logged. The next change of state clears it.
func (s *service) noteHoldReason(text string) bool {
	if s.memory.HoldReasons[s.sid] == text {
		return false
	}
	lazymap.Set(&s.memory.HoldReasons, s.sid, text)
	return true
}

// reserveSpace reports whether the status has space for a command with a target, a timeout or options.
func (s *service) reserveSpace(order ha.ServiceStatus) bool {
	order.Node = s.Node
	fits := s.budget.Reserve(s.sid, order)
	if !fits {
		s.round.logRepeated(ha.LevelWarning, "", "the manager status has no room for more moves until some have ended")
	}
	return fits
}

// recordChoice records why the service goes to the node of a choice.
func (s *service) recordChoice(c placement.Choice) {
	if len(c.Passed) > 0 {
		s.log(ha.LevelInfo, "service '%s': %s", s.sid, c.PassedText())
	}
	s.recordDecision(s.sid, c.Node, s.placer.Reason(s.sid, c, s.in.NewRules))
}

// planChange plans a change of the service's configuration, and reports whether the round may assume that it
// succeeds. [Inputs.FollowUp] decides whether a change that has failed is tried again.
func (s *service) planChange(change Effect, otherwise fallback) bool {
	if err := s.in.Results.Failed[s.sid]; err != nil {
		s.fallBack(otherwise, err)
		return false
	}
	otherwise.configNode = s.config.Node
	otherwise.commands = len(s.commands)
	lazymap.Set(&s.fallbacks, len(s.effects), otherwise)
	s.emit(change)
	return true
}

// fallBack ends the step of a service whose configuration cannot be changed.
func (s *service) fallBack(f fallback, err error) {
	*s.ServiceStatus = *f.entry
	s.emit(f.logLine(s.sid, err))
	if f.wait.Holds() {
		lazymap.Set(&s.waits, s.sid, f.wait)
	}
}

// targetLRM returns the status of the LRM at the target of a migration whose source has ended.
func (s *service) targetLRM() *ha.LRMStatus {
	return s.reader.TargetLRM(Target{SID: s.sid, Node: s.Target, Fenced: s.State == ha.Recovery})
}

// arrive assigns the service to the target of its migration, where the guest may already run.
func (s *service) arrive(state ha.ServiceState, params ...param) error {
	arrival := safety.JudgeArrival(s.status, s.ServiceStatus, s.in.Nodes, s.targetLRM)
	if err := s.move(state, append([]param{onNode(s.Target)}, params...)...); err != nil {
		safety.Unprotect(s.ServiceStatus)
		return err
	}
	arrival.Apply(s.ServiceStatus)
	return nil
}

// place gives the service a new node while its guest runs nowhere.
func (s *service) place(node string) error {
	if err := s.move(s.wanted(), onNode(node)); err != nil {
		safety.Unprotect(s.ServiceStatus)
		return err
	}
	safety.ProtectStopped(s.ServiceStatus)
	return nil
}

// fixLocation makes the node that has the guest's configuration the node of the service. The
// guest may run there, and nothing that is known of the old node counts.
func (s *service) fixLocation() {
	s.log(ha.LevelInfo, "fixup service '%s' location (%s => %s)", s.sid, s.Node, s.config.Node)
	s.recordDecision(s.sid, s.config.Node, history.Reason{Cause: history.CauseFound})
	safety.FoundOn(s.ServiceStatus, s.config.Node)
	s.Unstarted = ha.Unstarted{}
	s.Running = false
	s.renewCommand(s.ServiceStatus)
}
