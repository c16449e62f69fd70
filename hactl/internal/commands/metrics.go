package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/metrics"
	"pveha/hactl/snapshot"
	"pveha/internal/errno"
	"pveha/internal/history"
	"pveha/internal/version"
	"pveha/node/counters"
)

// metricsCommand describes "metrics".
var metricsCommand = cmdline.Command{
	Words: "metrics", Family: cli.FamilyOwn, New: true, Standalone: true, Action: cli.Reader(runMetrics),
	Brief: "metrics for Prometheus",
	Help: "Print metrics of the cluster and of this node's daemons, for Prometheus and other readers of OpenMetrics." +
		" If the cluster cannot be read, they say so with pveha_up 0, and the command fails.",
	Options: []cmdline.Option{
		{
			Name: "format", Kind: cmdline.String, Enum: []string{string(metrics.Both), string(metrics.OpenMetrics), string(metrics.Prometheus)},
			Help: "'prometheus' is the older text format, which the node exporter reads. 'both', the default, is OpenMetrics that" +
				" readers of the older format accept too: its counters have no declared type.",
		},
		{
			Name: "output", Kind: cmdline.String, TypeText: "<file>", Path: true,
			Help: "Replace this file atomically, and print nothing. If that fails, the old file is removed.",
		},
		cli.BoolOption("simulate", "Find out whether the loss of each node would be survived, and export that with the imbalance."+
			" In a large cluster this takes most of the time. Without it, the protection is never known to be complete.", "1"),
	},
}

// MetricsReport is the output of "metrics --json".
type MetricsReport struct {
	Metrics []metrics.Family `json:"metrics"`
}

func runMetrics(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	switch {
	case p.Has("output") && p.Get("output") == "":
		return cmdline.Misuse("--output needs the name of a file")
	case p.Flag("json") && (p.Has("format") || p.Has("output")):
		return cmdline.Misuse("--format and --output are for the text that Prometheus reads, and do not go with --json or --output-format")
	case q.Exporter == nil:
		return errors.New("not possible here: there is no encoder of metrics")
	}
	format := metrics.Both
	if p.Has("format") {
		format = metrics.Format(p.Get("format"))
	}
	r, unread := gatherMetrics(ctx, q, p.Get("simulate") != "0")
	if p.Flag("json") {
		return errors.Join(unread, q.Answer.Print(MetricsReport{r.Families()}))
	}
	// A reading that was interrupted still has to replace the last one.
	text, err := q.Exporter.Encode(context.WithoutCancel(ctx), r.Families(), format)
	switch file := p.Get("output"); {
	case file != "" && file != "-":
		err = publishMetrics(file, text, err)
	case err == nil:
		_, err = q.Stdio.Raw().Write(text) // its labels are printable, and it has other escapes
	}
	return errors.Join(unread, err)
}

// gatherMetrics collects everything that is available. It returns an error if the cluster cannot be read,
// and prints all other errors.
func gatherMetrics(ctx context.Context, q *cli.Query, simulate bool) (*metrics.Reading, error) {
	r := &metrics.Reading{
		Time: q.Clock.Now(), Name: q.Exporter.ClusterName(ctx), Node: q.Host.Node(), Version: version.Number,
		Counts: map[history.Program]*counters.Counts{},
	}
	note := func(part metrics.Part, err error) {
		if err != nil {
			r.Failed = append(r.Failed, part)
			fmt.Fprint(q.Stdio.Err, cli.ErrorText(err))
		}
	}
	for _, daemon := range []history.Program{history.CRM, history.LRM} {
		counts, err := q.Exporter.Counts(daemon)
		note(metrics.PartCounts, err)
		if counts != nil {
			r.Counts[daemon] = counts
		}
	}
	if q.Incidents != nil {
		incidents, err := q.Incidents()
		note(metrics.PartCounts, err)
		r.Incidents = incidents
	}
	if err := q.Reach(ctx); err != nil {
		r.Down = true
		return r, err
	}
	quiet := q.Quietly() // the same warnings would fill the journal
	var simulation *lossSimulation
	if simulate {
		simulation = &lossSimulation{}
	}
	cluster, err := readMonitored(ctx, quiet, doctor.Metrics, cli.FaultPatience, simulation)
	if err != nil {
		return r, err
	}
	r.Cluster = cluster
	s := cluster.Snapshot
	for _, damage := range s.Damaged {
		note(metrics.PartStatus, damage)
	}
	note(metrics.PartFencing, readFencing(ctx, quiet, s, r))
	losses, err := cluster.Losses()
	note(metrics.PartSimulation, err)
	r.AddLosses(losses)
	if simulate && simulation.predictor != nil {
		if imbalance, known := simulation.predictor.Imbalance(); known {
			r.Imbalance = &imbalance
		}
	}
	return r, nil
}

// readFencing adds the votes, and what "fence status" reports each node.
func readFencing(ctx context.Context, q *cli.Query, s *snapshot.Snapshot, r *metrics.Reading) error {
	c, err := readFenceConfig(ctx, q)
	if _, unusable := errors.AsType[*hacfg.FenceError](err); err != nil && !unusable {
		return err
	}
	members := slices.Sorted(maps.Keys(s.Members))
	if len(members) > 0 {
		r.Votes = &metrics.Votes{}
		r.Votes.Present, r.Votes.Needed = c.Corosync.EffectiveQuorum(func(node string) bool { return s.Online[node] }, members)
	}
	if !s.IsManaged() || s.IsDisarmed() {
		return nil // nobody would be fenced
	}
	if c.Mode.UsesDevices() {
		reviewDevices(ctx, q, &c)
	}
	reliable := s.FenceDevices.Reliable(c)
	for _, node := range s.ManagedNodes() {
		if !s.LRMDamaged(node) {
			n := fenceNodeReport(s, reliable, node)
			r.Estimates = append(r.Estimates, metrics.FenceEstimate{Estimate: n.Estimate, SelfFenceTimeout: n.SelfFenceTimeout})
		}
	}
	return nil
}

// publishMetrics replaces a file with the text. If the text could not be produced (failure) or written, it
// removes the file, because a collector would keep serving the old metrics as current.
func publishMetrics(name string, text []byte, failure error) error {
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("cannot replace %s: it is not a regular file", name)
	}
	if failure == nil {
		if err := replaceFile(name, text); err != nil {
			failure = fmt.Errorf("cannot write %s: %s", name, errno.Text(err))
		}
	}
	if failure != nil {
		_ = os.Remove(name) // if this fails, the timestamp still shows that it is old
	}
	return failure
}

// replaceFile writes a file that everybody can read. Until it is complete, it has a name that a collector ignores.
func replaceFile(name string, text []byte) error {
	file, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+".*.tmp")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(file.Name()) }() // after the renaming there is none
	_, err = file.Write(text)
	if err := errors.Join(err, file.Chmod(0o644), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), name)
}
