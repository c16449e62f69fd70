package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/node/hang"
)

// migrate implements "crm-command migrate".
func migrate(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	return requestMove(ctx, e, ha.CommandMigrate, p)
}

// relocate implements "crm-command relocate".
func relocate(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	return requestMove(ctx, e, ha.CommandRelocate, p)
}

// requestMove requests the move of a service. It prints which services move along, and
// fails if a rule forbids the move.
func requestMove(ctx context.Context, e *cli.Edit, kind ha.CommandKind, p cmdline.Params) error {
	sid, err := serviceToMove(ctx, e, p.Get("sid"), p.Get("node"))
	if err != nil {
		return err
	}
	node := p.Get("node")
	if hasHungStore(ctx, e.Query, node) {
		return fmt.Errorf("cannot %s resource '%s' to node '%s': its cluster file system hangs, see 'ha-manager doctor'", kind, sid, node)
	}
	command := ha.Command{Kind: kind, SID: sid, Node: node}
	if command.Options, err = optionsOfMove(sid, p); err != nil {
		return err
	}
	if err := awaitTarget(ctx, e, node, p); err != nil {
		return fmt.Errorf("cannot %s resource '%s' to node '%s': %w", kind, sid, node, err)
	}
	if command, err = queueReadable(ctx, e, command); err != nil {
		return err
	}
	placement, err := readPlacement(ctx, e.Query)
	if err != nil {
		return err
	}
	motion := placement.motion(sid, node)
	if motion.Blocked() {
		return blockedError(kind, sid, node, motion)
	}
	for _, other := range motion.Along {
		fmt.Fprintf(e.Stdio.Out, "also %s resource '%s' in positive affinity with resource '%s' to target node '%s'\n",
			kind, other, sid, node)
	}
	if p.Flag("wait") {
		return waitForMove(ctx, e, command, append([]ha.SID{sid}, motion.Along...), p)
	}
	return nil
}

// hasHungStore reports whether a node is known to hang. The master avoids it only once its LRM has been silent for a
// minute, and would stop a guest that then cannot arrive.
func hasHungStore(ctx context.Context, q *cli.Query, node string) bool {
	source, isKnown := q.Cluster.(snapshot.ConditionSource)
	if !isKnown {
		return false
	}
	conditions, _, _ := source.StoreConditions(ctx) // what is unknown prevents no move
	return conditions[node] == hang.Hung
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

// placementRules is what decides where a service may be moved.
type placementRules struct {
	*rules.Compiled // as the manager applies them
	manager         *ha.ManagerStatus
	resources       *hacfg.Resources
}

func readPlacement(ctx context.Context, q *cli.Query) (p placementRules, err error) {
	if p.manager, err = q.ManagerStatus(ctx); err != nil {
		return p, err
	}
	r, err := q.Rules(ctx)
	if err != nil {
		return p, err
	}
	if r, err = rulesWithGroups(ctx, q, r); err != nil {
		return p, err
	}
	nodes := slices.Sorted(maps.Keys(p.manager.NodeStatus))
	rules.Transform(r, nodes)
	p.Compiled = rules.Compile(r, nodes)
	p.resources, err = q.Resources(ctx)
	return p, err
}

// motion returns what the rules say about moving a service to a node.
func (p placementRules) motion(sid ha.SID, node string) rules.Motion {
	r := p.resources.ByID[sid]
	return p.Motion(sid, node, onlineNodes(p.manager), r != nil && r.Service().Failback,
		func(other ha.SID) (current, target string, managed bool) {
			service := p.manager.ServiceStatus[other]
			if service == nil {
				return "", "", false
			}
			return service.Node, service.Target, service.State != ha.ServiceState(ha.RequestIgnored)
		})
}

// requestedMove is the progress of a service that is being moved.
type requestedMove struct {
	sid     ha.SID
	started bool
	taken   time.Duration // seconds waited when the CRM read the command
	isTaken bool
}

// waitForMove waits until services are on a node.
func waitForMove(ctx context.Context, e *cli.Edit, command ha.Command, sids []ha.SID, p cmdline.Params) error {
	moves := make([]requestedMove, len(sids))
	for i, sid := range sids {
		moves[i].sid = sid
	}
	return waitUntil(ctx, e.Query, p, func(s *snapshot.Snapshot, waited time.Duration) Progress {
		queued := stillQueued(ctx, e.Query, s, command)
		v := Progress{Done: true, Lines: queued, Blockers: slices.Clone(queued)}
		for i := range moves {
			moves[i].check(s, command.Node, queued == nil, waited, &v)
		}
		return v
	})
}

// check adds the progress of one service to the result.
func (m *requestedMove) check(s *snapshot.Snapshot, node string, taken bool, waited time.Duration, v *Progress) {
	if taken && !m.isTaken {
		m.isTaken, m.taken = true, waited
	}
	line := s.Service(m.sid)
	state := line.Status.State
	moving := state == ha.Migrate || state == ha.Relocate || state == ha.RequestStartBalance
	where := fmt.Sprintf("%s: %s on %s", m.sid, line.State, line.Place())
	if target := line.Status.Target; moving && target != "" {
		where += " to " + target
	}
	v.Lines = append(v.Lines, where)
	switch {
	case moving:
		m.started = true
		v.Done = false
		v.Blockers = append(v.Blockers, where)
	case line.Node == node && taken:
	case line.Status.Extra["state"] != nil, state != "" && !slices.Contains(ha.ServiceStates, state):
		v.Done = false // a newer master may be moving it
		v.Blockers = append(v.Blockers, where)
	case state == ha.Error:
		v.Err = fmt.Errorf("%s is in error state on %s", m.sid, line.Place())
	case m.started:
		v.Err = fmt.Errorf("%s was not moved: it is %s on %s", m.sid, line.State, line.Place())
	case m.isTaken && waited-m.taken >= commandGrace:
		v.Err = fmt.Errorf("%s is not being moved: %s", m.sid, whyNotMoved(s, line, node))
	default:
		v.Done = false
		v.Blockers = append(v.Blockers, where)
	}
}

// whyNotMoved returns the likely reason why the CRM dropped a command to move a
// service.
func whyNotMoved(s *snapshot.Snapshot, line snapshot.Service, node string) string {
	state := s.Manager.NodeStatus[node]
	switch {
	case state == "":
		return fmt.Sprintf("node '%s' is not known to the CRM", node)
	case state != ha.NodeOnline:
		return fmt.Sprintf("node '%s' is %s", node, state)
	case line.Config == nil:
		return "it is not configured any more"
	}
	return fmt.Sprintf("the CRM dropped the command, and it is %s on %s", line.State, line.Place())
}

// onlineNodes returns the nodes that can take services, sorted.
func onlineNodes(manager *ha.ManagerStatus) []string {
	var online []string
	for node, state := range manager.NodeStatus {
		if state == ha.NodeOnline {
			online = append(online, node)
		}
	}
	slices.Sort(online)
	return online
}
