package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"pveha/testbed/storm/availability"
	"pveha/testbed/storm/scenario"
)

// goldenOptions are the options of "combinations".
type goldenOptions struct {
	combinationOptions
	file   string
	update bool
}

// checkCombinations plays sequences of two ordinary events, and compares their results with the golden file.
func checkCombinations(args []string, stdout, stderr io.Writer) int {
	var o goldenOptions
	flags := o.flags()
	flags.StringVar(&o.file, "golden", availability.GoldenFile, "")
	flags.BoolVar(&o.update, "update", false, "")
	selected, err := o.parse(flags, args, availability.Combinations())
	if err != nil {
		return misuse(stderr, "%v", err)
	}
	passed, err := o.check(selected, stdout)
	return exitStatus(passed, err, stderr)
}

// check fails for a violated invariant, and for a regression unless the file is to be updated.
func (o *goldenOptions) check(selected []availability.Combination, stdout io.Writer) (passed bool, err error) {
	golden, err := o.read()
	if err != nil {
		return false, err
	}
	verdicts, err := playAll(selected, o.jobs, stdout, golden.Judge)
	if err != nil {
		return false, err
	}
	if o.update {
		golden.Update(verdicts)
		if err := os.WriteFile(o.file, golden.Encode(), 0o644); err != nil {
			return false, err
		}
	}
	slices.SortFunc(verdicts, func(a, b availability.Verdict) int {
		return cmp.Or(cmp.Compare(a.Change, b.Change), cmp.Compare(a.Name, b.Name))
	})
	changes, violating := availability.Changes{}, 0
	for _, v := range verdicts {
		changes[v.Change]++
		if len(v.Violations) > 0 {
			violating++
		}
		if err := o.report(v, stdout); err != nil {
			return false, err
		}
	}
	fmt.Fprintf(stdout, "%d combinations: %v; %d violate an invariant; %.0f s of processor time\n", len(verdicts), changes, violating, processorTime().Seconds())
	if changes.IsRegression() && !o.update {
		fmt.Fprintf(stdout, "FAIL: the results are worse than those in %s, or it lacks some\n", o.file)
		return false, nil
	}
	return violating == 0, nil
}

// read returns the golden file. An update may create it.
func (o *goldenOptions) read() (availability.Golden, error) {
	text, err := os.ReadFile(o.file)
	isCreated := o.update && errors.Is(err, fs.ErrNotExist)
	if err != nil && !isCreated {
		return nil, err
	}
	return availability.ParseGolden(text)
}

// report prints a verdict that the reader needs to see, and saves its scenario.
func (o *goldenOptions) report(v availability.Verdict, stdout io.Writer) error {
	isAdded := o.update && v.Change == availability.Missing
	isListed := o.verbose || v.Change != availability.Unchanged && !isAdded
	if isListed {
		fmt.Fprintln(stdout, v)
	}
	switch {
	case len(v.Violations) > 0:
		return o.reportViolations(v.Name, v.Run, stdout)
	case isListed:
		return o.keepRun(v.Name, scenario.Native, v.Run)
	}
	return nil
}
