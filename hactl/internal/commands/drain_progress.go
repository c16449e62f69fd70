package commands

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/drain/record"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

// runningTasksNote is for a request that has to wait for the driver.
const runningTasksNote = "migrations that have begun end first; to abort one, stop its task in the web interface"

// follow prints the steps after a given one until the run needs no driver any more. It fails unless the run has reached what
// the command has asked for.
func (d *drainer) follow(ctx context.Context, asked *record.Record, shown int) error {
	d.note(asked)
	if d.params.Flag("detach") {
		fmt.Fprintf(d.Stdio.Out, "%s runs on %s; 'ha-manager cluster reboot --status' shows its progress\n", asked.Name(), asked.Driver.Node)
		return nil
	}
	run, err := d.watch(ctx, asked, shown)
	if err != nil {
		return err
	}
	return d.conclude(ctx, asked, run)
}

// watch prints the steps after a given one, and returns the run once it needs no driver, or this node reboots.
func (d *drainer) watch(ctx context.Context, asked *record.Record, shown int) (*record.Record, error) {
	var run *record.Record
	err := WaitAtMost(ctx, d.Query, nil, func(s *snapshot.Snapshot, _ time.Duration) (p Progress) {
		var err error
		if run, err = d.current(ctx, s, asked); err != nil {
			return Progress{Lines: []string{err.Error()}, Err: terminal(err)}
		}
		for _, step := range run.Steps {
			if step.Number > shown {
				p.Lines, shown = append(p.Lines, step.Text), step.Number
			}
		}
		if run.HasDriver() {
			p.Lines, p.Blockers = append(p.Lines, run.Waiting...), run.Waiting
		}
		p.Done = !run.HasDriver() || run.RebootsDriver() && run.Driver.Node == d.Host.Node() && !asked.RebootsDriver()
		return p
	})
	if err != nil && ctx.Err() != nil {
		fmt.Fprint(d.Stdio.Err, interruptedText(asked))
	}
	if err != nil {
		return nil, err
	}
	d.note(run)
	return run, nil
}

// interruptedText says what goes on after the command has been interrupted.
func interruptedText(run *record.Record) string {
	var p cmdline.Page
	if run.Canceling {
		p.Say("Only this command has ended: the return of %s continues. %s shows it.", run.Turn.Node, commandOrButton(remedy.RebootStatus()))
		return p.String()
	}
	consequence := ""
	if run.Kind == record.Reboot {
		consequence = ", and further nodes will be rebooted"
	}
	p.Say("Only this command has ended: %s continues%s. %s halts it, and %s ends it.",
		run.Name(), consequence, commandOrButton(remedy.HaltReboot()), commandOrButton(run.Cancel()))
	return p.String()
}

// leftoversText lists what a forgotten run has left to the administrator.
func leftoversText(run *record.Record) string {
	var p cmdline.Page
	if down := run.Halt.Down; down != nil {
		p.Say("Not running when it halted: %s", ha.Some(down, len(down)))
	}
	if ignored := run.Turn.IgnoredGuests(); ignored != nil {
		p.Say("Left in the state 'ignored', and so not protected by HA: %s", ha.Some(ignored, len(ignored)))
	}
	p.WriteString(manualStepsText(run.Turn.Node, run.ManualSteps()))
	return p.String()
}

// manualStepsText divides the commands that remain into those that start services, and those that need the node.
func manualStepsText(node string, steps []string) string {
	var starts, later string
	for _, command := range steps {
		if strings.HasPrefix(command, "ha-manager set ") {
			starts += "    " + command + "\n"
		} else {
			later += "    " + command + "\n"
		}
	}
	var p cmdline.Page
	if starts != "" {
		p.Say("Start these services now. While %s is offline, HA recovers them on other nodes if it can, and 'ha-manager status'"+
			" says whether that needs a confirmation:", node)
		p.WriteString(starts)
	}
	if later != "" {
		p.Say("If %s comes back, these commands return it. Some cause downtime, so run them only when it is online. While it"+
			" is still in maintenance and no other run has begun, 'ha-manager node return %[1]s' does the same:", node)
		p.WriteString(later)
	}
	return p.String()
}

