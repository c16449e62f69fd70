package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/fencedrill"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/inert"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

var fenceDrillCommand = cmdline.Command{
	Words: "fence drill", Family: cli.FamilyOwn, New: true, Action: cli.Writer(fenceDrill), Args: []string{"node"},
	Brief: "prove the wiring of a node's fence devices",
	Help: "Prove that the fence devices of a drained node are wired to it. Run this on another node. The node powers itself off, its BMC must" +
		" then report 'off' and all others 'on', and its BMC powers it on again. No other node is at risk. A device that turns out to be" +
		" wrong is suspended. If a drill was interrupted, repeat it to power the node on.",
	Options: []cmdline.Option{
		cli.NodeArg(cli.NodeHelp, cli.CompleteNode),
		{Name: "device", Kind: cmdline.String, Complete: cli.CompleteDevice, Help: "Prove only this device."},
		{
			Name: "switch-off", Kind: cmdline.Boolean,
			Help: "Use the device, which is the only way to prove an outlet or sbd. If it is wired to another machine, that one is switched off.",
		},
		{Name: "yes", Kind: cmdline.Boolean, Help: "Do not ask for confirmation."},
		{Name: "dry-run", Kind: cmdline.Boolean, Help: "Change nothing, but show the steps, or why the drill would be refused."},
	},
}

// fenceDrill implements "fence drill".
func fenceDrill(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	request := fencedrill.Request{Node: p.Get("node"), Device: wholeDevice(p.Get("device")), Method: fencedrill.Shutdown}
	if p.Flag("switch-off") {
		request.Method = fencedrill.SwitchOff
	}
	if err := e.CheckNode(ctx, request.Node); err != nil {
		return err
	}
	env, err := drillEnv(ctx, e)
	if err != nil {
		return err
	}
	plan, err := env.Plan(ctx, request)
	if err != nil {
		return err
	}
	text := drillPlanText(plan, e.Stdio.TableOptions(p).Width)
	if p.Flag("dry-run") {
		return printDrillPlan(e, plan, text)
	}
	if err := plan.Err(); err != nil {
		return err
	}
	fmt.Fprintln(e.Stdio.Out, text)
	if !p.Flag("yes") {
		if err := e.Stdio.Confirm(ctx, fmt.Sprintf("Begin the drill of node '%s' now?", request.Node)); err != nil {
			return err
		}
	}
	return reportDrill(e, plan, request.Method, env.Run(ctx, request))
}

// printDrillPlan ends a dry run. Like the plan of a drain, a blocked one is a problem that the exit status reports.
func printDrillPlan(e *cli.Edit, plan *fencedrill.Plan, text string) error {
	if err := e.Print(plan, text); err != nil {
		return err
	}
	if len(plan.Blockers) > 0 {
		return cli.ExitError(cli.ExitProblem)
	}
	return nil
}

// wholeDevice returns the name of a device without the number of a part.
func wholeDevice(name string) string {
	device, _, _ := strings.Cut(name, ":")
	return device
}

func drillEnv(ctx context.Context, e *cli.Edit) (*fencedrill.Env, error) {
	if e.Drill == nil || e.Drain == nil || e.NewPredictor == nil {
		return nil, errors.New("a fence drill needs a drained node, and nodes cannot be drained here")
	}
	config, err := readFenceConfig(ctx, e.Query)
	if err != nil {
		return nil, err
	}
	reviewDevices(ctx, e.Query, &config)
	return &fencedrill.Env{
		Machine: *e.Drill, Local: e.Host.Node(), Clock: e.Clock, Config: config, Members: e.Members,
		Objections: func(ctx context.Context, node string) ([]string, error) { return drillObjections(ctx, e, node) },
		Say:        func(text string) { fmt.Fprintln(e.Stdio.Out, inert.Line(text)) },
		Record: func(node string, step ha.FenceRecord) {
			if e.Record != nil {
				e.Record(history.Event{Kind: history.KindDevice, Node: node, Device: &step}, e.User())
			}
		},
	}, nil
}

