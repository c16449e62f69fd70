// Package metrics is the command "metrics". It gathers a reading for package monitor, and publishes the result.
package metrics

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/clusterstate"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/fencing"
	"pveha/hactl/monitor"
	"pveha/hactl/status"
	"pveha/hactl/subcmd"
	"pveha/internal/counters"
	"pveha/internal/history"
	"pveha/internal/version"
)

// Command is the command "metrics".
var Command = cmdline.Command{
	Words: "metrics", Family: subcmd.FamilyOwn, New: true, Standalone: true, Action: subcmd.Reader(run),
	Brief: "metrics for Prometheus",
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
		subcmd.BoolOption("simulate", "Find out whether the loss of each node would be survived, and export that with the imbalance."+
			" In a large cluster this takes most of the time.", "1"),
	},
}

// Report is the output of "metrics --json".
type Report struct {
	Metrics []monitor.Family `json:"metrics"`
}

func run(ctx context.Context, q *subcmd.Query, p cmdline.Params) error {
	switch {
	case p.Has("output") && p.Get("output") == "":
		return cmdline.Misuse("--output needs the name of a file")
	case p.Flag("json") && (p.Has("format") || p.Has("output")):
		return cmdline.Misuse("--format and --output are for the text that Prometheus reads, and do not go with --json or --output-format")
	case q.Exporter == nil:
		return errors.New("not possible here: there is no encoder of metrics")
	}
	format := monitor.Both
	if p.Has("format") {
		format = monitor.Format(p.Get("format"))
	}
	r, unread := gather(ctx, q, p.Get("simulate") != "0")
	if p.Flag("json") {
		return errors.Join(unread, q.Answer.Print(Report{r.Families()}))
	}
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

// gather gathers all that can be had. The error says why that does not include the cluster; what else is
// missing is printed.
func gather(ctx context.Context, q *subcmd.Query, simulate bool) (*monitor.Reading, error) {
	r := &monitor.Reading{
		Time: q.Clock.Now(), Name: q.Exporter.ClusterName(ctx), Node: q.Host.Node(), Version: version.Number,
		Counts: map[history.Program]*counters.Counts{},
	}
	note := func(part monitor.Part, err error) {
		if err != nil {
			r.Failed = append(r.Failed, part)
			fmt.Fprint(q.Stdio.Err, subcmd.ErrorText(err))
		}
	}
	for _, daemon := range []history.Program{history.CRM, history.LRM} {
		counts, err := q.Exporter.Counts(daemon)
		note(monitor.PartCounts, err)
		if counts != nil {
			r.Counts[daemon] = counts
		}
	}
	if err := q.Reach(ctx); err != nil {
		r.Down = true
		return r, err
	}
	quiet := q.Quietly() // the same warnings would fill the journal
	s, cluster, err := status.Monitored(ctx, quiet)
	if err != nil {
		return r, err
	}
	r.Cluster = cluster
	for _, damage := range s.Damaged {
		note(monitor.PartStatus, damage)
	}
	note(monitor.PartFencing, readFencing(ctx, quiet, s, r))
	if simulate && s.Quorate && !s.ManagerDamaged() {
		note(monitor.PartSimulation, readLosses(ctx, quiet, s, r))
	}
	return r, nil
}

// readFencing adds the votes, and what "fence status" tells of each node.
func readFencing(ctx context.Context, q *subcmd.Query, s *clusterstate.State, r *monitor.Reading) error {
	c, err := fencing.ReadConfig(ctx, q)
	if _, unusable := errors.AsType[*hacfg.FenceError](err); err != nil && !unusable {
		return err
	}
	members, err := q.Nodes(ctx)
	if err != nil {
		return err
	}
	if len(members) > 0 {
		r.Votes = &monitor.Votes{}
		r.Votes.Present, r.Votes.Needed = c.Corosync.Quorum(func(node string) bool {
			return slices.ContainsFunc(r.Cluster.Nodes, func(n monitor.Node) bool { return n.Name == node && n.Online })
		}, members)
	}
	if !s.IsManaged() || s.IsDisarmed() {
		return nil // nobody would be fenced
	}
	if c.Mode.UsesDevices() {
		fencing.ReviewDevices(ctx, q, &c)
	}
	for _, node := range s.Nodes() {
		if !s.LRMDamaged(node) {
			n := fencing.OfNode(s, c, node)
			r.Proofs = append(r.Proofs, monitor.Proof{Estimate: n.Estimate, Promise: n.Promise})
		}
	}
	return nil
}

// readLosses adds what "simulate --each" tells.
func readLosses(ctx context.Context, q *subcmd.Query, s *clusterstate.State, r *monitor.Reading) error {
	snapshot, err := q.TakeSnapshot(ctx)
	if err != nil {
		return err
	}
	if imbalance, known := snapshot.Imbalance(); known {
		r.Imbalance = &imbalance
	}
	reports, err := snapshot.Each()
	for _, report := range reports {
		accepted := doctor.LossAccepted(report, s.Manager, r.Cluster.Risks)
		r.Losses = append(r.Losses, monitor.Loss{Node: report.Failed[0], Survived: report.Survived(), Accepted: accepted})
	}
	return err
}
