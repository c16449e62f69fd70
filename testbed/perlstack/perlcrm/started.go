package perlcrm

import (
	"slices"
	"strconv"
	"strings"

	"pveha/internal/ha"
)

// stepStarted leaves a lost node, follows the configuration, carries out a command, handles the result of
// the LRM, and finds the best node.
func (s *service) stepStarted() {
	if nodes := s.m.nodes; !nodes.online(s.Node) {
		// On a node that died in maintenance, the service continues from state fence as if it were started.
		s.fenceIfLost()
		if nodes.state(s.Node) != ha.NodeMaintenance {
			return
		}
		s.MaintenanceNode = s.Node // to return to
	}
	switch {
	case s.config.State == ha.RequestDisabled || s.config.State == ha.RequestStopped:
		s.move(ha.RequestStop)
	case s.config.State != ha.RequestStarted:
		s.logUnknownRequest()
	case s.Cmd != nil:
		s.obey()
	case s.result == nil:
		s.moveOrRenew(stay)
	default:
		s.handleStart(s.result.ExitCode)
	}
}

// handleStart handles the result of the start of the service.
func (s *service) handleStart(code ha.ExitCode) {
	if code == ha.ExitSuccess {
		if s.FailedNodes != nil {
			s.log(ha.LevelInfo, "relocation policy successful for '%s' on node '%s', failed nodes: %s", s.sid, s.Node, strings.Join(s.FailedNodes, ", "))
		}
		s.FailedNodes, s.Running = nil, true
		s.moveOrRenew(stay)
		return
	}
	s.FailedNodes = append(s.FailedNodes, s.Node)
	switch {
	case code != ha.ExitError && code != ha.ExitWrongNode:
		s.log(ha.LevelErr, "service '%s' got unrecoverable error (exit code %d)", s.sid, code)
		s.move(ha.Error)
	case len(s.FailedNodes) > s.config.MaxRelocate:
		s.log(ha.LevelErr, "recovery policy for service %s failed, entering error state. Failed nodes: %s", s.sid, strings.Join(s.FailedNodes, ", "))
		s.move(ha.Error)
	default:
		s.Running = false
		s.log(ha.LevelWarning, "starting service %s on node '%s' failed, relocating service.", s.sid, s.Node)
		s.moveOrRenew(another)
	}
}

// moveOrRenew moves a started service to the node where it should be. When it is there already and its order
// has a result, it gets a new one. With that the LRM starts the guest again when it dies.
func (s *service) moveOrRenew(pref preference) {
	node := s.choose(pref)
	if node != "" && node != s.Node {
		s.dropMaintenanceNode(node)
		if s.sid.Type() == "vm" {
			s.log(ha.LevelInfo, "migrate service '%s' to node '%s' (running)", s.sid, node)
			s.move(ha.Migrate, onNode(s.Node), toTarget(node))
		} else {
			s.log(ha.LevelInfo, "relocate service '%s' to node '%s'", s.sid, node)
			s.move(ha.Relocate, onNode(s.Node), toTarget(node))
		}
		return
	}
	if pref == another && node == "" {
		s.log(ha.LevelWarning, "Start Error Recovery: Tried all available nodes for service '%s',"+
			" retry start on current node. Tried nodes: %s", s.sid, strings.Join(s.FailedNodes, ", "))
	}
	if s.MaintenanceNode != "" && s.Node == s.MaintenanceNode && s.m.nodes.online(s.Node) { // it never left
		s.log(ha.LevelInfo, "service '%s': clearing stale maintenance node '%s' setting (is current node)", s.sid, s.MaintenanceNode)
		s.MaintenanceNode = ""
	}
	if s.result != nil {
		s.UID = s.m.cfg.NewUID(s.State)
	}
}

// dropMaintenanceNode forgets the node to return to after maintenance, if the service goes there or has been
// moved elsewhere meanwhile.
func (s *service) dropMaintenanceNode(node string) {
	switch fallback := s.MaintenanceNode; fallback {
	case "", s.Node:
		return
	case node:
		s.log(ha.LevelInfo, "moving service '%s' back to '%s', node came back from maintenance.", s.sid, fallback)
	default:
		s.log(ha.LevelInfo, "dropping maintenance fallback node '%s' for '%s'", fallback, s.sid)
	}
	s.MaintenanceNode = ""
}

// obey carries out the command that waits for a stopped or started service.
func (s *service) obey() (done bool) {
	var command [2]string
	copy(command[:], s.Cmd)
	task, arg, options := command[0], command[1], s.CmdOptions
	s.Cmd, s.CmdOptions = nil, ""
	switch {
	case task == taskStop && s.State == ha.Stopped:
		s.log(ha.LevelInfo, "ignore service '%s' %s request - service already stopped", s.sid, task)
	case task == taskStop:
		s.obeyStop(arg)
		return true
	case task != taskMigrate && task != taskRelocate:
		s.log(ha.LevelErr, "unknown command '%s' for service '%s'", task, s.sid)
	case !s.m.nodes.online(arg):
		s.log(ha.LevelErr, "ignore service '%s' %s request - node '%s' not online", s.sid, task, arg)
	case s.Node == arg:
		s.log(ha.LevelInfo, "ignore service '%s' %s request - service already on node '%s'", s.sid, task, arg)
	default:
		s.log(ha.LevelInfo, "%s service '%s' to node '%s'", task, s.sid, arg)
		params := []param{onNode(s.Node), toTarget(arg)}
		if options != "" {
			params = slices.Insert(params, 0, param{"migrate-options", string(options)})
		}
		s.move(ha.ServiceState(task), params...)
		return true
	}
	return false
}

// obeyStop requests state stopped in the configuration, and stops the service.
func (s *service) obeyStop(timeout string) {
	if isZero(timeout) {
		s.log(ha.LevelInfo, "request immediate service hard-stop for service '%s'", s.sid)
	} else {
		s.log(ha.LevelInfo, "request graceful stop with timeout '%s' for service '%s'", timeout, s.sid)
	}
	if err := s.m.env.UpdateServices(map[ha.SID]serviceChange{s.sid: {State: ha.RequestStopped}}); err != nil {
		s.log(ha.LevelErr, "stopping service '%s' failed, trying again: %v", s.sid, err)
		s.Cmd = []string{taskStop, timeout}
		return
	}
	s.move(ha.RequestStop, param{"timeout", timeout})
}

// isZero reports whether a timeout does not begin with a number, or is zero.
func isZero(timeout string) bool {
	rest := strings.TrimLeft(timeout, "+-.0123456789")
	seconds, err := strconv.ParseFloat(strings.TrimSuffix(timeout, rest), 64)
	return err != nil || seconds == 0
}
