package perlcrm

import (
	"pveha/crm/rules"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// motion returns what the rules say about moving a service to a node.
func (r *round) motion(sid ha.SID, target string) rules.Motion {
	return r.rules.Motion(sid, target, r.nodes.OnlineNodes(), r.configured[sid].Failback,
		func(other ha.SID) (current, target string, managed bool) {
			if s := r.services[other]; s != nil {
				return s.Node, s.Target, true
			}
			return "", "", false
		})
}

// queueMotion queues a command to move a service to target, and the same for the
// services that have to stay together with it. When the rules forbid the move it logs
// every reason instead: the service would not stay there, or services are there from
// which it is kept apart.
func (r *round) queueMotion(cmd ha.Command, line string, why history.Reason) {
	task, sid, target := string(cmd.Kind), cmd.SID, cmd.Node
	motion := r.motion(sid, target)
	if motion.Forbidden {
		r.refuse(ha.LevelErr, sid, "crm command '%s' error - service '%s' is not allowed on node '%s'", line, sid, target)
	}
	for _, other := range motion.Apart {
		r.refuse(ha.LevelErr, sid,
			"crm command '%s' error - service '%s' on node '%s' in negative affinity with service '%s'",
			line, other, target, sid)
	}
	if motion.Blocked() {
		return
	}
	r.log(ha.LevelInfo, sid, "got crm command: %s", line)
	setCommand(r.services[sid], task, target, cmd.Options)
	r.decided(sid, target, why)
	why.Leader, why.Passed = sid, nil

	for _, other := range motion.Along {
		s := r.services[other]
		if s.Node == target || s.Target == target {
			continue
		}
		r.log(ha.LevelInfo, other,
			"crm command '%s' - %s service '%s' to node '%s' (service '%s' in positive affinity with service '%s')",
			line, task, other, target, other, sid)
		setCommand(s, task, target, r.optionsAlong(cmd, other))
		r.decided(other, target, why)
	}
}

// anyMotion reports whether any service moves or is about to.
func (m *Manager) anyMotion() bool {
	for _, s := range m.services {
		if s.State == ha.Migrate || s.State == ha.Relocate {
			return true
		}
		if len(s.Cmd) > 0 && (s.Cmd[0] == taskMigrate || s.Cmd[0] == taskRelocate) {
			return true
		}
	}
	return false
}
