package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
)

var drainCommands = []cmdline.Command{
	{
		Words: "node drain", Family: cli.FamilyOwn, New: true, Action: cli.Writer(drainNode), Args: []string{"node"},
		Brief: "move all {guests} off a node, in HA or not",
		Help: "Move all running {guests} off a node, in HA or not, and check that the cluster can do without it. Exit status 0 means that no" +
			" {guest} runs there, and that the node may be switched off. The work continues if the command is interrupted. Repeat the" +
			" command to continue a drain that has halted.",
		Options: slices.Concat([]cmdline.Option{cli.NodeArg(cli.NodeHelp, cli.CompleteNode)}, drainOptions),
	},
	{
		Words: "node return", Family: cli.FamilyOwn, New: true, Action: cli.Writer(returnNode), Args: []string{"node"},
		Brief: "bring its {guests} back",
		Help: "Undo 'node drain': check that the node works as before, end its maintenance, and bring its {guests} back. Exit status 0" +
			" means that all which ran before the drain run again.",
		Options: []cmdline.Option{
			cli.NodeArg(cli.NodeHelp, cli.CompleteNode), restartOption, localDisksOption, acceptOption, drainTimeoutOption, detachOption,
			{
				Name: "forget", Kind: cmdline.Boolean,
				Help: "End a drain or a reboot of the cluster without the return, for a node that will not come back. It lists what is left to do.",
			},
		},
	},
	rebootCommand,
}

// drainer is the environment of the commands that drain nodes.
type drainer struct {
	*cli.Edit
	env    *drain.Env
	params cmdline.Params
	answer DrainAnswer
}

// DrainAnswer is the output of "node drain", "node return" and "cluster reboot" for programs.
type DrainAnswer struct {
	OK   bool                  `json:"ok"` // the exit status is 0
	Plan *drain.Plan           `json:"plan,omitempty"`
	Run  *snapshot.DrainReport `json:"run,omitempty"`
	// Steps is the latest progress of the run.
	Steps []record.Step `json:"steps"`
	// ManualSteps are the commands that remain after --forget.
	ManualSteps []string `json:"manual_steps,omitempty"`
}

var errNoDrain = errors.New("nodes can be drained only on Proxmox VE; use 'ha-manager crm-command node-maintenance enable --wait'")

// withDrainer runs a command, and prints its answer for programs.
func withDrainer(e *cli.Edit, p cmdline.Params, run func(d *drainer) error) error {
	if e.Drain == nil {
		return errNoDrain
	}
	d := &drainer{Edit: e, env: drainEnv(e), params: p}
	if p.Flag("dry-run") {
		d.env.CephPatience = drain.PreviewPatience
	}
	err := run(d)
	if _, hasAnswer := errors.AsType[cli.ExitError](err); p.Format() != cmdline.Text && (err == nil || hasAnswer) {
		d.answer.OK = err == nil
		return errors.Join(err, e.Answer.Print(d.answer))
	}
	return err
}

func drainEnv(e *cli.Edit) *drain.Env {
	quiet := *e
	quiet.Query = e.Quietly()
	return &drain.Env{
		Machine: *e.Drain, Node: e.Host.Node(), Clock: e.Clock, Cluster: e.Cluster, Ceph: e.Ceph, Queue: quiet.Queue,
		Predict: func(ctx context.Context, s *snapshot.Snapshot) (drain.Predictor, error) { return e.PredictorOf(ctx, s) },
		Request: func(ctx context.Context, sid ha.SID, state ha.RequestState) error {
			return requestState(ctx, &quiet, sid, state)
		},
		Log: func(node, text string) {
			if e.Record != nil {
				remark := &history.Remark{Subject: history.SubjectDrain, Text: text}
				e.Record(history.Event{Kind: history.KindRemark, Node: node, Remark: remark}, e.User())
			}
		},
	}
}

func requestState(ctx context.Context, e *cli.Edit, sid ha.SID, state ha.RequestState) error {
	return cli.Change(ctx, e, "update resources config failed", store.ResourcesFile, e.Resources, func(_ context.Context, resources *hacfg.Resources) error {
		if state == "" {
			return resources.Change(sid, hacfg.Change{Delete: []string{"state"}})
		}
		return resources.Change(sid, hacfg.Change{Set: map[string]string{"state": string(state)}})
	})
}

