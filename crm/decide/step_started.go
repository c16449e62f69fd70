package decide

import (
	"fmt"
	"strings"

	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// stepStarted is the longest step: leave a lost node, follow the configuration,
// carry out a command, handle the result of the LRM, find the best node.
func (s *service) stepStarted() error {
	wasRunning := s.Running
	gone, err := s.leaveLostNode()
	if gone || err != nil {
		return err
	}
	switch s.config.State {
	case ha.RequestStarted:
	case ha.RequestDisabled, ha.RequestStopped:
		return s.move(ha.RequestStop)
	case ha.RequestIgnored, ha.RequestEnabled:
		fallthrough
	default:
		s.logUnknownRequest()
		return nil
	}
	if s.Cmd != nil {
		if s.config.Node != s.Node {
			s.fixLocation() // else a relocation could succeed by finding the guest running at its target
		}
		s.clearStaleMaintenanceNode() // else a move by command would be undone at once
		_, err := s.runCommand()
		return err
	}
	if s.followGuest() {
		if !s.states.Online(s.Node) {
			// The next round finds out whether the node is lost, or the service has to
			// leave it. A new command makes sure that the same result is not used again.
			s.renewCommand(s.ServiceStatus)
			return nil
		}
		return s.moveOrRenew(placement.Stay, true)
	}
	s.updateObstacle()
	pref, failed, err := s.handleStart()
	if failed || err != nil {
		return err
	}
	if pref == placement.Stay && s.isBlocked() && s.states.Online(s.Node) {
		return s.stepBlocked()
	}
	s.Unstarted.Since, s.Unstarted.Better = 0, 0
	// With a new command the LRM starts the service again when it dies. The result
	// of the last command has been handled, so none is lost.
	renew := s.result != nil
	if s.in.Extra && wasRunning && s.Running {
		// The LRM has checked that the service still runs. If the command were
		// renewed at once, the LRM would check again at once, and so on.
		renew = false
	}
	s.settled = pref == placement.Stay && s.State == ha.Started && s.placer.IsSettled(s.sid, s.ServiceStatus)
	if !s.settled {
		return s.moveOrRenew(pref, renew)
	}
	if renew {
		s.renewCommand(s.ServiceStatus)
	}
	return nil
}

// leaveLostNode marks the service for fencing when its node is lost. It returns
// false when the service can be handled as usual: its node is online or in
// maintenance, and the service may still leave it.
func (s *service) leaveLostNode() (gone bool, err error) {
	if s.states.Online(s.Node) {
		return s.markIfStalled()
	}
	if err := s.fenceIfLost(); err != nil {
		return true, err
	}
	if s.states.Of(s.Node) != ha.NodeMaintenance {
		return true, nil
	}
	if s.MaintenanceNode != s.Node && s.FailedMoves != nil && !s.reader.Steering().Lists(s.sid) { // see forgetDrainedNode
		s.FailedMoves = nil // there is a new reason to move
	}
	s.MaintenanceNode = s.Node // to return to
	return false, nil
}

// handleStart handles the result of the start of the service. It returns whether the
// service needs another node, and whether it has failed for good.
func (s *service) handleStart() (pref placement.Preference, failed bool, err error) {
	if s.result == nil {
		return placement.Stay, false, nil
	}
	switch s.result.ExitCode {
	case ha.ExitSuccess:
		if s.FailedNodes != nil {
			s.log(ha.LevelInfo, "relocation policy successful for '%s' on node '%s', failed nodes: %s",
				s.sid, s.Node, strings.Join(s.FailedNodes, ", "))
		}
		s.FailedNodes = nil
		s.Running = true
		return placement.Stay, false, nil

	case ha.ExitError:
		s.Running = false
		s.noteFailedStart()
		if s.excuseFailedStart() {
			return placement.Stay, false, nil
		}
		s.FailedNodes = append(s.FailedNodes, s.Node)
		if len(s.FailedNodes) <= s.config.MaxRelocate {
			s.log(ha.LevelWarning, "starting service %s on node '%s' failed, relocating service.", s.sid, s.Node)
			return placement.Another, false, nil
		}
		if s.excuseFailedStart() { // the last attempt leaves one more explanation, see obstacleAtHome
			return placement.Stay, false, nil
		}
		s.log(ha.LevelErr, "recovery policy for service %s failed, entering error state. Failed nodes: %s",
			s.sid, strings.Join(s.FailedNodes, ", "))
		return placement.Stay, true, s.startsFailed()

	case ha.ExitWrongNode, ha.ExitTryAgain, ha.ExitUnknownServiceType, ha.ExitUnknownCommand,
		ha.ExitInvalidParameter, ha.ExitUnknownService, ha.ExitIgnored, ha.ExitNotRun:
		fallthrough
	default:
		s.FailedNodes = append(s.FailedNodes, s.Node)
		s.log(ha.LevelErr, "service '%s' got unrecoverable error (exit code %d)", s.sid, s.result.ExitCode)
	}
	return placement.Stay, true, s.move(ha.Error)
}

// moveOrRenew moves a started service to the node where it should be. When it is
// there already, it renews the command if asked to.
func (s *service) moveOrRenew(pref placement.Preference, renew bool) error {
	if moved, err := s.rejoinGroup(); moved || err != nil {
		return err
	}
	choice := s.placer.Choose(s.sid, pref)
	node := choice.Node
	if s.mayMoveTo(node, pref) && s.reserveMove(ha.ServiceStatus{State: ha.Relocate, Target: node}) {
		s.recordChoice(choice)
		s.dropMaintenanceNode(node)
		if timeout := s.restartTimeout(); timeout > 0 && pref == placement.Stay {
			return s.restartOn(node, timeout, onNode(s.Node), toTarget(node))
		}
		task, text := ha.Relocate, fmt.Sprintf("relocate service '%s' to node '%s'", s.sid, node)
		if s.sid.Type() == "vm" && !s.isReassignable(node) {
			task, text = ha.Migrate, fmt.Sprintf("migrate service '%s' to node '%s' (running)", s.sid, node)
		}
		s.log(ha.LevelInfo, "%s", text)
		if pref == placement.Another && len(s.in.Rules.Together(s.sid)) > 1 { // a single one follows by itself
			s.takeAlong(node)
		}
		return s.move(task, onNode(s.Node), toTarget(node))
	}
	if node == s.Node {
		s.reportHeld(choice)
	}
	if pref == placement.Another && node == "" {
		s.log(ha.LevelWarning, "Start Error Recovery: Tried all available nodes for service '%s',"+
			" retry start on current node. Tried nodes: %s", s.sid, strings.Join(s.FailedNodes, ", "))
	}
	s.clearStaleMaintenanceNode()
	if renew {
		s.renewCommand(s.ServiceStatus)
	}
	return nil
}

// clearStaleMaintenanceNode forgets the node to return to, if the service never left it: there was no other node, or
// the whole cluster went down with the policy 'migrate'.
func (s *service) clearStaleMaintenanceNode() {
	if s.MaintenanceNode != "" && s.Node == s.MaintenanceNode && s.states.Online(s.Node) {
		s.log(ha.LevelInfo, "service '%s': clearing stale maintenance node '%s' setting (is current node)",
			s.sid, s.MaintenanceNode)
		s.MaintenanceNode = ""
	}
}

// dropMaintenanceNode forgets the node to return to after maintenance, if the
// service returns to it now or has been moved elsewhere meanwhile.
func (s *service) dropMaintenanceNode(node string) {
	fallback := s.MaintenanceNode
	switch {
	case fallback == "":
		return
	case node == fallback:
		s.log(ha.LevelInfo, "moving service '%s' back to '%s', node came back from maintenance.", s.sid, fallback)
	case s.Node != fallback:
		s.log(ha.LevelInfo, "dropping maintenance fallback node '%s' for '%s'", fallback, s.sid)
	default:
		return
	}
	s.MaintenanceNode = ""
}

// reportHeld says once that the service stays on its node only because its guest cannot run on another.
func (s *service) reportHeld(c placement.Choice) {
	if len(c.Passed) == 0 || c.Passed[0].Flaw == placement.Unasked {
		return
	}
	if p := c.Passed[0]; s.noteHoldReason(p.Node + p.Why) {
		text := fmt.Sprintf("stays on node '%s' - %s", s.Node, c.PassedText())
		s.log(ha.LevelInfo, "service '%s' %s", s.sid, text)
		s.remark(s.sid, history.Remark{Subject: history.SubjectPlacement, Text: fmt.Sprintf("%s %s", s.sid, text)})
	}
}

// mayMoveTo reports whether a started service may move now to the node that placement has chosen, which may be "".
func (s *service) mayMoveTo(node string, pref placement.Preference) bool {
	switch {
	case node == "" || node == s.Node:
		return false
	case s.status.Cluster().GoingDown(), s.cannotLeave(node):
		return false
	case pref == placement.Another: // its start has failed here, so the pause after a failed move does not apply
		return true
	}
	return s.placer.PauseLeft(s.sid, node) == 0 && !s.holdForDrain(node)
}
