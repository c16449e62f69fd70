package status

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"pveha/hactl/clusterstate"
	"pveha/hactl/monitor"
	"pveha/hactl/subcmd"
	"pveha/internal/ha"
)

// checkStatus is "status --check".
func checkStatus(ctx context.Context, q *subcmd.Query) error {
	if err := q.Reach(ctx); err != nil {
		return err
	}
	_, cluster, err := Monitored(ctx, q.Quietly())
	if err != nil {
		return err
	}
	verdict := cluster.Check()
	fmt.Fprintln(q.Stdio.Out, verdict)
	return subcmd.ExitError(int(verdict.Level))
}

// Monitored reads the status for a monitoring system.
func Monitored(ctx context.Context, q *subcmd.Query) (*clusterstate.State, *monitor.Cluster, error) {
	s, err := clusterstate.Read(ctx, q)
	if err != nil {
		return nil, nil, err
	}
	c := &monitor.Cluster{
		Node: s.Node, Quorate: s.Quorate, ManagerDamaged: s.ManagerDamaged(), Fencing: fencingReport(s).State,
		IgnoredRules: len(s.Ignored), Waiting: s.Alarms.Waiting, Answer: s.Alarms.Answer,
	}
	for _, m := range s.Alarms.Misplaced {
		if m.Twice {
			c.Twice = append(c.Twice, m.Where())
		} else {
			c.Strays = append(c.Strays, m.Where())
		}
	}
	for _, file := range s.DamagedFiles() {
		c.Damaged = append(c.Damaged, file.String())
	}
	if s.HasMaster() {
		c.Master, c.MasterSign = s.Manager.MasterNode, sign(s, s.Manager.Timestamp)
	}
	for _, line := range s.ServiceList() {
		service := monitor.Service{
			SID: line.SID, Node: line.Node, State: line.State,
			Unguarded: s.Manager.Proofs != nil && line.Status.State != "" && !line.Status.Guarded,
		}
		if line.Down != nil {
			service.WaitsFor, service.Waited = line.Down.For, line.Down.Seconds
		}
		c.Services = append(c.Services, service)
	}
	c.KeepsGuards = s.Manager.Proofs != nil
	c.Nodes, err = monitoredNodes(ctx, q, s)
	return s, c, err
}

// monitoredNodes returns the members of the cluster, and the nodes that only the master still has.
func monitoredNodes(ctx context.Context, q *subcmd.Query, s *clusterstate.State) (nodes []monitor.Node, err error) {
	members, err := q.Members(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range s.WithWaiting(slices.AppendSeq(append(s.Nodes(), s.Node), maps.Keys(members))) {
		n := monitor.Node{Name: name, State: s.Manager.NodeStatus[name], Services: s.ActiveServices(name)}
		online, listed := members[name]
		n.Online = online || name == s.Node // a node without a cluster lists no members
		if len(members) > 0 && !listed && n.Services == 0 {
			continue // deleted: an idle master keeps it in its status for ever
		}
		if lrm := s.LRMs[name]; lrm != nil {
			n.LRM = &monitor.LRM{State: lrm.State, Mode: lrm.Mode, Sign: sign(s, lrm.Timestamp), Damaged: s.LRMDamaged(name)}
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// sign returns the last sign of life of a daemon, from the time in its status.
func sign(s *clusterstate.State, written ha.Epoch) monitor.Sign {
	if written == 0 {
		return monitor.Sign{}
	}
	age := clusterstate.Freshness(s.Now, written)
	return monitor.Sign{Given: true, Age: s.Now.Unix() - int64(written), Old: age == clusterstate.OldStatus, Early: age == clusterstate.DriftStatus}
}
