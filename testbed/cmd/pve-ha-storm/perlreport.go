package main

import (
	"errors"
	"fmt"
	"io"

	"pveha/testbed/storm/availability"
	"pveha/testbed/storm/scenario"
)

// worstCases is how many cases of each kind the report lists without --verbose.
const worstCases = 10

// compareCombinations plays sequences of two ordinary events on both stacks, and prints the totals and the worst cases.
// It fails only if pve-ha-go violates an invariant.
func compareCombinations(args []string, stdout, stderr io.Writer) int {
	var o combinationOptions
	selected, err := o.parse(o.flags(), args, availability.Combinations())
	if err != nil {
		return misuse(stderr, "%v", err)
	}
	passed, err := o.compareWithPerl(selected, stdout)
	return exitStatus(passed, err, stderr)
}

func (o *combinationOptions) compareWithPerl(selected []availability.Combination, stdout io.Writer) (passed bool, err error) {
	played, err := playAll(selected, o.jobs, stdout, availability.Combination.PlayBoth)
	if err != nil {
		return false, err
	}
	report := availability.PerlReport(played)
	fmt.Fprint(stdout, report.Totals())
	limit := worstCases
	if o.verbose {
		limit = len(report)
	}
	var errs []error
	for _, worst := range report.Worst(limit) {
		for _, b := range worst.Cases {
			fmt.Fprintf(stdout, "%s: %s: %s, with Perl %s\n", worst.Title, b, b.Native.Result, b.Perl.Result)
			errs = append(errs, o.keepRun(b.String(), scenario.Native, b.Native), o.keepRun(b.String(), scenario.Perl, b.Perl))
		}
	}
	passed = true
	for _, b := range report {
		if len(b.Native.Violations) > 0 {
			passed = false
			errs = append(errs, o.reportViolations(b.String(), b.Native, stdout))
		}
	}
	return passed, errors.Join(errs...)
}
