package decide

import (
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
		if other.Raw != nil || other.Cmd != nil || other.Node == node || other.State != ha.Started {
			continue // one that does not run follows when it does
		}
		if sid.Type() == "vm" {
			task = taskMigrate
		}
		s.round.log(ha.LevelInfo, sid, "service '%s' goes to node '%s' with service '%s'", sid, node, s.sid)
		setCommand(other, task, node, "")
		s.recordDecision(sid, node, history.Reason{Cause: history.CauseRule, Rules: s.in.Rules.Book.About(sid, rules.Together)})
	}
}
