package commands

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"pveha/cfgparse/risks"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/metrics"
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
	cluster, err := readMonitored(ctx, q.Quietly(), patience)
	switch {
	case err == nil:
		cluster.LacksSpace = q.Machine != nil && q.Machine(ctx).DatabaseLacksSpace()
		return cluster.Check(), nil
	case errors.Is(err, store.ErrTimeout) || q.Reach(ctx) != nil: // it has gone down meanwhile
		return metrics.Down(err.Error()), nil //nolint:nilerr // that is the verdict
	}
	return metrics.Verdict{}, err
}

// readMonitored reads a snapshot and the accepted risks. Unlike "status", it needs the list of members.
func readMonitored(ctx context.Context, q *cli.Query, patience time.Duration) (*metrics.Monitor, error) {
	s, err := q.SnapshotWithFaults(ctx, patience)
	if err != nil {
		return nil, err
	}
	accepted, err := q.Read(ctx, store.RisksFile)
	if err != nil {
		return nil, err
	}
	if s.MembersErr != nil {
		return nil, s.MembersErr
	}
	if err := s.ReadErr(store.CorosyncFile); err != nil {
		return nil, err
	}
	return metrics.NewMonitor(s, risks.Parse(accepted)), nil
}
