package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// planText formats a plan for display.
func planText(plan *drain.Plan, dryRun bool) string {
	var p cmdline.Page
	var departures []whatif.Departure
	for i, turn := range plan.Nodes {
		if i > 0 {
			p.WriteString("\n")
		}
		addTurn(&p, turn)
		departures = append(departures, turn.Guests...)
	}
	p.WriteString("\n")
	if len(plan.Offline) > 0 {
		p.Say("Offline, and so left out: %s.", strings.Join(plan.Offline, ", "))
	}
	switch {
	case !plan.Possible:
		p.Say("Nothing was changed.%s", waysOut(departures))
	case dryRun:
		p.Say("Nothing blocks this plan. Nothing was changed.")
	}
	return p.String()
}

func addTurn(p *cmdline.Page, turn drain.NodePlan) {
	switch {
	case len(turn.Guests) > 0:
		p.Say("Plan for %s:", turn.Node)
	case len(turn.Blockers) > 0:
		p.Say("Plan for %s: nothing to move is known.", turn.Node)
	default:
		p.Say("%s", platform.Sprintf("Plan for %s: no {guest} runs there.", turn.Node))
	}
	rows := [][]string{{"guest", "in HA", "to", "how"}}
	for _, d := range turn.Guests {
		target, how := d.Target, wayTexts[d.Way]
		if len(d.Copies) > 0 {
			how += ", with a copy of its disks"
		}
		if d.Blocked != "" {
			target, how = "", "blocked"
		}
		rows = append(rows, []string{string(d.SID), map[bool]string{true: "yes", false: "no"}[d.Managed], cmp.Or(target, "-"), how})
	}
	p.Columns(rows)
	p.List("Blocked", turn.Blockers)
	notes := slices.Clone(turn.Risks)
	if len(turn.StartAtBoot) > 0 {
		notes = append(notes, snapshot.SomeOf(turn.StartAtBoot)+": stopped now, but the setting onboot starts it at the next boot")
	}
	if !turn.Ceph.Empty() {
		notes = append(notes, "these Ceph daemons stop with the node: "+strings.Join(turn.Ceph.Names(), ", "))
	}
	p.List("Notes", notes)
}

var wayTexts = map[whatif.Way]string{whatif.Live: "live", whatif.Restart: "with a restart", whatif.Stop: "shut down until the node returns"}

// waysOut names the options that would let the blocked guests leave.
func waysOut(departures []whatif.Departure) string {
	var ids []string
	copies := false
	for _, d := range departures {
		if d.Blocked != "" && d.Way != whatif.Stop {
			ids, copies = append(ids, d.SID.Name()), copies || len(d.Copies) > 0
		}
	}
	if ids == nil {
		return ""
	}
	text := platform.Sprintf(" With '--stop %s', the blocked {guests} are shut down instead.", strings.Join(ids, ","))
	if copies {
		text += " With --with-local-disks, local disks are copied."
	}
	return text
}

// follow prints the steps after a given one until the run needs no driver any more. It fails unless the run has reached what
// the command has asked for.
func (d *drainer) follow(ctx context.Context, asked *record.Record, shown int) error {
	d.note(asked)
	if d.params.Flag("detach") {
		fmt.Fprintf(d.Stdio.Out, "%s runs on %s; 'ha-manager cluster reboot --status' shows its progress\n", asked.Name(), asked.Driver.Node)
		return nil
	}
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
	if err != nil {
		return err
	}
	d.note(run)
	return d.conclude(asked, run)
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
func (d *drainer) conclude(asked, run *record.Record) error {
	wantsDrained := asked.Kind == record.Drain && !asked.Canceling
	var p cmdline.Page
	switch report := d.answer.Run; {
	case run.HasDriver():
		p.Say("This node reboots now, and continues after its boot. 'ha-manager cluster reboot --status' on any node shows the result.")
		fmt.Fprint(d.Stdio.Out, p.String())
		return nil
	case wantsDrained && run.State == record.Drained:
		return nil
	case !wantsDrained && run.State == record.Done, asked.Canceling && run.State == record.Canceled:
		return nil
	case report.Remedy != "":
		p.WriteString(cmdline.Fill("", "  ", report.Text+".", cmdline.Columns))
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
	p.WriteString("\n")
	p.Say("Now %s.", d.answer.Run.Text)
	if remedy := d.answer.Run.Remedy; remedy != "" {
		p.Say("%s.", remedy)
	}
	if d.params.Format() == cmdline.Text {
		fmt.Fprint(d.Stdio.Out, p.String())
	}
	if run.State == record.Halted {
		return cli.ExitError(cli.ExitProblem)
	}
	return nil
}
