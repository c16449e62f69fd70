package perlcrm

import (
	"slices"
	"strings"

	"pveha/internal/ha"
)

// The tasks of a CRM command for a service.
const (
	taskMigrate  = "migrate"
	taskRelocate = "relocate"
	taskStop     = "stop"
)

// takeCommands empties the queue of CRM commands. Commands for nodes and for the stack take effect here.
// Those for services wait in the service's entry until its next step.
func (m *manager) takeCommands() error {
	queue, err := m.env.TakeCommands()
	if err != nil {
		return err
	}
	for _, line := range ha.CommandLines(queue) {
		cmd, err := ha.ParseCommand(line)
		if err != nil {
			m.log(ha.LevelErr, "%v", err)
			continue
		}
		if strings.HasPrefix(line, "{") {
			line = cmd.Name()
		}
		m.obey(cmd, line)
	}
	return nil
}

func (m *manager) obey(cmd ha.Command, line string) {
	s, log := m.services[cmd.SID], loggerOf(m.env, cmd.SID)
	if cmd.SID != "" && s == nil && cmd.Kind != ha.CommandShutdown {
		log(ha.LevelErr, "crm command error - no such service: %s", line)
		return
	}
	switch cmd.Kind {
	case ha.CommandMigrate, ha.CommandRelocate:
		switch {
		case !m.nodes.online(cmd.Node):
			log(ha.LevelErr, "ignore crm command '%s' - node '%s' not online", line, cmd.Node)
		case s.Node == cmd.Node:
			log(ha.LevelInfo, "ignore crm command '%s' - service already on node '%s'", line, cmd.Node)
		default:
			m.queueMotion(cmd, line)
		}
	case ha.CommandStop:
		log(ha.LevelInfo, "got crm command: %s", line)
		setCommand(s, taskStop, cmd.Timeout, "")
	case ha.CommandEnableMaintenance:
		m.enableMaintenance(cmd.Node)
	case ha.CommandDisableMaintenance:
		if state := m.nodes.state(cmd.Node); state != ha.NodeMaintenance {
			log(ha.LevelWarning, "clearing maintenance of node %s requested, but it's in state %s", cmd.Node, state)
		}
		m.requestMaintenance(cmd.Node, false)
	case ha.CommandDisarm:
		m.requestDisarm(cmd.Mode)
	case ha.CommandArm:
		m.arm()
	case ha.CommandShutdown, ha.CommandConfirm, ha.CommandClusterShutdown, ha.CommandClusterStart:
		log(ha.LevelErr, "unable to parse crm command: %s", line)
	}
}

// setCommand replaces the command that waits for a service, also one of an unknown shape.
func setCommand(s *ha.ServiceStatus, task, argument string, options ha.MigrateOptions) {
	s.Cmd, s.CmdOptions = []string{task, argument}, options
	delete(s.Extra, "cmd")
}

// queueMotion queues a command to move a service, and the same for the services that have to stay together
// with it. When the rules forbid the move it logs every reason instead.
func (m *manager) queueMotion(cmd ha.Command, line string) {
	task, sid, target := string(cmd.Kind), cmd.SID, cmd.Node
	motion, log := m.placer.motion(sid, target, m.configured[sid].Failback), loggerOf(m.env, sid)
	if motion.Forbidden {
		log(ha.LevelErr, "crm command '%s' error - service '%s' is not allowed on node '%s'", line, sid, target)
	}
	for _, other := range motion.Apart {
		log(ha.LevelErr, "crm command '%s' error - service '%s' on node '%s' in negative affinity with service '%s'", line, other, target, sid)
	}
	if motion.Blocked() {
		return
	}
	log(ha.LevelInfo, "got crm command: %s", line)
	setCommand(m.services[sid], task, target, cmd.Options)
	for _, other := range motion.Along {
		s := m.services[other]
		if s.Node == target || s.Target == target {
			continue
		}
		loggerOf(m.env, other)(ha.LevelInfo, "crm command '%s' - %s service '%s' to node '%s' (service '%s' in positive affinity with service '%s')",
			line, task, other, target, other, sid)
		options := cmd.Options
		if other.Type() != sid.Type() {
			options = options.Only(func(name string) bool { return slices.Contains(m.cfg.MigrateOptions[other.Type()], name) })
		}
		setCommand(s, task, target, options)
	}
}

func (m *manager) enableMaintenance(node string) {
	const ignoring = "ignoring maintenance mode request for node '%s' - %s"
	switch state := m.nodes.state(node); {
	case m.status.Disarm != nil:
		m.log(ha.LevelWarning, ignoring, node, "HA stack is disarmed")
	case state == ha.NodeMaintenance && m.status.NodeRequest[node].Maintenance:
		m.log(ha.LevelInfo, ignoring, node, "node is already in maintenance state")
	case state != ha.NodeMaintenance && state != ha.NodeOnline:
		m.log(ha.LevelErr, ignoring, node, "node is not online")
	default:
		m.requestMaintenance(node, true)
	}
}

func (m *manager) requestMaintenance(node string, on bool) {
	if m.status.NodeRequest == nil {
		m.status.NodeRequest = map[string]ha.NodeRequest{}
	}
	req := m.status.NodeRequest[node]
	req.Maintenance, req.Raw = on, nil
	m.status.NodeRequest[node] = req
}
