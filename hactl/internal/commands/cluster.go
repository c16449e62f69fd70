package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/release"
)

// Times of the commands "cluster", in seconds.
const (
	defaultShutdownLimit = 300
	leastShutdownLimit   = 30
	defaultNodeWait      = 300
	longestClusterTime   = 86400
)

func secondsOption(name string, least, absent int, help string) cmdline.Option {
	return cli.InSeconds(cmdline.Option{
		Name: name, Kind: cmdline.Integer, Natural: true, Default: strconv.Itoa(absent), Help: help,
		Check: func(text string) error {
			if n, err := strconv.Atoi(text); err != nil || n < least || n > longestClusterTime {
				return fmt.Errorf("value must be from %d to %d", least, longestClusterTime)
			}
			return nil
		},
	})
}

func secondsOf(p cmdline.Params, name string, absent ha.Seconds) ha.Seconds {
	if n, err := strconv.Atoi(p.Get(name)); err == nil {
		return ha.Seconds(n)
	}
	return absent
}

func nodeWaitOption(needs string) cmdline.Option {
	o := secondsOption("node-wait", 0, defaultNodeWait, "How long the start waits for all nodes and their storage before it continues without them.")
	o.Needs = needs
	return o
}

// shutdownCommand describes "cluster shutdown".
var shutdownCommand = cmdline.Command{
	Words: "cluster shutdown", Family: cli.FamilyOwn, New: true, Action: cli.Writer(clusterShutdown),
	Brief: "stop all HA {guests}, for a power cut",
	Help: "Stop all HA {guests} in reverse start order, and disarm HA. The nodes stay up, and can then be powered off in any" +
		" order. The master continues if the command is interrupted. Exit status 1 means that a {guest} may still run, or" +
		" that the timeout has expired.",
	Options: []cmdline.Option{
		secondsOption("timeout", leastShutdownLimit, defaultShutdownLimit, "When the nodes have to be safe to switch off. {Guests} that are too slow are stopped by force."),
		{Name: "start-at-boot", Kind: cmdline.Boolean, Help: "Start the cluster automatically once most nodes have booted again."},
		nodeWaitOption("start-at-boot"),
		{Name: "dry-run", Kind: cmdline.Boolean, Help: "Change nothing, but make all checks and list the {guests} in the order in which they would be stopped."},
		{Name: "yes", Kind: cmdline.Boolean, Help: "Begin immediately. Otherwise a call from a terminal waits 10 seconds so that it can be canceled, unless --timeout" +
			" is below its default."},
	},
}

// startCommand describes "cluster start".
var startCommand = cmdline.Command{
	Words: "cluster start", Family: cli.FamilyOwn, New: true, Action: cli.Writer(clusterStart), Options: []cmdline.Option{nodeWaitOption("")},
	Brief: "start them again, in their order",
	Help: "Undo 'cluster shutdown': wait for quorum, nodes and storage, arm HA, and start the {guests} in their order. Once" +
		" the master has received the request, it continues even if the command is interrupted. Exit status 1 means that a" +
		" {guest} does not run.",
}

var errCalledOff = errors.New("called off: nothing was changed")

