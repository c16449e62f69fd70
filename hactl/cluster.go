package hactl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"pveha/hactl/cmdline"
	"pveha/internal/ha"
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
	return cmdline.Option{
		Name: name, Kind: cmdline.Integer, Natural: true, TypeText: "<seconds>", Default: strconv.Itoa(absent), Help: help,
		Check: func(text string) error {
			if n, err := strconv.Atoi(text); err != nil || n < least || n > longestClusterTime {
				return fmt.Errorf("value must be from %d to %d", least, longestClusterTime)
			}
			return nil
		},
	}
}

func secondsOf(p params, name string, absent ha.Epoch) ha.Epoch {
	if n, err := strconv.Atoi(p.Get(name)); err == nil {
		return ha.Epoch(n)
	}
	return absent
}

func nodeWaitOption(needs string) cmdline.Option {
	o := secondsOption("node-wait", 0, defaultNodeWait, "How long the start waits for all nodes and their storage. Then it goes on without them.")
	o.Needs = needs
	return o
}

var clusterShutdownCommand = cmdline.Command{
	Words: "cluster shutdown", Family: familyOwn, New: true, Action: writer(clusterShutdown),
	Help: "Stop all HA guests, the last in the start order first, and disarm HA. Then the nodes can be switched off in any order." +
		" It does not switch them off. The master goes on if the command is interrupted." +
		" Exit status 1: a guest may still run, or the time was not enough.",
	Options: []cmdline.Option{
		secondsOption("timeout", leastShutdownLimit, defaultShutdownLimit, "When the nodes have to be safe to switch off. Guests that are too slow are stopped by force."),
		{Name: "start-at-boot", Kind: cmdline.Boolean, Help: "Start the cluster by itself once most nodes have booted again."},
		nodeWaitOption("start-at-boot"),
	},
}

var clusterStartCommand = cmdline.Command{
	Words: "cluster start", Family: familyOwn, New: true, Action: writer(clusterStart), Options: []cmdline.Option{nodeWaitOption("")},
	Help: "Undo 'cluster shutdown': wait for quorum, nodes and storage, arm HA, and start the guests in their order." +
		" Once it has the command, the master goes on if this is interrupted. Exit status 1: a guest does not run.",
}

// clusterShutdown is the command "cluster shutdown".
func clusterShutdown(ctx context.Context, e *Edit, p params) error {
	limit := secondsOf(p, "timeout", defaultShutdownLimit)
	command := ha.Command{Kind: ha.CommandClusterShutdown, Deadline: ha.Epoch(e.Clock.Now().Unix()) + limit}
	if command.AtBoot = p.Flag("start-at-boot"); command.AtBoot {
		command.Wait = secondsOf(p, "node-wait", defaultNodeWait)
	}
	s, err := e.quietly().state(ctx)
	if err != nil {
		return err
	}
	if len(s.services) == 0 && len(s.manager.ServiceStatus) == 0 && !s.isManaged() {
		fmt.Fprintln(e.Stdio.Out, "HA has no guests and no master: the nodes can be switched off")
		return nil
	}
	// A UPS calls this on every node. The last may find the master gone, and the quorum too.
	watch := clusterWatch{Query: e.Query, command: command, seen: covers(s.manager.Cluster(), command)}
	if !watch.seen {
		if err := cmp.Or(s.shutdownRefusal(), e.requireFeature(ctx, release.Disarm)); err != nil {
			return fmt.Errorf("cannot shut the cluster down: %w", err)
		}
		if err := e.queue(ctx, command); err != nil {
			return err
		}
	}
	left := time.Unix(int64(command.Deadline), 0).Sub(e.Clock.Now())
	err = e.waitAtMost(ctx, &left, func(now *clusterState, waited time.Duration) verdict {
		s = now
		return watch.shutdown(ctx, s, waited)
	})
	if err != nil {
		return err
	}
	then := "'" + exeName + " cluster start' brings the guests back"
	if command.AtBoot {
		then = "the guests come back after the next boot"
	}
	fmt.Fprintf(e.Stdio.Out, "The nodes can be switched off in any order;\n%s.\n", then)
	return e.complainOf("may still run, and is left to the shutdown of its node", s, func(l serviceLine) bool {
		return l.status.State != "" && l.status.State != ha.Stopped
	})
}