// addState adds the state of a run, and how to go on.
func addState(p *cmdline.Page, report *snapshot.DrainReport) {
	p.Say("Now %s.", report.Text)
	if report.Remedy != "" {
		p.Say("%s.", report.Remedy)
	}
}

var errRunVanished = errors.New("the record of the run has been removed")

// terminal returns an error after which waiting is pointless, and otherwise nil.
func terminal(err error) error {
	if errors.Is(err, errRunVanished) {
		return err
	}
	return nil
}

// current returns the record of a run, also after its end. A run whose driver is lost counts as halted.
func (d *drainer) current(ctx context.Context, s *snapshot.Snapshot, asked *record.Record) (*record.Record, error) {
	if err := s.Fault(store.DrainFile); err != nil {
		return nil, err
	}
	if s.Drain != nil && s.Drain.ID == asked.ID {
		return s.DrainState(), nil
	}
	last, err := d.env.LastRecord(ctx)
	if err == nil && (last == nil || last.ID != asked.ID) {
		err = errRunVanished
	}
	return last, err
}

// conclude says how a run has ended, and returns the exit status for that.
func (d *drainer) conclude(ctx context.Context, asked, run *record.Record) error {
	wantsDrained := asked.Kind == record.Drain && !asked.Canceling
	var p cmdline.Page
	switch report := d.answer.Run; {
	case run.HasDriver():
		p.Say("This node reboots now, and continues after its boot. The run has not ended yet:"+
			" %s on any node shows the result.", commandOrButton(remedy.RebootStatus()))
		fmt.Fprint(d.Stdio.Out, p.String())
		return nil
	case wantsDrained && run.State == record.Drained:
		return nil
	case !wantsDrained && run.State == record.Done, asked.Canceling && run.State == record.Canceled:
		return nil
	case report.Paused && isTask(d.Query): // the task ends with a warning instead of an error
		addState(&p, report)
		fmt.Fprint(d.Stdio.Out, p.String())
		return nil
	case report.Remedy != "":
		withNames := guestNamer(ctx, d.Query)
		p.WriteString(cmdline.Fill("", "  ", withNames(report.Text)+".", cmdline.Columns))
		p.Item("- ", report.Remedy+".")
	default:
		p.Say("Another command has ended %s.", run.Name())
	}
	fmt.Fprint(d.Stdio.Err, p.String())
	return cli.ExitError(cli.ExitProblem)
}

// showRun implements "cluster reboot --status".
func (d *drainer) showRun(ctx context.Context) error {
	s, err := d.env.Snapshot(ctx)
	if err == nil {
		err = s.Fault(store.DrainFile)
	}
	if err != nil {
		return err
	}
	run := s.DrainState()
	if run == nil {
		if run, err = d.env.LastRecord(ctx); err != nil {
			return err
		}
	}
	if run == nil {
		fmt.Fprintln(d.Stdio.Out, "no node has been drained yet")
		return nil
	}
	d.note(run)
	var p cmdline.Page
	for _, step := range run.Steps {
		p.Item(time.Unix(int64(step.Time), 0).In(s.Now.Location()).Format("Jan _2 15:04:05 "), step.Text)
	}
	addPackages(&p, run.Updated)
	p.WriteString("\n")
	addState(&p, d.answer.Run)
	if run.State == record.Forgotten {
		p.WriteString(leftoversText(run))
	}
	if d.params.Format() == cmdline.Text {
		fmt.Fprint(d.Stdio.Out, p.String())
	}
	if run.State == record.Halted {
		return cli.ExitError(cli.ExitProblem)
	}
	return nil
}
