package decide

import (
	"strings"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
)

// takeCommands carries out the CRM commands. Those for nodes and for the stack take effect here. Those for
// services wait in the service's status until its next step.
func (r *round) takeCommands() {
	for _, line := range ha.CommandLines(r.in.Commands) {
		r.emit(Record(history.CommandEvent(line)))
		cmd, err := ha.ParseCommand(line)
		if err != nil {
			r.refuse(ha.LevelErr, "", "%v", err)
			r.emit(Dropped{Command: line})
			continue
		}
		if strings.HasPrefix(line, "{") {
			line = cmd.Name()
		}
		r.acceptCommand(cmd, line)
	}
}

func (r *round) acceptCommand(cmd ha.Command, line string) {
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
		case !r.states.Online(cmd.Node):
			r.refuse(ha.LevelErr, cmd.SID, "ignore crm command '%s' - node '%s' not online", line, cmd.Node)
		case s.Node == cmd.Node:
			r.refuse(ha.LevelInfo, cmd.SID, "ignore crm command '%s' - service already on node '%s'", line, cmd.Node)
		default:
			r.queueMotion(cmd, line, r.reasonOfCommand(cmd))
		}
	case ha.CommandStop, ha.CommandShutdown:
		if cmd.Kind == ha.CommandShutdown && len(s.Cmd) > 0 && s.Cmd[0] == taskStop {
			r.refuse(ha.LevelInfo, cmd.SID, "ignore crm command '%s' - service is about to be stopped", line)
			return
		}
		r.log(ha.LevelInfo, cmd.SID, "got crm command: %s", line)
		setCommand(s, string(cmd.Kind), cmd.Timeout, "")
	case ha.CommandEnableMaintenance:
		r.enableMaintenance(cmd.Node)
	case ha.CommandDisableMaintenance:
		r.disableMaintenance(cmd.Node)
	case ha.CommandDisarm:
		r.requestDisarm(cmd.Mode)
	case ha.CommandArm:
		r.arm()
	case ha.CommandConfirm:
		r.confirmOff(cmd.Node, cmd.Confirmation, line)
	case ha.CommandClusterShutdown:
		r.outage.shutDown(cmd, line)
	case ha.CommandClusterStart:
		r.outage.start(cmd)
	}
}

// setCommand replaces the command that waits for a service, also one of an unknown shape.
func setCommand(s *ha.ServiceStatus, task, argument string, options ha.MigrateOptions) {
	s.Cmd, s.CmdOptions = []string{task, argument}, options
	delete(s.Extra, "cmd")
}

func (r *round) enableMaintenance(node string) {
	level := ha.LevelErr
	reason := r.status.MaintenanceRefusalIn(node, r.states.Of(node))
	switch reason {
	case "":
		r.requestMaintenance(node, true)
		return
	case ha.RefusalDisarmed:
		level = ha.LevelWarning
	case ha.RefusalRequested:
		level = ha.LevelInfo
	}
	r.recordRefusal(Log{Level: level, Node: node, Text: "ignoring maintenance mode request for node '" + node + "' - " + reason})
}

func (r *round) disableMaintenance(node string) {
	if state := r.states.Of(node); state != ha.NodeMaintenance {
		r.emit(Log{Level: ha.LevelWarning, Node: node, Text: "clearing maintenance of node " + node + " requested, but it's in state " + string(state)})
	}
	r.requestMaintenance(node, false)
}

func (r *round) requestMaintenance(node string, on bool) {
	req := r.status.NodeRequest[node]
	req.Maintenance, req.Raw = on, nil
	lazymap.Set(&r.status.NodeRequest, node, req)
}

// endMaintenanceOfGoneNodes keeps a new machine with the name of a deleted node from inheriting its maintenance, and the
// services that have left for it.
func (r *round) endMaintenanceOfGoneNodes() {
	for node, state := range r.states {
		if state != ha.NodeGone {
			continue
		}
		delete(r.status.NodeRequest, node)
		for _, s := range r.services {
			if s.MaintenanceNode == node {
				s.MaintenanceNode = ""
			}
		}
	}
}