// drillObjections returns why a node must not be powered off now. The drain may be hours old, so all is checked again.
func drillObjections(ctx context.Context, e *cli.Edit, node string) ([]string, error) {
	s, err := e.Quietly().Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	run := s.Drain
	if run == nil || run.State != record.Drained || run.Turn.Node != node {
		return []string{remedy.New("%s is not drained: {run} %s first", remedy.Text(node), remedy.Drain(node)).String()}, nil
	}
	if !s.Online[node] { // the drill will only power it on
		return nil, nil
	}
	predictor, err := e.NewPredictor(ctx, s)
	if err != nil {
		return nil, err
	}
	gate := drain.Gate{Snapshot: s, Cluster: e.Cluster, Predictor: predictor, Ceph: e.Ceph, CephPatience: drain.PreviewPatience}
	verdict, err := gate.Ask(ctx, whatif.Absence{Node: node, Stopped: run.Options.Stop})
	if err != nil {
		return nil, err
	}
	verdict.Objections = slices.DeleteFunc(verdict.Objections, func(p whatif.Problem) bool { return run.Options.Accepts(p.Name) })
	return append(verdict.Reasons(), workOn(node, e.Drain.Nodes.Inspect(ctx, node)[node])...), nil
}

// workOn returns what a power-off would interrupt on a node.
func workOn(node string, host drain.Host) (work []string) {
	if host.Err != nil {
		return []string{fmt.Sprintf("it is not known what runs on %s: %v", node, host.Err)}
	}
	running := slices.Clone(host.Processes)
	for sid, guest := range host.Guests {
		if guest.Running {
			running = append(running, sid)
		}
	}
	slices.Sort(running)
	if len(running) > 0 {
		work = append(work, fmt.Sprintf("still running on %s: %s", node, snapshot.SomeOf(slices.Compact(running))))
	}
	for _, task := range host.Tasks {
		if task.Running {
			work = append(work, fmt.Sprintf("%s is running on %s", task.What, node))
		}
	}
	if host.Upgrading || len(host.Unconfigured) > 0 {
		work = append(work, "the installation of packages on "+node+" is not complete")
	}
	return work
}

func drillPlanText(plan *fencedrill.Plan, width int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Fence drill of %s\n", plan.Node)
	cmdline.Section(&b, "Steps", plan.Steps, width)
	cmdline.Section(&b, "Warnings", plan.Warnings, width)
	cmdline.Section(&b, "Not possible now", plan.Blockers, width)
	return b.String()
}

// reportDrill records the result of a drill in the history, and says what to do next.
func reportDrill(e *cli.Edit, plan *fencedrill.Plan, method fencedrill.Method, result error) error {
	outcome := "passed"
	if result != nil {
		outcome = "failed"
	}
	for _, device := range plan.Devices {
		e.RecordChange(history.Config{File: store.FenceFile, Section: device, Set: map[string]string{"drill of " + plan.Node: outcome}})
		if result == nil {
			fmt.Fprintf(e.Stdio.Out, "Device '%s' is proven for %s.\n", device, plan.Node)
		}
	}
	if wiring, isWrong := errors.AsType[*fencedrill.WiringError](result); isWrong {
		for _, device := range wiring.Devices {
			fmt.Fprintf(e.Stdio.Out, "Device '%s' is suspended. %s.\n", device, afterWrongWiring(device, method))
		}
	}
	if result == nil {
		fmt.Fprintf(e.Stdio.Out, "The node is still drained. %s.\n", remedy.New("{Run} %s", remedy.Return(plan.Node)))
	}
	return result
}

// afterWrongWiring returns the steps that end a suspension. The proof should come first, but a drill that uses the
// device is refused while it is suspended.
func afterWrongWiring(device string, method fencedrill.Method) remedy.Remedy {
	if method == fencedrill.SwitchOff {
		return remedy.New("Correct it, {run} %s, and repeat the drill", remedy.ClearFenceDevice(device))
	}
	return remedy.New("Correct it, and repeat the drill. When that passes, {run} %s", remedy.ClearFenceDevice(device))
}
