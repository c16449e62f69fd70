package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/internal/inert"
	"pveha/internal/platform"
)

// doctorCommand describes "doctor".
var doctorCommand = cmdline.Command{
	Words: "doctor", Family: cli.FamilyOwn, New: true, Action: cli.Reader(runDoctor),
	Brief: "what is wrong, and what to do about it",
	Help: "Say whether the HA resources are protected, and what to do next. Then print a line for each finding about the cluster" +
		" and this node, the most severe first, with advice. Nothing is changed. Exit status: 0 healthy, 1 warning, 2 critical, 3 unknown.",
	Options: []cmdline.Option{
		{Name: "all", Kind: cmdline.Boolean, Help: "Also print the notes, every finding of a check that has many, and the installed versions."},
		{
			Name: "local", Kind: cmdline.Boolean,
			Help: "Only examine this machine, as its LRM does for the other nodes. Accepted warnings are listed too, and the exit status is 0.",
		},
		{
			Name: "skip", Kind: cmdline.String, TypeText: "<check>{,<check>}*", List: true, Check: validateCheckName,
			Help: "Skip these checks in this call.{ 'risk accept' accepts a warning permanently.| 'risk accept' accepts a warning permanently.|}",
		},
	},
}

func validateCheckName(name string) error {
	if !slices.ContainsFunc(doctor.Checks, func(c doctor.Check) bool { return c.Name == name }) {
		return errors.New("there is no such check: its name is the second word of a finding")
	}
	return nil
}

// doctorExits are the exit statuses of "doctor", which are those of a Nagios plugin.
var doctorExits = map[doctor.Severity]int{doctor.Warning: 1, doctor.Critical: 2, doctor.Unknown: 3}

func runDoctor(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	if p.Flag("local") {
		return examineMachine(ctx, q)
	}
	facts := q.ExamineAll(ctx)
	if err := ctx.Err(); err != nil {
		return err
	}
	r := facts.Report(cfgparse.SplitList(p.Get("skip")))
	if !p.Flag("json") {
		printProtection(q, &r.Protection)
		printFindings(q, r, p.Flag("all"))
	} else if err := q.Answer.Print(r); err != nil {
		return err
	}
	if r.Result != doctor.Healthy {
		return cli.ExitError(doctorExits[r.Result])
	}
	return nil
}

// examineMachine is "doctor --local".
func examineMachine(ctx context.Context, q *cli.Query) error {
	src := q.Sources()
	if q.Machine != nil {
		src.Machine = q.Machine(ctx)
	}
	report := doctor.ExamineMachine(ctx, src)
	if err := ctx.Err(); err != nil {
		return err
	}
	var text strings.Builder
	for _, f := range report.Findings {
		fmt.Fprintf(&text, "%s %s: %s\n", f.Severity, f.Check, inert.Line(doctor.Finding{File: f.File, Line: f.Line, Text: f.Text}.String()))
	}
	return q.Print(report, cmp.Or(text.String(), "No findings on this machine.\n"))
}

func printFindings(q *cli.Query, r *doctor.Report, all bool) {
	for _, line := range r.Lines(all) {
		if columns := q.Columns(); columns > 0 {
			severity, rest, _ := strings.Cut(line, " ")
			fmt.Fprint(q.Stdio.Out, cmdline.Fill(fmt.Sprintf("%-9s", severity), strings.Repeat(" ", 9), rest, columns))
		} else {
			fmt.Fprintln(q.Stdio.Out, line)
		}
	}
	if all {
		fmt.Fprintln(q.Stdio.Err, r.Stacks)
	}
	out := q.Stdio.Err // so that each line of the output is a finding
	if r.Result == doctor.Healthy {
		out = q.Stdio.Out
	}
	if r.Result == doctor.Warning {
		fmt.Fprintln(out, silenceHint())
	}
	if columns := q.Columns(); columns > 0 {
		fmt.Fprint(out, cmdline.Fill("", strings.Repeat(" ", 9), r.Summary(all), columns))
	} else {
		fmt.Fprintln(out, r.Summary(all))
	}
}

func runLint(ctx context.Context, q *cli.Query, _ cmdline.Params) error {
	facts := doctor.Gather(ctx, q.Sources())
	if len(facts.Unread) > 0 {
		return facts.Unread[0].Err
	}
	findings := facts.Run(doctor.Lint)
	var text strings.Builder
	for _, f := range findings {
		fmt.Fprintln(&text, lintLine(f))
	}
	problems := doctor.Problems(findings)
	if err := q.Print(LintReport{findings}, text.String()); err != nil || len(problems) == 0 {
		return err
	}
	if len(problems) == 1 {
		fmt.Fprintln(q.Stdio.Err, "1 problem")
	} else {
		fmt.Fprintf(q.Stdio.Err, "%d problems\n", len(problems))
	}
	return cli.ExitError(cli.ExitProblem)
}

// lintLine returns the line of a finding, and marks one that is no problem.
func lintLine(f doctor.Finding) string {
	switch {
	case f.Accepted != "":
		return f.String() + " (accepted)"
	case f.Severity == doctor.Note:
		return f.String() + " (note)"
	}
	return f.String()
}

// LintReport is the output of "lint --json".
type LintReport struct {
	Findings []doctor.Finding `json:"findings"`
}

// lintCommand describes "lint".
var lintCommand = cmdline.Command{
	Words: "lint", Family: cli.FamilyOwn, New: true, Action: cli.Reader(runLint),
	Brief: "mistakes in the HA files, with their lines",
	Help: "Check all files of the HA stack and list every problem with its file and line. Exit status 1 means that there are" +
		" problems. Notes and accepted warnings are listed too, but they do not affect the exit status of the command.",
}

// silenceHint says how to stop a warning from being reported. The observer cannot accept a risk, as it writes nothing.
func silenceHint() string {
	if platform.InObserver() {
		return "To leave a check out: pve-ha-observer doctor --skip CHECK"
	}
	return platform.Text("To live with a warning: ha-manager risk accept CHECK [{GUEST|SID}|NODE] --reason TEXT")
}
