package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"pveha/cfgparse"
	"pveha/cfgparse/risks"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// maxReason is the length of a reason in characters, at most.
const maxReason = 200

var (
	checkArg   = cmdline.Option{Name: "check", Kind: cmdline.String, Required: true, Help: "The name of the check: the second word of a finding of 'doctor'."}
	subjectArg = cmdline.Option{
		Name: "subject", Kind: cmdline.String, TypeText: "<sid>|<node>[/<name>]", List: true, Complete: cli.CompleteSubject,
		Help: "The resource or node, or several separated by commas. For a fault, also one bridge, storage, replication job or resource on a node, such as node3/vmbr0.",
	}
)

// riskCommands are the subcommands of "risk".
var riskCommands = []cmdline.Command{
	{
		Words: "risk accept", Family: cli.FamilyOwn, New: true, Action: cli.Writer(acceptRisk), Args: []string{"check", "subject"},
		Brief: "make a warning count as a note",
		Help: "Accept a warning of 'doctor' for resources or nodes, so that it counts as a note on all nodes. Without a subject" +
			" it is accepted only for what 'doctor' currently reports.",
		Options: []cmdline.Option{
			checkArg, subjectArg,
			{Name: "reason", Kind: cmdline.String, Required: true, MaxChars: maxReason, Help: "Why it is accepted, for the next administrator."},
		},
	},
	{
		Words: "risk list", Family: cli.FamilyOwn, New: true, Tabular: true, Action: cli.Reader(listRisks),
		Brief: "the accepted warnings, with their reasons",
		Help:  "List the accepted warnings with their reasons.",
	},
	{
		Words: "risk remove", Family: cli.FamilyOwn, New: true, Action: cli.Writer(removeRisk), Args: []string{"check", "subject"},
		Brief:   "withdraw the acceptance of a warning",
		Help:    "Withdraw the acceptance of a warning. Without a subject, this applies to all resources and nodes for which the check was accepted.",
		Options: []cmdline.Option{checkArg, subjectArg},
	},
}

func acceptRisk(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	if why := doctor.Acceptable(p.Get("check")); why != "" {
		return errors.New(why)
	}
	if risks.Clean(p.Get("reason")) == "" {
		return errors.New("the reason is empty")
	}
	chosen, err := chooseRisks(ctx, e.Query, p)
	if err != nil {
		return err
	}
	err = editRisks(ctx, e, func(file *risks.File) ([]byte, error) { return file.With(chosen, p.Get("reason")), nil })
	if err != nil {
		return err
	}
	e.RecordChange(history.Config{File: store.RisksFile, Section: describeRisks(chosen), Added: true})
	return nil
}

// describeRisks names one or more risks of the same check for the history.
func describeRisks(all []risks.Risk) string {
	subjects := doctor.Subjects(all)
	if len(subjects) == 0 {
		return all[0].Check
	}
	return all[0].Check + " for " + snapshot.SomeOf(subjects)
}

// chooseRisks returns the risks that a call accepts. A subject need not have the warning now: it may
// show only on another node.
func chooseRisks(ctx context.Context, q *cli.Query, p cmdline.Params) (chosen []risks.Risk, err error) {
	check, facts := p.Get("check"), q.ExamineAll(ctx)
	if len(facts.Unread) > 0 {
		return nil, facts.Unread[0].Err
	}
	if p.Has("subject") {
		subjects, err := subjectsOf(ctx, q, p)
		if err != nil {
			return nil, err
		}
		if len(subjects) == 0 {
			return nil, errors.New("the subject is empty")
		}
		for _, subject := range subjects {
			chosen = append(chosen, narrowed(facts, risks.Risk{Check: check, Subject: subject})...)
		}
		chosen = doctor.SortedRisks(chosen)
	} else {
		chosen = warnedOf(facts, check)
		if chosen == nil {
			return nil, fmt.Errorf("'doctor' has no warning '%s' on this node: name the resource or node", check)
		}
	}
	for _, r := range chosen {
		if why := facts.Unfit(r); why != "" {
			return nil, errors.New(why)
		}
		if _, _, namesBoot := risks.SplitSubject(r.Subject); check == risks.UnplannedBoot && !namesBoot {
			return nil, fmt.Errorf("no unplanned boot of '%s' is known, and later ones cannot be acknowledged", r.Subject)
		}
	}
	if notice := facts.IgnoreNewRisks(); notice != "" && slices.ContainsFunc(chosen, risks.Risk.IsNew) {
		fmt.Fprintln(q.Stdio.Err, notice)
		q.Answer.AddWarning(notice)
	}
	if !p.Has("subject") {
		return chosen, nil
	}
	if idle := facts.Unreported(chosen); len(idle) > 0 {
		notice := noEffect(facts, idle)
		fmt.Fprintln(q.Stdio.Err, notice)
		q.Answer.AddWarning(notice)
	}
	return chosen, nil
}

