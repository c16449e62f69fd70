package decide

import (
	"fmt"

	"pveha/crm/rules"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// takeAlong sends the services that have a positive affinity with this one to the same node.
// Placement follows the majority of such a group, so they would otherwise pull the service back to
// a node where it cannot run.
func (s *service) takeAlong(node string) {
	for _, sid := range s.placer.Motion(s.sid, node).Along {
		other, task := s.services[sid], taskRelocate
		runsUndisturbed := other.Raw == nil && other.State == ha.Started && other.Cmd == nil
		if !runsUndisturbed || other.Node == node {
			continue // one that does not run follows when it does
		}
		if s.staysBehind(sid) {
			continue
		}
		if sid.Type() == "vm" {
			task = taskMigrate
		}
		s.round.log(ha.LevelInfo, sid, "service '%s' goes to node '%s' with service '%s'", sid, node, s.sid)
		setCommand(other, task, node, "")
		s.recordDecision(sid, node, history.Reason{Cause: history.CauseRule, Rules: s.in.Rules.Book.About(sid, rules.Together)})
	}
}

// rejoinGroup moves a unit or address back to a member of its group that could not leave, and reports whether it did.
func (s *service) rejoinGroup() (moved bool, err error) {
	partner := s.placer.StuckPartner(s.sid)
	if partner == "" || s.status.Cluster().GoingDown() {
		return false, nil
	}
	node := s.services[partner].Node
	if s.holdForDrain(node) || !s.reserveSpace(ha.ServiceStatus{State: ha.Relocate, Target: node}) {
		return false, nil
	}
	s.log(ha.LevelInfo, "service '%s' goes back to node '%s', which service '%s' could not leave", s.sid, node, partner)
	s.recordDecision(s.sid, node, history.Reason{Cause: history.CauseRule, Rules: s.in.Rules.Book.About(s.sid, rules.Together)})
	return true, s.move(ha.Relocate, onNode(s.Node), toTarget(node))
}

// reportStuckGroup notifies the administrator of the first failed move of a unit or address that keeps its group on
// the node.
func (s *service) reportStuckGroup(target string) {
	if !s.sid.Guestless() || len(s.FailedMoves) > 0 || len(s.placer.Group(s.sid)) == 1 {
		return
	}
	s.emit(Announce{
		Type:    NoticeHealth,
		Subject: fmt.Sprintf("%s cannot leave %s", s.sid, s.Node),
		Text: fmt.Sprintf("%s could not be moved to %s, so its group stays on %s. 'journalctl -u pve-ha-lrm' on that node says why.",
			s.sid, target, s.Node),
	})
}