// covers reports whether a shutdown is under way, or over, that does all that a command asks for.
func covers(c *ha.Cluster, command ha.Command) bool {
	return c.GoingDown() && c.AtBoot == command.AtBoot && c.Wait == command.Wait && (!c.Stopping() || c.Deadline <= command.Deadline)
}

// shutdownRefusal returns why the cluster cannot be shut down, or nil.
func (s *clusterState) shutdownRefusal() error {
	switch {
	case !s.quorate:
		return errors.New(s.noManager())
	case s.isDisarmed() && s.manager.Cluster() == nil:
		return errors.New("HA is disarmed and stops no guest; the nodes can be shut down as they are")
	case s.isManaged() && s.manager.Proofs == nil:
		return fmt.Errorf("the master on %s runs the Perl stack; after '%s crm-command disarm-ha ignore' each node stops its guests when it shuts down",
			s.manager.MasterNode, exeName)
	}
	return nil
}

// complainOf names the services that are not as they should be, and fails if there are any.
func (q *Query) complainOf(what string, s *clusterState, wrong func(serviceLine) bool) (err error) {
	for _, l := range s.serviceList() {
		if wrong(l) {
			fmt.Fprintf(q.Stdio.Err, "%s (%s, %s) %s\n", l.sid, l.place(), l.state, what)
			err = &exitError{exitProblem}
		}
	}
	return err
}

// clusterStart is the command "cluster start".
func clusterStart(ctx context.Context, e *Edit, p params) error {
	watch := clusterWatch{Query: e.Query, command: ha.Command{Kind: ha.CommandClusterStart, Wait: secondsOf(p, "node-wait", defaultNodeWait)}}
	var s *clusterState
	// Until there is a master, this node may have old files.
	err := e.waitAtMost(ctx, nil, func(now *clusterState, _ time.Duration) verdict {
		if s = now; s.quorate && (s.isManaged() || len(s.services) == 0) {
			return verdict{done: true}
		}
		if s.quorate {
			return verdict{lines: s.withWait("waiting for a master")}
		}
		return verdict{lines: []string{"waiting for quorum"}}
	})
	switch {
	case err != nil:
		return err
	case s.manager.Cluster() == nil && s.isDisarmed():
		return fmt.Errorf("the master has no record of a shutdown, and HA is disarmed: '%s crm-command arm-ha' starts the guests", exeName)
	case s.manager.Cluster() == nil:
		fmt.Fprintln(e.Stdio.Out, "the cluster is not shut down")
		return nil
	}
	if err := e.queue(ctx, watch.command); err != nil {
		return err
	}
	if err := e.waitAtMost(ctx, nil, func(now *clusterState, waited time.Duration) verdict {
		s = now
		return watch.start(ctx, s, waited)
	}); err != nil {
		return err
	}
	return e.complainOf("does not run: see '"+exeName+" explain'", s, func(l serviceLine) bool { return isWanted(l) && !isRunning(l) })
}

func isWanted(l serviceLine) bool { return l.config != nil && l.config.State == ha.RequestStarted }

func isRunning(l serviceLine) bool {
	return l.status.State == ha.Started && l.status.Running || l.status.State == ha.Migrate
}

// startingIn returns the state to show for a service that is to run and does not. From a shutdown of the
// cluster until its start, the master does not start it.
func startingIn(c *ha.Cluster, state ha.ServiceState) string {
	switch {
	case c.GoingDown() && state == ha.Started:
		return "stopping"
	case state == ha.Stopped && (c.GoingDown() || c != nil && c.Phase == ha.ClusterWaiting):
		return string(ha.Stopped)
	}
	return "starting"
}

// clusterText says how far the shutdown of the cluster is, or its start; "" if there is none.
func (s *clusterState) clusterText() string {
	c := s.manager.Cluster()
	if c == nil {
		return ""
	}
	switch c.Phase {
	case ha.ClusterStopping:
		return "shuts down, until " + s.time(c.Deadline)
	case ha.ClusterOff:
		if c.AtBoot {
			return "is shut down, and starts after the next boot"
		}
		return "is shut down: '" + exeName + " cluster start' starts it"
	case ha.ClusterWaiting:
		return fmt.Sprintf("is to start, and waits for %s until %s", strings.Join(c.Awaits, ", "), s.time(c.Since+c.Wait))
	case ha.ClusterStarting:
		return "starts its guests in their order"
	}
	return fmt.Sprintf("is in the phase '%s'", c.Phase)
}
