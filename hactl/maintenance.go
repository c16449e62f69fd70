package hactl

import (
	"context"
	"fmt"
	"slices"

	"pveha/internal/ha"
)

// enableMaintenance is the command "crm-command node-maintenance enable".
func enableMaintenance(ctx context.Context, e *Edit, p params) error {
	node := p.Get("node")
	if err := e.checkNode(ctx, node); err != nil {
		return err
	}
	if err := e.checkMaintenance(ctx, node); err != nil {
		return err
	}
	if err := e.queue(ctx, ha.Command{Kind: ha.CommandEnableMaintenance, Node: node}); err != nil {
		return err
	}
	if p.Flag("wait") {
		return e.waitForMaintenance(ctx, node, p)
	}
	return nil
}

// disableMaintenance is the command "crm-command node-maintenance disable".
func disableMaintenance(ctx context.Context, e *Edit, p params) error {
	if err := e.checkNode(ctx, p.Get("node")); err != nil {
		return err
	}
	return e.queue(ctx, ha.Command{Kind: ha.CommandDisableMaintenance, Node: p.Get("node")})
}

// checkMaintenance fails if the master would ignore a request for the maintenance of a node. It
// looks twice before it does: a command such as arm-ha, which the master has just taken, is for a
// moment neither in the queue nor in the status.
func (q *Query) checkMaintenance(ctx context.Context, node string) error {
	if q.maintenanceRefusal(ctx, node) == "" {
		return nil
	}
	if err := q.Clock.Sleep(ctx, waitPause); err != nil {
		return err
	}
	if reason := q.maintenanceRefusal(ctx, node); reason != "" {
		return fmt.Errorf("cannot enable maintenance mode for node '%s' - %s", node, reason)
	}
	return nil
}

// refusalUntracked is for a node that the active master does not list.
const refusalUntracked = "node is not tracked by HA"

// maintenanceRefusal returns why the master would ignore a request once it has taken the commands
// that are queued. It returns "" if the request would be in force then, and if that cannot be told:
// without quorum, or with a file that cannot be read.
func (q *Query) maintenanceRefusal(ctx context.Context, node string) string {
	if q.requireQuorum(ctx) != nil {
		return ""
	}
	queue, queueErr := q.pendingCommands(ctx) // before the status, to which its commands move
	m, statusErr := q.managerStatus(ctx)
	member, memberErr := q.Cluster.Online(ctx, node)
	if queueErr != nil || statusErr != nil || memberErr != nil {
		return ""
	}
	requested := m.NodeRequest[node].Maintenance
	for _, c := range parseCommands(queue) {
		switch {
		case c.Kind == ha.CommandArm:
			m.Disarm = nil
		case c.Kind == ha.CommandDisarm:
			m.Disarm = &ha.Disarm{Mode: c.Mode}
		case c.Kind == ha.CommandDisableMaintenance && c.Node == node:
			requested = false
		}
	}
	// A master brings the states of the nodes up to date before it takes commands.
	state := m.NodeStatus[node]
	switch active := freshness(q.Clock.Now(), m.Timestamp) != oldStatus; {
	case state == ha.NodeMaintenance, state == ha.NodeFence:
	case !member:
		state = ha.NodeUnknown
	case !active:
		state = ha.NodeOnline
	}
	switch reason := m.MaintenanceRefusalIn(node, state); {
	case reason == ha.RefusalDisarmed:
		return reason
	case reason == ha.RefusalRequested, requested:
		return ""
	case state == "":
		return refusalUntracked
	default:
		return reason
	}
}

// parseCommands returns the commands of the lines that can be read.
func parseCommands(lines []string) (commands []ha.Command) {
	for _, line := range lines {
		if c, err := ha.ParseCommand(line); err == nil {
			commands = append(commands, c)
		}
	}
	return commands
}

// maintenanceQueued reports whether one of the commands begins or ends the maintenance of a node.
func maintenanceQueued(commands []ha.Command, node string) bool {
	return slices.ContainsFunc(commands, func(c ha.Command) bool {
		return c.Node == node && (c.Kind == ha.CommandEnableMaintenance || c.Kind == ha.CommandDisableMaintenance)
	})
}
