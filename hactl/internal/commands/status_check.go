package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/metrics"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/platform"
	"pveha/internal/store"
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
	timeout := time.Duration(seconds) * time.Second
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	verdict, err := checkVerdict(limited, q, timeout/3)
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

func checkVerdict(ctx context.Context, q *cli.Query, patience time.Duration) (metrics.Verdict, error) {
	if down := q.Reach(ctx); down != nil {
		return metrics.Down(down.Error()), nil
	}
	cluster, err := readMonitored(ctx, q.Quietly(), doctor.Status, patience, &lossSimulation{})
	switch {
	case err == nil:
		return cluster.Check(), nil
	case errors.Is(err, store.ErrTimeout) || q.Reach(ctx) != nil: // it has gone down meanwhile
		return metrics.Down(err.Error()), nil //nolint:nilerr // that is the verdict
	}
	return metrics.Verdict{}, err
}

// lossSimulation predicts the loss of each node for a monitoring command.
type lossSimulation struct {
	predictor cli.Predictor // nil until it has run
}

func (l *lossSimulation) run(ctx context.Context, q *cli.Query, s *snapshot.Snapshot) ([]*whatif.Report, error) {
	predictor, err := q.LossPredictor(ctx, s)
	if err != nil {
		return nil, err
	}
	l.predictor = predictor
	return predictor.Each()
}

// readMonitored reads the facts for the checks of a command. Unlike "status", it needs the list of members. The files of
// the guests and the programs of this node each get the time of patience. simulation may be nil.
func readMonitored(ctx context.Context, q *cli.Query, command doctor.Command, patience time.Duration, simulation *lossSimulation) (*metrics.Monitor, error) {
	s, err := q.SnapshotWithFaults(ctx, patience)
	if err != nil {
		return nil, err
	}
	src := q.Sources()
	if q.Machine != nil {
		limited, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		src.Machine = q.Machine(limited)
	}
	if simulation != nil && q.NewPredictor != nil && !s.ManagerDamaged() {
		src.Losses = func(s *snapshot.Snapshot) ([]*whatif.Report, error) { return simulation.run(ctx, q, s) }
	}
	outOfTime := func() bool { return q.Clock.Now().Sub(s.Now) > patience }
	facts := doctor.GatherMonitored(ctx, s, src, command, outOfTime)
	if err := cmp.Or(s.ReadErr(store.RisksFile), s.MembersErr, s.ReadErr(store.CorosyncFile)); err != nil {
		return nil, err
	}
	return metrics.NewMonitor(facts, command), nil
}
