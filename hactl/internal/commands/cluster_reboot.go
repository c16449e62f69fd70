package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse"
	"pveha/hactl/cmdline"
	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/inert"
	"pveha/internal/remedy"
)

// defaultSettleTime is the value of --settle, in seconds.
const defaultSettleTime = 300

// rebootCommand describes "cluster reboot".
var rebootCommand = cmdline.Command{
	Words: "cluster reboot", Family: cli.FamilyOwn, New: true, Action: cli.Writer(clusterReboot),
	Brief: "drain, reboot and return each node in turn",
	Help: "Reboot the nodes one after the other. Each is checked, drained, checked again and rebooted, and then gets its {guests} back." +
		" This node is the last. The work continues if the command is interrupted, and halts as soon as anything is worse than before." +
		" Exit status 1 means that the plan is blocked, or that the run has halted.",
	Options: slices.Concat(drainOptions, []cmdline.Option{
		{
			Name: "nodes", Kind: cmdline.String, TypeText: "<node>{,<node>}*", List: true, Check: cli.CheckNode, Complete: cli.CompleteNode,
			Help: "The nodes to reboot, in this order, but this node last. The default is all that are online.",
		},
		{
			Name: "upgrade", Kind: cmdline.Boolean,
			Help: "Install the updates of each node while it is drained. A node that has none, and needs no reboot, is left alone.",
		},
		{
			Name: "refresh", Kind: cmdline.Boolean, Default: "1", Needs: "dry-run",
			Help: "With 0, the plan for --upgrade uses the package lists that the nodes have, instead of fetching new ones.",
		},
		secondsOption("settle", 0, defaultSettleTime, "For how long the first node has to run {guests} after its reboot before the second goes down."),
		{Name: "yes", Kind: cmdline.Boolean, Help: "Begin immediately. Otherwise a call from a terminal waits 10 seconds so that it can be canceled."},
		{
			Name: "resume", Kind: cmdline.Boolean,
			Help: "Continue a run that has halted, or show the progress of one that is running. The options of a run, except --nodes and --upgrade, can be added.",
		},
		{Name: "step", Kind: cmdline.Boolean, Help: "Halt after each node, for your own checks. '--resume --step 0' ends that."},
		{Name: "halt", Kind: cmdline.Boolean, Help: "Halt the run before its next step, also that of 'node drain' or 'node return'."},
		{Name: "cancel", Kind: cmdline.Boolean, Help: "Let the running migrations or the reboot end, return the current node, and reboot no other."},
		{Name: "status", Kind: cmdline.Boolean, Help: "Show the current or the last run, also that of 'node drain'."},
		{Name: "driver", Kind: cmdline.String, Enum: []string{"run", "ended"}, Help: "Only for pve-ha-drain.service, which does the work."},
	}),
}

// rebootModes has the options that go with each of the options that do not begin a run.
var rebootModes = map[string][]string{
	"resume": {"stop", "restart", "with-local-disks", "accept", "step", "settle", "timeout", "detach", "yes"},
	"halt":   {"detach", "yes"},
	"cancel": {"restart", "with-local-disks", "accept", "timeout", "detach", "yes"},
	"status": {},
	"driver": {},
}

// rebootMode returns which of rebootModes a call has, or "".
func rebootMode(p cmdline.Params) (string, error) {
	isSwitchedOff := func(name string) bool { return p.Get(name) == "0" && name != "nodes" && name != "settle" }
	given := slices.DeleteFunc(slices.Sorted(maps.Keys(p.Except())), isSwitchedOff)
	for _, mode := range given {
		allowed, isMode := rebootModes[mode]
		if !isMode {
			continue
		}
		for _, other := range given {
			if other != mode && !slices.Contains(allowed, other) {
				return "", cmdline.Misuse(fmt.Sprintf("--%s does not go with --%s", mode, other))
			}
		}
		return mode, nil
	}
	return "", nil
}

func clusterReboot(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	mode, err := rebootMode(p)
	if err != nil {
		return err
	}
	return withDrainer(e, p, func(d *drainer) error {
		switch mode {
		case "driver":
			return d.drive(ctx)
		case "status":
			return d.showRun(ctx)
		}
		s, err := d.look(ctx)
		switch {
		case err != nil:
			return err
		case mode == "halt":
			return d.halt(ctx, s)
		case s.Drain == nil && mode == "":
			return d.beginReboot(ctx, s, cfgparse.SplitList(p.Get("nodes")))
		case s.Drain == nil:
			return fmt.Errorf("no reboot of the cluster is under way; %s shows the last one", commandOrButton(remedy.RebootStatus()))
		case s.Drain.Kind != record.Reboot, mode == "":
			return busyError(s)
		case mode == "cancel":
			return d.cancel(ctx, s)
		}
		return d.resumeReboot(ctx, s)
	})
}