// look returns the state of the cluster, with the run that is under way.
func (d *drainer) look(ctx context.Context) (*snapshot.Snapshot, error) {
	if err := d.RequireQuorum(ctx); err != nil {
		return nil, err
	}
	s, err := d.env.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	switch err := s.Fault(store.DrainFile); {
	case errors.Is(err, record.ErrNewer):
		return nil, err
	case err != nil:
		return nil, unreadableRunError{err}
	}
	return s, nil
}

// unreadableRunError means that the record of the run is damaged.
type unreadableRunError struct{ cause error }

func (e unreadableRunError) Error() string {
	return e.cause.Error() + "; correct it, or end the run with 'ha-manager node return NODE --forget'"
}

// isDriven reports whether a driver is working on the run. While the driver's own node reboots, another node may take over.
func isDriven(s *snapshot.Snapshot) bool {
	return s.Drain != nil && s.Drain.HasDriver() && s.DriverLost() == "" && s.Online[s.Drain.Driver.Node]
}

// plan shows the plan for some nodes. It fails if something blocks it.
func (d *drainer) plan(ctx context.Context, nodes, offline []string, options record.Options) error {
	plan, err := d.env.Plan(ctx, nodes, options)
	if err != nil {
		return err
	}
	plan.Offline, d.answer.Plan = offline, plan
	if d.params.Format() == cmdline.Text {
		fmt.Fprint(d.Stdio.Out, planText(plan, options, d.params.Flag("dry-run")))
	}
	if !plan.Possible {
		fmt.Fprintln(d.Stdio.Err, "the plan is blocked")
		return cli.ExitError(cli.ExitProblem)
	}
	return nil
}

// handOver starts a driver, and follows its progress. The lock of the configuration keeps two commands on this node from
// doing that at the same time.
func (d *drainer) handOver(ctx context.Context, old *record.Record, start func(ctx context.Context) (*record.Record, error)) error {
	if err := d.Begin(ctx); err != nil {
		return err
	}
	var run *record.Record
	err := d.Locked(ctx, "", func(ctx context.Context) (err error) {
		run, err = start(ctx)
		return err
	})
	if err != nil {
		return err
	}
	if err := d.env.Launch(ctx, run); err != nil {
		return err
	}
	shown := 0
	if old != nil {
		shown = old.LastStep()
	}
	return d.follow(ctx, run, shown)
}

// busyError refuses a second run.
func busyError(s *snapshot.Snapshot) error {
	report := s.DrainReport()
	if report.Remedy == "" {
		return fmt.Errorf("%s; only one node is drained at a time", report.Text)
	}
	return fmt.Errorf("%s. %s", report.Text, report.Remedy)
}

func drainNode(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	node := p.Get("node")
	return withDrainer(e, p, func(d *drainer) error {
		if err := e.CheckNode(ctx, node); err != nil {
			return err
		}
		s, err := d.look(ctx)
		if err != nil {
			return err
		}
		old := s.Drain
		isOtherRun := old != nil && (old.Kind != record.Drain || old.Turn.Node != node)
		if isOtherRun || isDriven(s) && (old.Canceling || p.Flag("dry-run")) {
			return busyError(s)
		}
		options, err := d.options(ctx, old)
		if err != nil {
			return err
		}
		if isDriven(s) {
			return d.join(ctx, old, options)
		}
		if err := d.plan(ctx, []string{node}, nil, options); err != nil || p.Flag("dry-run") {
			return err
		}
		return d.handOver(ctx, old, func(ctx context.Context) (*record.Record, error) {
			if old != nil {
				return d.env.Resume(ctx, s, old, options, e.User())
			}
			return d.env.Begin(ctx, s, record.Drain, []string{node}, options, e.User())
		})
	})
}

func returnNode(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	node := p.Get("node")
	return withDrainer(e, p, func(d *drainer) error {
		if err := d.awaitQuorum(ctx); err != nil {
			return err
		}
		s, err := d.look(ctx)
		unreadable, isUnreadable := errors.AsType[unreadableRunError](err)
		switch {
		case isUnreadable && p.Flag("forget"):
			return d.forgetUnreadable(ctx, node, unreadable)
		case err != nil:
			return err
		case s.ObsoleteDrain != nil && s.ObsoleteDrain.Turn.Node == node:
			return d.forget(ctx, s.ObsoleteDrain)
		case s.Drain == nil:
			return d.returnUndrained(ctx, s, node)
		case s.Drain.Turn.Node != node:
			return fmt.Errorf("%s is not drained: %w", node, busyError(s))
		case p.Flag("forget"), s.IsDeleted(node):
			return d.forget(ctx, s.Drain)
		case s.Drain.Kind != record.Drain:
			return fmt.Errorf("%s; %s returns %s", s.DrainReport().Text, commandOrButton(s.Drain.Cancel()), node)
		}
		return d.cancel(ctx, s)
	})
}

