package decide

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/platform"
)

// The tasks of a CRM command for a service.
const (
	taskMigrate  = "migrate"
	taskRelocate = "relocate"
	taskStop     = "stop"
	taskShutdown = "shutdown"
)

// runCommand carries out the command that waits for a stopped or started service. It
// returns whether the service is in another state now.
func (s *service) runCommand() (moved bool, err error) {
	var command [2]string
	copy(command[:], s.Cmd)
	task, arg, options := command[0], command[1], s.CmdOptions
	if isMoveTask(task) && s.in.Nodes.Silent(arg) && s.in.Nodes.Booting[arg] {
		return false, nil // the command waits until that LRM has written a status
	}
	if isMoveTask(task) && !s.isEvacuated && s.reader.Steering().Unknown {
		return false, nil // a drain may forbid a live migration
	}
	s.Cmd, s.CmdOptions = nil, ""
	stopped := s.State == ha.Stopped
	switch {
	case isMoveTask(task):
		if !s.admitMove(task, arg, options) {
			return false, nil
		}
		return true, s.runMove(task, arg, options)
	case (task == taskStop || task == taskShutdown) && stopped:
		s.log(ha.LevelInfo, "ignore service '%s' %s request - service already stopped", s.sid, task)
	case task == taskShutdown:
		return s.runShutdown(arg)
	case task == taskStop && !s.reserveSpace(ha.ServiceStatus{State: ha.RequestStop, Timeout: arg}):
		s.refuse(ha.LevelErr, s.sid, "ignore service '%s' %s request - the manager status is full", s.sid, task)
	case task == taskStop:
		return true, s.runStop(arg)
	default:
		s.log(ha.LevelErr, "unknown command '%s' for service '%s'", task, s.sid)
		if task != "" {
			s.emit(Dropped{Command: strings.TrimSpace(task + " " + string(s.sid) + " " + arg)})
		}
	}
	return false, nil
}

// runMove begins a move that has been admitted.
func (s *service) runMove(task, target string, options ha.MigrateOptions) error {
	params := []param{onNode(s.Node), toTarget(target)}
	if options != "" {
		params = slices.Insert(params, 0, withOptions(options))
	}
	s.forgetDrainedNode()
	if timeout := s.restartTimeout(); timeout > 0 {
		return s.restartOn(target, timeout, params...)
	}
	s.log(ha.LevelInfo, "%s service '%s' to node '%s'", task, s.sid, target)
	return s.move(s.moveState(ha.ServiceState(task), target), params...)
}

// runStop stops the service and requests state stopped in its configuration.
func (s *service) runStop(timeout string) error {
	if isZero(timeout) {
		s.log(ha.LevelInfo, "request immediate service hard-stop for service '%s'", s.sid)
	} else {
		s.log(ha.LevelInfo, "request graceful stop with timeout '%s' for service '%s'", timeout, s.sid)
	}
	// The configuration comes first: with state started in it, the stopped service
	// would be started again. If it cannot be written, the command waits for the next
	// round, and the other services continue.
	otherwise := fallback{entry: s.Clone(), message: fmt.Sprintf("stopping service '%s' failed, trying again", s.sid)}
	otherwise.entry.Cmd = []string{taskStop, timeout}
	if !s.planChange(RequestStop{SID: s.sid}, otherwise) {
		return nil
	}
	return s.move(ha.RequestStop, withTimeout(timeout))
}

// isZero reports whether a timeout does not begin with a number, or is zero: then
// the guest is stopped at once.
func isZero(timeout string) bool {
	number := timeout
	if end := strings.IndexFunc(timeout, func(r rune) bool { return !strings.ContainsRune("+-.0123456789", r) }); end >= 0 {
		number = timeout[:end]
	}
	seconds, err := strconv.ParseFloat(number, 64)
	return err != nil || seconds == 0
}

// admitMove reports whether the service can be moved to target, and logs why not. It
// cannot while its LRM restarts: it is about to be frozen, see advance.
func (s *service) admitMove(task, target string, options ha.MigrateOptions) bool {
	level, why := ha.LevelErr, ""
	switch {
	case s.status.Cluster().GoingDown():
		why = "the cluster shuts down"
	case !s.states.Online(target):
		why = "node '" + target + "' not online"
	case s.Node == target:
		level, why = ha.LevelInfo, "service already on node '"+target+"'"
	case s.in.Nodes.Silent(target):
		why = "the LRM of node '" + target + "' is silent"
	case s.in.Nodes.Modes[target] == ha.ModeShutdown:
		why = "node '" + target + "' shuts down"
	case s.in.Nodes.Unfit(target) && s.State == ha.Started:
		why = platform.Sprintf("node '%s' cannot run {guests}, because %s", target, s.whyUnfit(target))
	case s.cannotLeave(target):
		why = fmt.Sprintf("node '%s' cannot carry it out, because %s", s.Node, s.whyUnfit(s.Node))
	case s.in.Nodes.Modes[s.Node] == ha.ModeRestart:
		why = "the LRM of node '" + s.Node + "' restarts"
	case !s.reserveMove(ha.ServiceStatus{State: ha.ServiceState(task), Target: target, MigrateOptions: options}):
		why = "the manager status is full"
	default:
		return true
	}
	s.refuse(level, s.sid, "ignore service '%s' %s request - %s", s.sid, task, why)
	return false
}
