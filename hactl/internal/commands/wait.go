package commands

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

const (
	// pollInterval is the time between two checks.
	pollInterval = time.Second
	// commandGrace is how long a CRM may take to start the requested action: three of its
	// rounds, which are 10 s apart.
	commandGrace = 30 * time.Second
)

// Progress is the result of one check.
type Progress struct {
	Lines []string // progress, printed when it changes
	Done  bool
	Err   error // the request has failed permanently
	// Blockers are the reasons for a timeout.
	Blockers []string
}

// waitingFor is the progress of a request that is not done, for the given reasons.
func waitingFor(reasons ...string) Progress { return Progress{Lines: reasons, Blockers: reasons} }

// queueAndWait queues a command. With --wait it waits until the master has taken it, and then until check is done.
func queueAndWait(ctx context.Context, e *cli.Edit, p cmdline.Params, command ha.Command,
	check func(s *snapshot.Snapshot, sinceTaken time.Duration) Progress,
) error {
	if err := e.Queue(ctx, command); err != nil || !p.Flag("wait") {
		return err
	}
	var lastPending time.Duration
	return waitUntil(ctx, e.Query, p, func(s *snapshot.Snapshot, waited time.Duration) Progress {
		if lines := stillQueued(ctx, e.Query, s, command); lines != nil {
			lastPending = waited
			return waitingFor(lines...)
		}
		if !s.Quorate { // the files may be stale
			lastPending = waited
			return waitingFor(s.NoManager())
		}
		return check(s, waited-lastPending)
	})
}

// waitUntil calls check once a second until the request is done or has failed, or until the
// timeout. It prints the progress with the seconds passed. It keeps trying if the
// cluster cannot be read for a while.
func waitUntil(ctx context.Context, q *cli.Query, p cmdline.Params, check func(s *snapshot.Snapshot, waited time.Duration) Progress) error {
	if !p.Has("timeout") {
		return WaitAtMost(ctx, q, nil, check)
	}
	n, _ := strconv.ParseInt(p.Get("timeout"), 10, 32) // too many digits give the largest
	return WaitAtMost(ctx, q, new(time.Duration(n)*time.Second), check)
}

// WaitAtMost is waitUntil with a limit; nil for none.
func WaitAtMost(ctx context.Context, q *cli.Query, limit *time.Duration, check func(s *snapshot.Snapshot, waited time.Duration) Progress) error {
	start := q.Clock.Now()
	withNames := guestNamer(ctx, q)
	var printed []string
	for {
		waited := q.Clock.Now().Sub(start)
		v := checkOnce(ctx, q, waited, check)
		for _, line := range v.Lines {
			if !slices.Contains(printed, line) {
				fmt.Fprintf(q.Stdio.Out, "[%4d s] %s\n", int(waited.Seconds()), withNames(line))
			}
		}
		printed = v.Lines
		switch {
		case v.Err != nil:
			return v.Err
		case v.Done:
			return nil
		case limit != nil && waited >= *limit, q.Clock.Sleep(ctx, pollInterval) != nil:
			return giveUp(q, int(waited.Seconds()), v.Blockers)
		}
	}
}

func checkOnce(ctx context.Context, q *cli.Query, waited time.Duration, check func(*snapshot.Snapshot, time.Duration) Progress) Progress {
	s, err := q.Quietly().IntactSnapshot(ctx)
	if err != nil {
		return Progress{Lines: []string{"the cluster cannot be read: " + strings.TrimSpace(cli.ErrorText(err))}}
	}
	return check(s, waited)
}

// giveUp ends a wait after its timeout. It does not withdraw the request.
func giveUp(q *cli.Query, waited int, blockers []string) error {
	fmt.Fprintf(q.Stdio.Err, "not done after %d s; the request stays active\n", waited)
	for _, blocker := range blockers {
		fmt.Fprintf(q.Stdio.Err, "- %s\n", blocker)
	}
	return cli.ExitError(cli.ExitProblem)
}

// isPending reports whether the CRM has not read a command yet.
func isPending(ctx context.Context, q *cli.Query, command ha.Command) bool {
	lines, err := q.PendingCommands(ctx)
	return err == nil && slices.Contains(lines, command.String())
}

// waitOptions belong to the commands that can wait for their result.
var waitOptions = []cmdline.Option{
	{
		Name: "wait", Kind: cmdline.Boolean, New: true,
		Help: "Wait until the request is done, and show the progress and what it is waiting for.",
	},
	cli.InSeconds(cmdline.Option{
		Name: "timeout", Kind: cmdline.Integer, Natural: true, New: true, Needs: "wait",
		Help: "With --wait: stop waiting after this time. The request itself stays active.",
	}),
}

// commandPending is the progress of a command that is pending.
const commandPending = "the CRM has not taken the command yet"

// refusedError is the error for a command that the master has taken, and that has had no effect.
func refusedError(s *snapshot.Snapshot) error {
	return fmt.Errorf("the master has not accepted it: the journal of pve-ha-crm on %s says why", s.Manager.MasterNode)
}