// narrowed replaces a resource or a node with its current faults, its current doubts or its last boot, if the check cannot be accepted for a whole one.
func narrowed(facts *doctor.Facts, r risks.Risk) (all []risks.Risk) {
	if boot, hasBooted := facts.LastBoot(r.Subject); hasBooted && r.Check == boot.Check {
		return []risks.Risk{boot}
	}
	if r.Check == risks.StartUnknown {
		all = facts.Doubts(r.Subject)
	}
	for _, f := range facts.Faults {
		concerned := r.Subject == string(f.SID) || r.Subject == f.Node
		if doctor.NeedsPlace(r.Check) && r.Check == string(f.Kind) && concerned {
			all = append(all, f.Risks()[0])
		}
	}
	if all == nil {
		return []risks.Risk{r}
	}
	return all
}

// noEffect returns the notice for risks of one check that silence nothing now, such as one that names a
// guest for a check of nodes.
func noEffect(facts *doctor.Facts, idle []risks.Risk) string {
	check, subjects := idle[0].Check, cmp.Or(snapshot.SomeOf(doctor.Subjects(idle)), risks.NoSubject)
	text := fmt.Sprintf("'doctor' has no warning '%s' about '%s' on this node now", check, subjects)
	if warnedOf(facts, check) != nil {
		text += ": to accept the one that it has, leave out '" + subjects + "'"
	}
	return text
}

// warnedOf returns the risks of which a check warns now, sorted.
func warnedOf(facts *doctor.Facts, check string) (all []risks.Risk) {
	for _, f := range slices.Concat(facts.Report(nil).Findings, facts.Run(doctor.Status)) {
		if f.Check == check && f.Subjects != nil && f.Accepted == "" {
			all = append(all, f.Risks()...)
		}
	}
	return doctor.SortedRisks(all)
}

// subjectsOf returns the subjects of a call, sorted, and with the type before the ID of a guest.
func subjectsOf(ctx context.Context, q *cli.Query, p cmdline.Params) ([]string, error) {
	subjects := cfgparse.SplitList(p.Get("subject"))
	for i, subject := range subjects {
		if !cli.PatternNumber.MatchString(subject) {
			continue
		}
		id, err := q.ServiceID(ctx, subject)
		if err != nil {
			return nil, err
		}
		subjects[i] = string(id.SID)
	}
	slices.Sort(subjects)
	return slices.Compact(subjects), nil
}

func removeRisk(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	subjects, err := subjectsOf(ctx, e.Query, p)
	if err != nil {
		return err
	}
	chosen := func(r risks.Risk) bool {
		return r.Check == p.Get("check") && (len(subjects) == 0 || slices.Contains(subjects, r.Owner()) || slices.Contains(subjects, r.Subject))
	}
	var removed []risks.Risk
	err = editRisks(ctx, e, func(file *risks.File) ([]byte, error) {
		for _, entry := range file.Entries {
			if chosen(entry.Risk) {
				removed = append(removed, entry.Risk)
			}
		}
		if removed == nil {
			return nil, errors.New("no such risk is accepted: see 'ha-manager risk list'")
		}
		return file.Without(chosen), nil
	})
	if err != nil {
		return err
	}
	e.RecordChange(history.Config{File: store.RisksFile, Section: describeRisks(removed), Removed: true})
	return nil
}

// editRisks changes the file under the lock of the HA domain.
func editRisks(ctx context.Context, e *cli.Edit, change func(*risks.File) ([]byte, error)) error {
	if err := e.Begin(ctx); err != nil {
		return err
	}
	return e.Locked(ctx, "", func(ctx context.Context) error {
		raw, err := e.Read(ctx, store.RisksFile)
		if err != nil {
			return err
		}
		text, err := change(risks.Parse(raw))
		if err != nil {
			return err
		}
		if len(text) > store.MaxFileSize {
			return platform.Errorf("%s would have %d bytes, and {pmxcfs} allows %d: give a shorter reason", snapshot.Path(store.RisksFile), len(text), store.MaxFileSize)
		}
		return e.Editor.Write(ctx, store.RisksFile, text)
	})
}

func listRisks(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	raw, err := q.Read(ctx, store.RisksFile)
	if err != nil {
		return err
	}
	var rows []cmdline.Row
	for _, e := range risks.Parse(raw).Entries {
		if e.Reason != "" {
			rows = append(rows, cmdline.Row{"check": e.Check, "subject": e.Subject, "reason": e.Reason})
		}
	}
	return q.Stdio.PrintRows([]string{"check", "subject", "reason"}, rows, p)
}
