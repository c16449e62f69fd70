package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/store"
)

// fenceWarnings returns the findings of "doctor" about the configuration of fencing.
func fenceWarnings(ctx context.Context, q *cli.Query) []doctor.Finding {
	facts := doctor.Gather(ctx, doctor.Sources{Node: q.Host.Node(), Now: q.Clock.Now, Cluster: q.Cluster, Agents: q.Agents})
	files := []string{snapshot.Path(store.FenceFile), snapshot.Path(store.FenceOptionsFile)}
	return slices.DeleteFunc(facts.Run(doctor.Doctor), func(f doctor.Finding) bool {
		return !slices.Contains(files, f.File) && f.Check != "isolation-limit" && f.Check != doctor.FenceUnproven
	})
}

// reportFenceChange prints the given warnings, and the findings that the change has caused. known are the findings from
// before. Those that keep a device from being used are repeated.
func reportFenceChange(ctx context.Context, q *cli.Query, p cmdline.Params, warnings []string, known []doctor.Finding) {
	for _, found := range fenceWarnings(ctx, q) {
		isKnown := slices.ContainsFunc(known, func(old doctor.Finding) bool { return old.Text == found.Text })
		switch {
		case found.Check == "fence-file" || found.Check == "fence-unusable":
			warnings = append(warnings, strings.TrimPrefix(found.String(), snapshot.Path("ha/")))
		case isKnown:
		case found.Check == doctor.FenceUnproven:
			warnings = append(warnings, found.Text+". "+found.Advice)
		default:
			warnings = append(warnings, found.Text)
		}
	}
	for _, text := range warnings {
		printFenceWarning(q, text)
	}
	if p.Flag("dry-run") {
		fmt.Fprintln(q.Stdio.Out, "The change is valid. Nothing was changed.")
	}
}

// warnOfUnproven says which connections need a drill.
func warnOfUnproven(ctx context.Context, q *cli.Query) {
	for _, found := range fenceWarnings(ctx, q) {
		if found.Check == doctor.FenceUnproven {
			printFenceWarning(q, found.Text+". "+found.Advice)
		}
	}
}

func printFenceWarning(q *cli.Query, text string) {
	fmt.Fprint(q.Stdio.Err, cmdline.Fill("warning: ", "  ", text, cmdline.Columns))
	q.Answer.AddWarning(text)
}