func (d *drainer) beginReboot(ctx context.Context, s *snapshot.Snapshot, named []string) error {
	if d.params.Has("nodes") && len(named) == 0 {
		return cmdline.Misuse("no nodes were specified")
	}
	for _, node := range named {
		if err := d.CheckNode(ctx, node); err != nil {
			return err
		}
	}
	options, err := d.options(ctx, nil)
	if err != nil {
		return err
	}
	options.Upgrade = d.params.Flag("upgrade")
	options.Settle = secondsOf(d.params, "settle", defaultSettleTime)
	if d.params.Has("refresh") && !d.params.Flag("refresh") {
		d.env.Apt = storedLists{d.env.Apt}
	}
	nodes, offline := drain.Order(s, named)
	if err := d.plan(ctx, nodes, offline, options); err != nil || d.params.Flag("dry-run") {
		return err
	}
	if d.Stdio.Terminal != nil && !d.params.Flag("yes") {
		fmt.Fprintf(d.Stdio.Err, "The reboot of %s begins in %.0f s. Press ^C to call it off.\n", snapshot.SomeOf(nodes), cancelWindow.Seconds())
		if d.Clock.Sleep(ctx, cancelWindow) != nil {
			return errCalledOff
		}
	}
	return d.handOver(ctx, nil, func(ctx context.Context) (*record.Record, error) {
		return d.env.Begin(ctx, s, record.Reboot, nodes, options, d.User())
	})
}

func (d *drainer) resumeReboot(ctx context.Context, s *snapshot.Snapshot) error {
	old := s.Drain
	options, err := d.options(ctx, old)
	if err != nil {
		return err
	}
	options.Settle = secondsOf(d.params, "settle", options.Settle)
	if !isDriven(s) {
		return d.handOver(ctx, old, func(ctx context.Context) (*record.Record, error) {
			return d.env.Resume(ctx, s, old, options, d.User())
		})
	}
	return d.join(ctx, old, options)
}

// join follows a run whose driver is working, unless the call would change its options.
func (d *drainer) join(ctx context.Context, run *record.Record, options record.Options) error {
	if err := requireSameOptions(run, options); err != nil {
		return err
	}
	return d.follow(ctx, run, 0)
}

// halt asks the driver to halt, and waits for that. A driver whose node is away finds the request when it is back.
func (d *drainer) halt(ctx context.Context, s *snapshot.Snapshot) error {
	run := s.DrainState()
	if run == nil {
		fmt.Fprintln(d.Stdio.Out, "no drain or reboot is running")
		return nil
	}
	d.note(run)
	if run.HasDriver() {
		if err := d.env.AskToHalt(ctx, run); err != nil {
			return err
		}
		d.env.Log(run.Turn.Node, fmt.Sprintf("%s asks for a halt of %s", d.User(), run.Name()))
		fmt.Fprintf(d.Stdio.Out, "%s halts before its next step\n", run.Name())
		switch run.Turn.Phase {
		case record.Rebooting:
			fmt.Fprintf(d.Stdio.Out, "the reboot of %s has already been ordered\n", run.Turn.Node)
		case record.Upgrading:
			fmt.Fprintf(d.Stdio.Out, "the upgrade of %s has begun, and is not interrupted\n", run.Turn.Node)
		case record.Checking, record.Draining, record.Verifying, record.Returning:
			fmt.Fprintln(d.Stdio.Out, runningTasksNote)
		}
		if d.params.Flag("detach") || !isDriven(s) {
			return nil
		}
		if _, err := d.watch(ctx, run, run.LastStep()); err != nil {
			return err
		}
	}
	var p cmdline.Page
	addState(&p, d.answer.Run)
	fmt.Fprint(d.Stdio.Out, p.String())
	return nil
}

// drive is the process of pve-ha-drain.service. Its output goes to the journal.
func (d *drainer) drive(ctx context.Context) error {
	toHistory := d.env.Log
	d.env.Log = func(node, text string) {
		fmt.Fprintln(d.Stdio.Out, inert.Line(text))
		toHistory(node, text)
	}
	if d.params.Get("driver") == "ended" {
		return drain.DriverEnded(ctx, d.env)
	}
	return drain.Drive(ctx, d.env)
}
