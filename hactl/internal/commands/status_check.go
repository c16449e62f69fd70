package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"pveha/cfgparse/risks"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/metrics"
	"pveha/hactl/internal/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/pmxcfsio"
)

// checkTimeout is the default of --timeout. It is longer than pmxcfs hangs when a node leaves, and shorter than
// the minute that Nagios and Icinga wait for a plugin.
const checkTimeout = 30

// checkStatus is "status --check".
func checkStatus(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	seconds := int64(checkTimeout)
	if p.Has("timeout") {
		seconds, _ = strconv.ParseInt(p.Get("timeout"), 10, 32) // too many digits give the largest
	}
	if seconds == 0 {
		return cmdline.Misuse("--timeout needs at least one second")
	}
	limited, cancel := context.WithTimeout(ctx, time.Duration(seconds)*time.Second)
	defer cancel()
	verdict, err := checkVerdict(limited, q)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case limited.Err() != nil:
		verdict = metrics.Down(platform.Sprintf("{the cluster file system} has not answered within %d s", seconds))
	case err != nil:
		return err
	}
	fmt.Fprintln(q.Stdio.Out, verdict)
	return cli.ExitError(int(verdict.Level))
}

func checkVerdict(ctx context.Context, q *cli.Query) (metrics.Verdict, error) {
	if down := q.Reach(ctx); down != nil {
		return metrics.Down(down.Error()), nil
	}
	_, cluster, err := Monitored(ctx, q.Quietly())
	switch {
	case err == nil:
		return cluster.Check(), nil
	case errors.Is(err, pmxcfsio.ErrTimeout) || q.Reach(ctx) != nil: // it has gone down meanwhile
		return metrics.Down(err.Error()), nil //nolint:nilerr // that is the verdict
	}
	return metrics.Verdict{}, err
}

// Monitored reads the status for a monitoring system.
func Monitored(ctx context.Context, q *cli.Query) (*snapshot.State, *metrics.Cluster, error) {
	s, err := snapshot.Read(ctx, q)
	if err != nil {
		return nil, nil, err
	}
	c := &metrics.Cluster{
		Node: s.Node, Quorate: s.Quorate, ManagerDamaged: s.ManagerDamaged(), Fencing: fencingReport(s).State,
		Outage: s.ClusterText(), IgnoredRules: len(s.Ignored), Waiting: s.Alarms.Waiting, Answer: s.Alarms.Answer,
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
		service := metrics.Service{
			SID: line.SID, Node: line.Node, State: line.State,
			Unguarded: s.Manager.Proofs != nil && line.Status.State != "" && !line.Status.Guarded,
		}
		_, service.Ailing = s.Alarms.Ailing[line.SID]
		service.Delay = line.Delay
		if line.Delay.Down {
			service.WaitsFor, service.Waited = line.Delay.For, line.Delay.Seconds
		}
		c.Services = append(c.Services, service)
	}
	accepted, err := q.Read(ctx, pmxcfsio.RisksFile)
	if err != nil {
		return nil, nil, err
	}
	c.Risks = risks.Parse(accepted)
	c.KeepsGuards = s.Manager.Proofs != nil
	c.Nodes, err = monitoredNodes(ctx, q, s)
	return s, c, err
}

// monitoredNodes returns the members of the cluster, and the nodes that only the master still has.
func monitoredNodes(ctx context.Context, q *cli.Query, s *snapshot.State) (nodes []metrics.Node, err error) {
	members, err := q.Members(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range s.WithWaiting(slices.AppendSeq(append(s.Nodes(), s.Node), maps.Keys(members))) {
		n := metrics.Node{Name: name, State: s.Manager.NodeStatus[name], Services: s.ActiveServices(name)}
		online, listed := members[name]
		n.Online = online || name == s.Node // a node without a cluster lists no members
		if len(members) > 0 && !listed && n.Services == 0 {
			continue // deleted: an idle master keeps it in its status for ever
		}
		if lrm := s.LRMs[name]; lrm != nil {
			n.LRM = &metrics.LRM{State: lrm.State, Mode: lrm.Mode, Sign: sign(s, lrm.Timestamp), Damaged: s.LRMDamaged(name)}
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// sign returns the last sign of life of a daemon, from the time in its status.
func sign(s *snapshot.State, written ha.Epoch) metrics.Sign {
	if written == 0 {
		return metrics.Sign{}
	}
	age := snapshot.Freshness(s.Now, written)
	return metrics.Sign{Given: true, Age: s.Now.Unix() - int64(written), Old: age == snapshot.OldStatus, Early: age == snapshot.DriftStatus}
}
