package decide

import (
	"fmt"

	"pveha/internal/ha"
)

// The command shutdown stops a service only if its guest shuts down in time. Until then the configuration says started, so that
// the service runs again if anything else happens: the guest refuses, its node fails, or its LRM restarts.

// runShutdown begins that stop, and reports whether it did.
func (s *service) runShutdown(timeout string) (begun bool, err error) {
	switch {
	case !s.lrm().StopsCleanly():
		s.refuse(ha.LevelErr, s.sid, "ignore service '%s' %s request - the LRM of node '%s' would use force", s.sid, taskShutdown, s.Node)
	case !s.reserveSpace(ha.ServiceStatus{State: ha.RequestStop, Timeout: timeout, Unforced: true}):
		s.refuse(ha.LevelErr, s.sid, "ignore service '%s' %s request - the manager status is full", s.sid, taskShutdown)
	default:
		s.log(ha.LevelInfo, "request shutdown without force with timeout '%s' for service '%s'", timeout, s.sid)
		return true, s.move(ha.RequestStop, withTimeout(timeout), withoutForce)
	}
	return false, nil
}

// stepShutdown handles the result of that stop, or lets an ordinary one replace it. It reports whether the step is over.
func (s *service) stepShutdown() (over bool, err error) {
	hasStopped := s.result != nil && s.result.ExitCode == ha.ExitSuccess
	isCommanded := len(s.Cmd) == 2 && s.Cmd[0] == taskStop
	isWantedDown := s.config.State == ha.RequestStopped || s.config.State == ha.RequestDisabled || s.status.Cluster().GoingDown()
	switch {
	case hasStopped && isWantedDown:
		return true, s.move(ha.Stopped)
	case hasStopped:
		if s.planStopRequest() {
			s.Unforced = false
		}
	case isWantedDown:
		s.allowForce("")
		return false, nil
	case isCommanded:
		if timeout := s.Cmd[1]; s.planStopRequest() {
			s.Cmd = nil
			s.allowForce(timeout)
		}
	case s.result != nil:
		s.log(ha.LevelWarning, "service '%s' has not shut down, and keeps running on node '%s'", s.sid, s.Node)
		return true, s.move(ha.Started)
	default:
		return false, nil
	}
	s.settled = true // only the next round reads the new configuration, and this one would start the service again
	return true, nil
}

// planStopRequest plans to request state stopped in the configuration, and reports whether the round may count on that.
func (s *service) planStopRequest() bool {
	otherwise := fallback{entry: s.Clone(), message: fmt.Sprintf("stopping service '%s' failed, trying again", s.sid)}
	return s.planChange(RequestStop{SID: s.sid}, otherwise)
}

// allowForce replaces the command by an ordinary stop.
func (s *service) allowForce(timeout string) {
	s.log(ha.LevelInfo, "an ordinary stop replaces the shutdown of service '%s'", s.sid)
	s.Unforced, s.Timeout, s.result = false, timeout, nil
	s.renewCommand(s.ServiceStatus)
}
