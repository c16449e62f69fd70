package hactl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/pmxcfsio"
)

// managed tells whether the HA stack manages a resource: it is configured and not
// ignored, and the stack is not disarmed with resource mode "ignore".
func managed(r *hacfg.Resource, manager *ha.ManagerStatus) bool {
	if r == nil || r.State == ha.RequestIgnored {
		return false
	}
	return manager.Disarm == nil || manager.Disarm.Mode != ha.DisarmIgnore
}

// checkManaged refuses a resource that the HA stack does not manage.
func (q *Query) checkManaged(ctx context.Context, sid ha.SID) error {
	resources, err := q.resources(ctx)
	if err != nil {
		return err
	}
	r := resources.ByID[sid]
	manager := &ha.ManagerStatus{}
	if r != nil && r.State != ha.RequestIgnored {
		if manager, err = q.managerStatus(ctx); err != nil {
			return err
		}
	}
	if !managed(r, manager) {
		return fmt.Errorf("resource '%s' is not HA managed", sid)
	}
	return nil
}

// checkServiceState rejects every request for a service in state error, except to
// disable it.
func (q *Query) checkServiceState(ctx context.Context, sid ha.SID, asked string) error {
	resources, err := q.resources(ctx)
	if err != nil {
		return err
	}
	r := resources.ByID[sid]
	if r == nil || r.State == ha.RequestIgnored {
		return nil
	}
	manager, err := q.managerStatus(ctx)
	if err != nil {
		return err
	}
	service := manager.ServiceStatus[sid]
	if !managed(r, manager) || service == nil || service.State != ha.Error || asked == string(ha.RequestDisabled) {
		return nil
	}
	return fmt.Errorf("service '%s' in error state, must be disabled and fixed first", sid)
}

// queue appends a command for the CRM.
func (e *Edit) queue(ctx context.Context, command ha.Command) error {
	err := e.locked(ctx, "", func(ctx context.Context) error {
		data, err := e.read(ctx, pmxcfsio.CommandsFile)
		if err != nil {
			return err
		}
		return e.Editor.Write(ctx, pmxcfsio.CommandsFile, append(data, command.String()+"\n"...))
	})
	if err == nil && e.Record != nil {
		e.Record(command.String(), e.user())
	}
	return err
}

// serviceForCommand returns the service of a call, and checks that the CRM accepts
// a command for it.
func (e *Edit) serviceForCommand(ctx context.Context, p params) (ha.SID, error) {
	id, err := e.service(ctx, p.Get("sid"))
	if err != nil {
		return "", err
	}
	if err := e.checkManaged(ctx, id.sid); err != nil {
		return "", err
	}
	return id.sid, e.checkServiceState(ctx, id.sid, "")
}

// stop is the command "crm-command stop".
func stop(ctx context.Context, e *Edit, p params) error {
	sid, err := e.serviceForCommand(ctx, p)
	if err != nil {
		return err
	}
	return e.queue(ctx, ha.Command{Kind: ha.CommandStop, SID: sid, Timeout: p.Get("timeout")})
}

// migrate is the command "crm-command migrate".
func migrate(ctx context.Context, e *Edit, p params) error {
	return e.move(ctx, ha.CommandMigrate, p)
}

// relocate is the command "crm-command relocate".
func relocate(ctx context.Context, e *Edit, p params) error {
	return e.move(ctx, ha.CommandRelocate, p)
}

// move requests the move of a service. It prints which services move along, and
// fails if a rule forbids the move.
func (e *Edit) move(ctx context.Context, kind ha.CommandKind, p params) error {
	sid, err := e.serviceForCommand(ctx, p)
	if err != nil {
		return err
	}
	node := p.Get("node")
	command := ha.Command{Kind: kind, SID: sid, Node: node}
	if command.Options, err = optionsOfMove(sid, p); err != nil {
		return err
	}
	if command, err = e.queueReadable(ctx, command); err != nil {
		return err
	}
	motion, err := e.motion(ctx, sid, node)
	if err != nil {
		return err
	}
	if motion.Blocked() {
		return blockedError(kind, sid, node, motion)
	}
	for _, other := range motion.Along {
		fmt.Fprintf(e.Stdio.Out, "also %s resource '%s' in positive affinity with resource '%s' to target node '%s'\n",
			kind, other, sid, node)
	}
	if p.Flag("wait") {
		return e.waitForMove(ctx, command, append([]ha.SID{sid}, motion.Along...), p)
	}
	return nil
}

// blockedError lists all reasons why a resource cannot move to a node.
func blockedError(kind ha.CommandKind, sid ha.SID, node string, motion rules.Motion) error {
	var b strings.Builder
	fmt.Fprintf(&b, "cannot %s resource '%s' to node '%s':\n\n", kind, sid, node)
	if motion.Forbidden {
		fmt.Fprintf(&b, "- resource '%s' not allowed on target node '%s'\n", sid, node)
	}
	for _, other := range motion.Apart {
		fmt.Fprintf(&b, "- resource '%s' on target node '%s' in negative affinity with resource '%s'\n", other, node, sid)
	}
	return errors.New(b.String())
}

// motion returns what the rules say about moving a service to a node.
func (q *Query) motion(ctx context.Context, sid ha.SID, node string) (rules.Motion, error) {
	manager, err := q.managerStatus(ctx)
	if err != nil {
		return rules.Motion{}, err
	}
	compiled, err := q.compiledRules(ctx, manager)
	if err != nil {
		return rules.Motion{}, err
	}
	resources, err := q.resources(ctx)
	if err != nil {
		return rules.Motion{}, err
	}
	r := resources.ByID[sid]
	return compiled.Motion(sid, node, onlineNodes(manager), r != nil && r.Service().Failback,
		func(other ha.SID) (current, target string, managed bool) {
			service := manager.ServiceStatus[other]
			if service == nil {
				return "", "", false
			}
			return service.Node, service.Target, service.State != ha.ServiceState(ha.RequestIgnored)
		}), nil
}

// compiledRules returns the rules as the manager applies them.
func (q *Query) compiledRules(ctx context.Context, manager *ha.ManagerStatus) (*rules.Compiled, error) {
	r, err := q.rules(ctx)
	if err != nil {
		return nil, err
	}
	if r, err = q.withGroups(ctx, r); err != nil {
		return nil, err
	}
	nodes := slices.Sorted(maps.Keys(manager.NodeStatus))
	rules.Transform(r, nodes)
	return rules.Compile(r, nodes), nil
}

// checkNode refuses a node that is not in the cluster.
func (q *Query) checkNode(ctx context.Context, node string) error {
	nodes, err := q.Cluster.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the nodes: %w", err)
	}
	if !slices.Contains(nodes, node) {
		return fmt.Errorf("no such cluster node '%s'", node)
	}
	return nil
}

// disarm is the command "crm-command disarm-ha".
func disarm(ctx context.Context, e *Edit, p params) error {
	if err := e.requireFeature(ctx, release.Disarm); err != nil {
		return fmt.Errorf("cannot disarm: %w", err)
	}
	return e.queue(ctx, ha.Command{Kind: ha.CommandDisarm, Mode: ha.DisarmMode(p.Get("resource-mode"))})
}

// arm is the command "crm-command arm-ha".
func arm(ctx context.Context, e *Edit, _ params) error {
	return e.queue(ctx, ha.Command{Kind: ha.CommandArm})
}
