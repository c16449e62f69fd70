package crm

import "pveha/internal/ha"

// takeCommands empties the queue of CRM commands. Commands for nodes and for the stack
// take effect here. Those for services wait in the service's status until its next step.
func (r *round) takeCommands() error {
	queue, err := r.env.TakeCommands()
	if err != nil {
		return err
	}
	for _, line := range ha.CommandLines(queue) {
		cmd, err := ha.ParseCommand(line)
		if err != nil {
			r.log(ha.LevelErr, "", "unable to parse crm command: %s", line)
			continue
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
		r.log(ha.LevelErr, cmd.SID, "crm command error - no such service: %s", line)
		return
	case s.Raw != nil:
		r.log(ha.LevelErr, cmd.SID, "crm command error - status of service '%s' cannot be read: %s", cmd.SID, line)
		return
	}
	switch cmd.Kind {
	case ha.CommandMigrate, ha.CommandRelocate:
		switch {
		case !r.nodes.Online(cmd.Node):
			r.log(ha.LevelErr, cmd.SID, "crm command error - node not online: %s", line)
		case s.Node == cmd.Node:
			r.log(ha.LevelInfo, cmd.SID, "ignore crm command - service already on target node: %s", line)
		default:
			r.queueMotion(string(cmd.Kind), cmd.SID, cmd.Node, line)
		}
	case ha.CommandStop:
		r.log(ha.LevelInfo, cmd.SID, "got crm command: %s", line)
		s.Cmd = []string{taskStop, cmd.Timeout}
	case ha.CommandEnableMaintenance:
		r.enableMaintenance(cmd.Node, line)
	case ha.CommandDisableMaintenance:
		r.disableMaintenance(cmd.Node)
	case ha.CommandDisarm:
		r.requestDisarm(cmd.Mode)
	case ha.CommandArm:
		r.arm()
	case ha.CommandConfirm:
		r.confirm(cmd.Node, cmd.Confirmation, line)
	}
}

func (r *round) enableMaintenance(node, line string) {
	state := r.nodes.State(node)
	switch {
	case r.status.Disarm != nil:
		r.logNode(ha.LevelWarning, node,
			"ignoring maintenance command for node "+node+" - HA stack is disarmed")
	case state == ha.NodeOnline:
		r.requestMaintenance(node, true)
	case state == ha.NodeMaintenance:
		r.logNode(ha.LevelInfo, node,
			"ignoring crm command - node "+node+" is already in maintenance state")
	default:
		r.logNode(ha.LevelErr, node, "crm command error - node not online: "+line)
	}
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
