package decide

import (
	"fmt"
	"time"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/safety"
)

// A retry policy only ever restarts a failed service on its current node. That is harmless if the
// guest turns out to run there, and the service counts as unprotected until its LRM acknowledges
// the command.
//
// A failed start does not show that the guest is stopped. An LRM also reports a failure when it has
// lost its workers or could not load the API, and the administrator may have started the guest
// since. Every retry therefore requires a report from pvestatd.

// RetryCase returns what the next try of a service in a status depends on.
func (in *Inputs) RetryCase(status *ha.ManagerStatus, s *ha.ServiceStatus, config ha.ServiceConfig, policy RetryPolicy) RetryCase {
	stop := len(s.Cmd) > 0 && s.Cmd[0] == taskStop
	ready := status.NodeStatus[s.Node] == ha.NodeOnline && in.Nodes.Modes[s.Node] == ha.ModeActive && !in.Nodes.Silent(s.Node)
	return RetryCase{
		Policy: policy, Record: s.Retry, Now: in.Now, NodeReady: ready || in.Recoverable(status, s),
		Wanted: config.State == ha.RequestStarted && !stop, Armed: status.Disarm == nil, AtHome: config.Node == s.Node,
	}
}

// Recoverable reports whether the guest of a service in state error is known to be stopped on a node that
// is lost. A try then leads to its recovery.
func (in *Inputs) Recoverable(status *ha.ManagerStatus, s *ha.ServiceStatus) bool {
	return safety.LockSuffices(s, in.SplitBrainRisk) && !nodestate.States(status.NodeStatus).Operational(s.Node) && in.Nodes.Modes[s.Node] != ha.ModeRestart
}

func (s *service) retryCase() RetryCase {
	return s.in.RetryCase(s.status, s.ServiceStatus, s.config, s.reader.RetryPolicy(s.sid))
}

// startsFailed puts a service into state error after its last start has failed. If it has a retry
// policy, the failure is recorded.
func (s *service) startsFailed() error {
	recorded := s.State == ha.Started && s.retryCase().Policy != RetryPolicy{}
	if err := s.move(ha.Error); err != nil || !recorded {
		return err
	}
	s.Retry.Failed = s.in.Now
	if c := s.retryCase(); c.Obstacle() == RetryExhausted {
		s.remarkRetry(ha.LevelErr, "stays in state error: it has had its "+FormatTries(c.Record.Tries))
	} else {
		s.remarkRetry(ha.LevelInfo, fmt.Sprintf("is tried again in %v", time.Duration(c.Due().Sub(c.Now))*time.Second))
	}
	return nil
}

// reportTime is how many seconds the master waits for the report from pvestatd before it logs the
// wait.
const reportTime = 20

// tryAgain starts a service in state error when its policy says so, and its guest is known to be stopped.
func (s *service) tryAgain() error {
	if s.Retry.Failed == 0 {
		return nil
	}
	c := s.retryCase()
	if c.Obstacle() != RetryAllowed {
		return s.delay(retryWait(c))
	}
	if !s.in.Recoverable(s.status, s.ServiceStatus) {
		if why := s.reader.WhyNotStopped(s.sid, s.Node, s.Retry.Failed); why != "" {
			if c.Now.Sub(c.Due()) >= reportTime && s.noteHoldReason(why) {
				s.remarkRetry(ha.LevelInfo, "is not tried again while "+why)
			}
			return s.delay(retryWait(c))
		}
	}
	s.Retry.Tries++
	s.remarkRetry(ha.LevelInfo, fmt.Sprintf("leaves the state error for try %d", s.Retry.Tries))
	s.FailedNodes = nil
	return s.move(ha.RequestStart, onNode(s.Node))
}

func (s *service) remarkRetry(level ha.Level, text string) {
	policy := s.reader.RetryPolicy(s.sid).ID
	s.log(level, "retry policy '%s': service '%s' %s", policy, s.sid, text)
	s.remark(s.sid, history.Remark{Subject: history.SubjectRetry, Policy: policy, Text: fmt.Sprintf("%s %s", s.sid, text)})
}
