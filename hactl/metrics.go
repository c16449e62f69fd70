package hactl

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/monitor"
	"pveha/internal/history"
	"pveha/internal/version"
	"pveha/node/tally"
)

// Exporter is what the command "metrics" needs of the machine.
type Exporter interface {
	// ClusterName returns the name of the cluster, also while pmxcfs is down, or else that of the node.
	ClusterName(ctx context.Context) string
	// Counts is [tally.Read] for a daemon of this node.
	Counts(daemon history.Program) (*tally.Counts, error)
	Encode(ctx context.Context, families []monitor.Family, format monitor.Format) ([]byte, error)
}

var metricsCommand = cmdline.Command{
	Words: "metrics", Family: familyOwn, New: true, Standalone: true, Action: reader(metrics),
	Help: "Print metrics of the cluster and of this node's daemons, for Prometheus and other readers of OpenMetrics." +
		" If the cluster cannot be read, they say so with pveha_up 0, and the command fails.",
	Options: []cmdline.Option{
		{
			Name: "format", Kind: cmdline.String, Enum: []string{string(monitor.Both), string(monitor.OpenMetrics), string(monitor.Prometheus)},
			Help: "'prometheus' is the older text format, which the node exporter reads. 'both', the default, is OpenMetrics that" +
				" readers of the older format accept too: its counters have no declared type.",
		},
		{
			Name: "output", Kind: cmdline.String, TypeText: "<file>", Path: true,
			Help: "Replace this file in one step, and print nothing. If that fails, the old file is removed.",
		},
		boolOption("simulate", "Find out whether the loss of each node would be survived, and export that with the imbalance."+
			" In a large cluster this takes most of the time.", "1"),
	},
}

// metrics is the command "metrics".
func metrics(ctx context.Context, q *Query, p params) error {
	switch {
	case p.Has("output") && p.Get("output") == "":
		return cmdline.Misuse("--output needs the name of a file")
	case q.Exporter == nil:
		return errors.New("not possible here: there is no encoder of metrics")
	}
	format := monitor.Both
	if p.Has("format") {
		format = monitor.Format(p.Get("format"))
	}
	r, unread := q.reading(ctx, p.Get("simulate") != "0")
	// A reading that was interrupted still has to replace the last one.
	text, err := q.Exporter.Encode(context.WithoutCancel(ctx), r.Families(), format)
	switch file := p.Get("output"); {
	case file != "" && file != "-":
		err = publish(file, text, err)
	case err == nil:
		_, err = q.Stdio.Raw().Write(text) // its labels are printable, and it has other escapes
	}
	return errors.Join(unread, err)
}

// reading gathers all that can be had. The error says why that does not include the cluster; what else is
// missing is printed.
func (q *Query) reading(ctx context.Context, simulate bool) (*monitor.Reading, error) {
	r := &monitor.Reading{
		Time: q.Clock.Now(), Name: q.Exporter.ClusterName(ctx), Node: q.Host.Node(), Version: version.Number,
		Counts: map[history.Program]*tally.Counts{},
	}
	note := func(part monitor.Part, err error) {
		if err != nil {
			r.Failed = append(r.Failed, part)
			fmt.Fprint(q.Stdio.Err, errorText(err))
		}
	}
	for _, daemon := range []history.Program{history.CRM, history.LRM} {
		counts, err := q.Exporter.Counts(daemon)
		if note(monitor.PartCounts, err); counts != nil {
			r.Counts[daemon] = counts
		}
	}
	if err := q.reach(ctx); err != nil {
		return r, err
	}
	quiet := q.quietly() // the same warnings would fill the journal
	s, cluster, err := quiet.monitored(ctx)
	if err != nil {
		return r, err
	}
	r.Cluster = cluster
	for _, damage := range s.damaged {
		note(monitor.PartStatus, damage)
	}
	note(monitor.PartFencing, quiet.readFencing(ctx, s, r))
	if simulate && s.quorate && !s.managerDamaged() {
		note(monitor.PartSimulation, quiet.readLosses(ctx, r))
	}
	return r, nil
}

// readFencing adds the votes, and what "fence status" tells of each node.
func (q *Query) readFencing(ctx context.Context, s *clusterState, r *monitor.Reading) error {
	c, err := q.fenceConfig(ctx)
	if _, unusable := errors.AsType[*hacfg.FenceError](err); err != nil && !unusable {
		return err
	}
	members, err := q.Cluster.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the nodes: %w", err)
	}
	if len(members) > 0 {
		r.Votes = &monitor.Votes{}
		r.Votes.Present, r.Votes.Needed = c.Corosync.Quorum(func(node string) bool {
			return slices.ContainsFunc(r.Cluster.Nodes, func(n monitor.Node) bool { return n.Name == node && n.Online })
		}, members)
	}
	if !s.isManaged() || s.isDisarmed() {
		return nil // nobody would be fenced
	}
	if c.Mode.UsesDevices() {
		q.reviewDevices(ctx, &c)
	}
	for _, node := range s.nodes() {
		if !s.lrmDamaged(node) {
			n := s.nodeFencing(c, node)
			r.Proofs = append(r.Proofs, monitor.Proof{Estimate: n.Estimate, Promise: n.Promise})
		}
	}
	return nil
}

// readLosses adds what "simulate --each" tells.
func (q *Query) readLosses(ctx context.Context, r *monitor.Reading) error {
	snapshot, err := q.snapshot(ctx)
	if err != nil {
		return err
	}
	if imbalance, known := snapshot.Imbalance(); known {
		r.Imbalance = &imbalance
	}
	reports, err := snapshot.Each()
	for _, report := range reports {
		r.Losses = append(r.Losses, monitor.Loss{Node: report.Failed[0], Survived: report.Survived()})
	}
	return err
}
