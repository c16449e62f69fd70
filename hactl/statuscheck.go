package hactl

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/monitor"
	"pveha/internal/ha"
)

var checkOption = cmdline.Option{
	Name: "check", Kind: cmdline.Boolean, New: true, Standalone: true,
	Help: "Work as a plugin of Nagios, Icinga and the like: print one line, and exit with 0 (OK), 1 (WARNING), 2 (CRITICAL) or 3 (UNKNOWN).",
}

var patternCheck = regexp.MustCompile(`^--?check(=|$)`)

// isCheck reports whether a call is "status --check", or a misuse of it.
func isCheck(args []string) bool {
	if !slices.ContainsFunc(args, patternCheck.MatchString) {
		return false
	}
	call := program.Read(args)
	return call.Command != nil && call.Command.Words == "status" && (call.Unknown || call.Params.Flag("check"))
}

// runCheck keeps the conventions of a plugin whatever fails: a call that ends without a verdict is
// UNKNOWN, with the reason in its line.
func runCheck(ctx context.Context, env Env, stdio Stdio, args []string) int {
	var line, failure strings.Builder
	status := runCall(ctx, env, Stdio{Out: &line, Err: &failure, Getenv: stdio.Getenv}, args)
	if line.Len() > 0 {
		fmt.Fprint(stdio.Out, line.String())
		return status
	}
	reason, _, _ := strings.Cut(failure.String(), exeName+" status ") // the synopsis follows a misuse
	verdict := monitor.Failed(strings.TrimPrefix(reason, "400 "))
	fmt.Fprintln(stdio.Out, verdict)
	return int(verdict.Level)
}

// checkStatus is "status --check".
func (q *Query) checkStatus(ctx context.Context) error {
	if err := q.reach(ctx); err != nil {
		return err
	}
	_, cluster, err := q.quietly().monitored(ctx)
	if err != nil {
		return err
	}
	verdict := cluster.Check()
	fmt.Fprintln(q.Stdio.Out, verdict)
	return &exitError{int(verdict.Level)}
}

// monitored reads the status for a monitoring system.
func (q *Query) monitored(ctx context.Context) (*clusterState, *monitor.Cluster, error) {
	s, err := q.shownState(ctx)
	if err != nil {
		return nil, nil, err
	}
	c := &monitor.Cluster{
		Node: s.node, Quorate: s.quorate, ManagerDamaged: s.managerDamaged(), Fencing: s.fencingReport().State,
		IgnoredRules: len(s.ignored), Waiting: s.alarms.Waiting, Answer: s.alarms.Answer,
	}
	for _, m := range s.alarms.Misplaced {
		if m.Twice {
			c.Twice = append(c.Twice, m.Where())
		} else {
			c.Strays = append(c.Strays, m.Where())
		}
	}
	for _, file := range s.damagedFiles() {
		c.Damaged = append(c.Damaged, file.String())
	}
	if s.hasMaster() {
		c.Master, c.MasterSign = s.manager.MasterNode, s.sign(s.manager.Timestamp)
	}
	for _, line := range s.serviceList() {
		service := monitor.Service{
			SID: line.sid, Node: line.node, State: line.state,
			Unguarded: s.manager.Proofs != nil && line.status.State != "" && !line.status.Guarded,
		}
		if line.down != nil {
			service.WaitsFor, service.Waited = line.down.For, line.down.Seconds
		}
		c.Services = append(c.Services, service)
	}
	c.KeepsGuards = s.manager.Proofs != nil
	c.Nodes, err = q.monitoredNodes(ctx, s)
	return s, c, err
}

// monitoredNodes returns the members of the cluster, and the nodes that only the master still has.
func (q *Query) monitoredNodes(ctx context.Context, s *clusterState) (nodes []monitor.Node, err error) {
	members, err := q.Cluster.Nodes(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list the nodes: %w", err)
	}
	for _, name := range s.withWaiting(slices.Concat(members, s.nodes(), []string{s.node})) {
		n := monitor.Node{Name: name, State: s.manager.NodeStatus[name], Services: s.activeServices(name)}
		if n.Online, err = q.Cluster.Online(ctx, name); err != nil {
			return nil, fmt.Errorf("cannot list the nodes: %w", err)
		}
		n.Online = n.Online || name == s.node // a node without a cluster lists no members
		if len(members) > 0 && !slices.Contains(members, name) && n.Services == 0 {
			continue // deleted: an idle master keeps it in its status for ever
		}
		if lrm := s.lrm[name]; lrm != nil {
			n.LRM = &monitor.LRM{State: lrm.State, Mode: lrm.Mode, Sign: s.sign(lrm.Timestamp), Damaged: s.lrmDamaged(name)}
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// sign returns the last sign of life of a daemon, from the time in its status.
func (s *clusterState) sign(written ha.Epoch) monitor.Sign {
	if written == 0 {
		return monitor.Sign{}
	}
	age := freshness(s.now, written)
	return monitor.Sign{Given: true, Age: s.now.Unix() - int64(written), Old: age == oldStatus, Early: age == driftStatus}
}