func clusterShutdown(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	limit := secondsOf(p, "timeout", defaultShutdownLimit)
	command := ha.Command{Kind: ha.CommandClusterShutdown, Deadline: ha.Epoch(e.Clock.Now().Unix()).Add(limit)}
	command.AtBoot = p.Flag("start-at-boot")
	if command.AtBoot {
		command.Wait = secondsOf(p, "node-wait", defaultNodeWait)
	}
	s, err := e.Quietly().IntactSnapshot(ctx)
	if err != nil {
		return err
	}
	if len(s.Services) == 0 && len(s.Manager.ServiceStatus) == 0 && !s.IsManaged() && !p.Flag("dry-run") {
		fmt.Fprintln(e.Stdio.Out, platform.Text("HA has no {guests} and no master: the nodes can be switched off"))
		return nil
	}
	// A UPS runs this command on every node. By the time the last node runs it, the master and the quorum
	// may be gone.
	watch := clusterWatch{Query: e.Query, command: command, seen: covers(s.Manager.Cluster(), command)}
	if !watch.seen {
		if err := cmp.Or(shutdownRefusal(s), e.RequireFeature(ctx, release.Disarm)); err != nil {
			return fmt.Errorf("cannot shut the cluster down: %w", err)
		}
	}
	if p.Flag("dry-run") {
		r, err := previewShutdown(ctx, e.Query, s, command, limit)
		if err != nil {
			return err
		}
		return e.Print(r, r.text())
	}
	if !watch.seen {
		if e.Stdio.Terminal != nil && !p.Flag("yes") && limit >= defaultShutdownLimit {
			err = offerCancel(ctx, e.Query)
		}
		if err == nil {
			err = e.Queue(ctx, command)
		}
		if err != nil {
			return err
		}
		noteShutdownUser(ctx, e, command)
	}
	left := time.Unix(int64(command.Deadline), 0).Sub(e.Clock.Now())
	err = WaitAtMost(ctx, e.Query, &left, func(now *snapshot.Snapshot, waited time.Duration) Progress {
		s = now
		return watch.shutdown(ctx, s, waited)
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(e.Stdio.Out, "The nodes can be switched off in any order;\n%s.\n", restartHint(command.AtBoot))
	return failOnUnfinished(e.Query, "may still run, and is left to the shutdown of its node", s, func(l snapshot.Service) bool {
		return l.Status.State != "" && l.Status.State != ha.Stopped
	})
}

// covers reports whether a running or completed shutdown already satisfies a command.
func covers(c *ha.Cluster, command ha.Command) bool {
	return c.GoingDown() && c.AtBoot == command.AtBoot && c.Wait == command.Wait && (!c.Stopping() || c.Deadline <= command.Deadline)
}

// shutdownRefusal returns why the cluster cannot be shut down, or nil.
func shutdownRefusal(s *snapshot.Snapshot) error {
	switch {
	case !s.Quorate:
		return errors.New(s.NoManager())
	case s.IsDisarmed() && s.Manager.Cluster() == nil:
		return platform.NewError("HA is disarmed and stops no {guest}; the nodes can be shut down as they are")
	case s.IsManaged() && !s.Manager.TracksProtection():
		return platform.Errorf("the master on %s runs the Perl stack; after '%s crm-command disarm-ha ignore' each node stops its {guests} when it shuts down",
			s.Manager.MasterNode, cli.Program)
	}
	return nil
}

// failOnUnfinished lists the services that have not reached the expected state, and fails if there are any.
func failOnUnfinished(q *cli.Query, what string, s *snapshot.Snapshot, wrong func(snapshot.Service) bool) (err error) {
	for _, l := range s.ServiceList() {
		if wrong(l) {
			fmt.Fprintf(q.Stdio.Err, "%s (%s, %s) %s\n", l.SID, l.Place(), l.State, what)
			err = cli.ExitError(cli.ExitProblem)
		}
	}
	return err
}

func clusterStart(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	watch := clusterWatch{Query: e.Query, command: ha.Command{Kind: ha.CommandClusterStart, Wait: secondsOf(p, "node-wait", defaultNodeWait)}}
	var s *snapshot.Snapshot
	// Until there is a master, this node's replica of the cluster files may be stale.
	err := WaitAtMost(ctx, e.Query, nil, func(now *snapshot.Snapshot, _ time.Duration) Progress {
		s = now
		if s.Quorate && (s.IsManaged() || len(s.Services) == 0) {
			return Progress{Done: true}
		}
		if s.Quorate {
			return Progress{Lines: s.WithWait("waiting for a master")}
		}
		return Progress{Lines: []string{"waiting for quorum"}}
	})
	switch {
	case err != nil:
		return err
	case s.Manager.Cluster() == nil && s.IsDisarmed():
		return platform.Errorf("the master has no record of a shutdown, and HA is disarmed: '%s crm-command arm-ha' starts the {guests}", cli.Program)
	case s.Manager.Cluster() == nil:
		fmt.Fprintln(e.Stdio.Out, "the cluster is not shut down")
		return nil
	}
	if err := e.Queue(ctx, watch.command); err != nil {
		return err
	}
	if err := WaitAtMost(ctx, e.Query, nil, func(now *snapshot.Snapshot, waited time.Duration) Progress {
		s = now
		return watch.start(ctx, s, waited)
	}); err != nil {
		return err
	}
	return failOnUnfinished(e.Query, "does not run: see '"+cli.Program+" explain'", s, func(l snapshot.Service) bool { return isWanted(l) && !isRunning(l) })
}

func isWanted(l snapshot.Service) bool {
	return l.Config != nil && l.Config.State == ha.RequestStarted
}

func isRunning(l snapshot.Service) bool {
	return l.Status.State == ha.Started && l.Status.Running || l.Status.State == ha.Migrate
}
