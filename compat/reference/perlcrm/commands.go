package perlcrm

import (
	"strings"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// takeCommands empties the queue of CRM commands. Commands for nodes and for the stack
// take effect here. Those for services wait in the service's status until its next step.
func (r *round) takeCommands() error {
	if r.behind() {
		return nil // they stay in the queue, where the next master finds them
	}
	queue, err := r.env.TakeCommands()
	if err != nil {
		return r.writeFailed(err)
	}
	r.inputs.Commands = queue
	for _, line := range ha.CommandLines(queue) {
		r.Record.Record(history.CommandEvent(line))
		cmd, err := ha.ParseCommand(line)
		if err != nil {
			r.refuse(ha.LevelErr, "", "%v", err)
			r.notUnderstood(line)
			continue
		}
		if strings.HasPrefix(line, "{") {
			line = cmd.Name()
		}
		r.obey(cmd, line)
	}
	return nil
}

func (r *round) obey(cmd ha.Command, line string) {
	s := r.services[cmd.SID]
	switch {
	case cmd.SID == "": // it is not about a service
	case s == nil:
		r.refuse(ha.LevelErr, cmd.SID, "crm command error - no such service: %s", line)
		return
	case s.Raw != nil:
		r.refuse(ha.LevelErr, cmd.SID, "crm command error - status of service '%s' cannot be read: %s", cmd.SID, line)
		return
	}
	switch cmd.Kind {
	case ha.CommandMigrate, ha.CommandRelocate:
		switch {
		case !r.nodes.Online(cmd.Node):
			r.refuse(ha.LevelErr, cmd.SID, "ignore crm command '%s' - node '%s' not online", line, cmd.Node)
		case s.Node == cmd.Node:
			r.refuse(ha.LevelInfo, cmd.SID, "ignore crm command '%s' - service already on node '%s'", line, cmd.Node)
		default:
			r.queueMotion(cmd, line, history.Reason{Cause: history.CauseCommand})
		}
	case ha.CommandStop:
		r.log(ha.LevelInfo, cmd.SID, "got crm command: %s", line)
		setCommand(s, taskStop, cmd.Timeout, "")
	case ha.CommandEnableMaintenance:
		r.enableMaintenance(cmd.Node)
	case ha.CommandDisableMaintenance:
		r.disableMaintenance(cmd.Node)
	case ha.CommandDisarm:
		r.requestDisarm(cmd.Mode)
	case ha.CommandArm:
		r.arm()
	case ha.CommandConfirm:
		r.confirm(cmd.Node, cmd.Confirmation, line)
	case ha.CommandClusterShutdown:
		r.shutDownCluster(cmd, line)
	case ha.CommandClusterStart:
		r.startCluster(cmd, line)
	}
}

// setCommand replaces the command that waits for a service, also one of an unknown shape.
func setCommand(s *ha.ServiceStatus, task, argument string, options ha.MigrateOptions) {
	s.Cmd, s.CmdOptions = []string{task, argument}, options
	delete(s.Extra, "cmd")
}

func (r *round) enableMaintenance(node string) {
	level := ha.LevelErr
	reason := r.status.MaintenanceRefusalIn(node, r.nodes.State(node))
	switch reason {
	case "":
		r.requestMaintenance(node, true)
		return
	case ha.RefusalDisarmed:
		level = ha.LevelWarning
	case ha.RefusalRequested:
		level = ha.LevelInfo
	}
	r.refuseNode(level, node, "ignoring maintenance mode request for node '"+node+"' - "+reason)
}

func (r *round) disableMaintenance(node string) {
	if state := r.nodes.State(node); state != ha.NodeMaintenance {
		r.logNode(ha.LevelWarning, node,
			"clearing maintenance of node "+node+" requested, but it's in state "+string(state))
	}
	r.requestMaintenance(node, false)
}

func (r *round) requestMaintenance(node string, on bool) {
	if r.status.NodeRequest == nil {
		r.status.NodeRequest = map[string]ha.NodeRequest{}
	}
	req := r.status.NodeRequest[node]
	req.Maintenance, req.Raw = on, nil
	r.status.NodeRequest[node] = req
}