// awaitQuorum is for a return that is run on the node itself, right after its boot.
func (d *drainer) awaitQuorum(ctx context.Context) error {
	deadline := d.Clock.Now().Add(time.Duration(secondsOf(d.params, "timeout", defaultDrainTimeout)) * time.Second)
	err := d.RequireQuorum(ctx)
	if !errors.Is(err, cli.ErrNoQuorum) || d.params.Flag("detach") {
		return err
	}
	fmt.Fprintln(d.Stdio.Out, "waiting for quorum")
	for errors.Is(err, cli.ErrNoQuorum) && d.Clock.Now().Before(deadline) && d.Clock.Sleep(ctx, pollInterval) == nil {
		err = d.RequireQuorum(ctx)
	}
	return err
}

// returnUndrained ends a maintenance that no drain has begun, or does what a forgotten run has left undone.
func (d *drainer) returnUndrained(ctx context.Context, s *snapshot.Snapshot, node string) error {
	if err := d.CheckNode(ctx, node); err != nil {
		return err
	}
	forgotten := d.env.ForgottenRun(ctx, s, node)
	hasWork := s.Manager.NodeRequest[node].Maintenance || forgotten != nil
	if !hasWork || d.params.Flag("forget") {
		fmt.Fprintf(d.Stdio.Out, "%s is not drained\n", node)
		return nil
	}
	options, err := d.options(ctx, forgotten)
	if err != nil {
		return err
	}
	return d.handOver(ctx, nil, func(ctx context.Context) (*record.Record, error) {
		return d.env.BeginReturn(ctx, s, node, forgotten, options, d.User())
	})
}

// cancel ends the run with the return of its current node.
func (d *drainer) cancel(ctx context.Context, s *snapshot.Snapshot) error {
	old := s.Drain
	options, err := d.options(ctx, old)
	if err != nil {
		return err
	}
	if isDriven(s) {
		if err := requireSameOptions(old, options); err != nil {
			return err
		}
		if err := d.env.AskToCancel(ctx, old); err != nil {
			return err
		}
		d.env.Log(old.Turn.Node, fmt.Sprintf("%s asks for the return of %s, which ends %s", d.User(), old.Turn.Node, old.Name()))
		asked := *old
		asked.Canceling = true
		fmt.Fprintln(d.Stdio.Out, runningTasksNote)
		return d.follow(ctx, &asked, old.LastStep())
	}
	return d.handOver(ctx, old, func(ctx context.Context) (*record.Record, error) {
		return d.env.Cancel(ctx, s, old, options, d.User())
	})
}

func (d *drainer) forget(ctx context.Context, old *record.Record) error {
	run, err := d.env.Forget(ctx, old, d.User())
	if err != nil {
		return err
	}
	d.note(run)
	fmt.Fprintln(d.Stdio.Out, d.answer.Run.Text)
	fmt.Fprint(d.Stdio.Out, leftoversText(run))
	return nil
}

func (d *drainer) forgetUnreadable(ctx context.Context, node string, unreadable unreadableRunError) error {
	if err := d.CheckNode(ctx, node); err != nil {
		return err
	}
	if err := d.env.ForgetUnreadable(ctx); err != nil {
		return err
	}
	d.env.Log(node, fmt.Sprintf("%s ends a run whose record is damaged: %v", d.User(), unreadable.cause))
	var p cmdline.Page
	p.Say("The damaged record is now %s. Nothing else was changed: 'ha-manager node return %s' ends the maintenance, and"+
		" 'ha-manager history' shows what the run had moved, shut down or flagged in Ceph.", snapshot.Path(store.LastDrainFile), node)
	fmt.Fprint(d.Stdio.Out, p.String())
	return nil
}

// note puts the state of a run into the answer.
func (d *drainer) note(run *record.Record) {
	d.answer.Run, d.answer.Steps = snapshot.NewDrainReport(run), run.Steps
	if run.State == record.Forgotten {
		d.answer.ManualSteps = run.ManualSteps()
	}
}
