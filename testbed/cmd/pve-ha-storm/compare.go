package main

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"pveha/testbed/storm"
	"pveha/testbed/storm/availability"
	"pveha/testbed/storm/scenario"
)

// compareEvents prints the table of the named ordinary events, or of all, and where pve-ha-go daemons do worse.
func compareEvents(names []string, stdout, stderr io.Writer) int {
	var events []availability.Event
	for _, name := range names {
		i := slices.IndexFunc(availability.Events, func(e availability.Event) bool { return e.Name == name })
		if i < 0 {
			return misuse(stderr, "unknown event %q", name)
		}
		events = append(events, availability.Events[i])
	}
	if len(names) == 0 {
		events = availability.Events
	}
	var comparisons []*availability.Comparison
	for _, e := range events {
		c, err := availability.Compare(e)
		if err != nil {
			fmt.Fprintln(stderr, "pve-ha-storm:", err)
			return exitBroken
		}
		comparisons = append(comparisons, c)
	}
	fmt.Fprint(stdout, availability.Table(comparisons))
	status := exitOK
	for _, c := range comparisons {
		for _, failure := range c.Failures() {
			fmt.Fprintf(stdout, "FAIL %s: %s\n", c.Name, failure)
			status = exitBroken
		}
	}
	return status
}

// randomOptions are the options of compare-random.
type randomOptions struct {
	scenarios, seed  uint64
	qdevice, verbose bool
	stack, keep      string
}

// compareRandom plays the same random scenarios on each stack, and prints the totals.
func compareRandom(args []string, stdout, stderr io.Writer) int {
	var o randomOptions
	flags := flag.NewFlagSet("compare-random", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Uint64Var(&o.scenarios, "scenarios", 200, "")
	flags.Uint64Var(&o.scenarios, "histories", 200, "") // the former name
	flags.Uint64Var(&o.seed, "seed", 1, "")
	flags.BoolVar(&o.qdevice, "qdevice", false, "")
	flags.BoolVar(&o.verbose, "verbose", false, "")
	flags.StringVar(&o.stack, "stack", "", "")
	flags.StringVar(&o.keep, "keep", "", "")
	stacks := []scenario.Stack{scenario.Perl, scenario.Native}
	switch err := flags.Parse(args); {
	case err != nil:
		return misuse(stderr, "%v", err)
	case flags.NArg() > 0:
		return misuse(stderr, "unexpected argument %q", flags.Arg(0))
	case o.scenarios == 0:
		return misuse(stderr, "--scenarios must be at least 1")
	case slices.Contains(stacks, scenario.Stack(o.stack)):
		stacks = []scenario.Stack{scenario.Stack(o.stack)}
	case o.stack != "":
		return misuse(stderr, "unknown stack %q", o.stack)
	}
	status := exitOK
	for _, stack := range stacks {
		totals, err := o.play(stack, stdout)
		if err != nil {
			fmt.Fprintln(stderr, "pve-ha-storm:", err)
			return exitBroken
		}
		fmt.Fprintf(stdout, "%s: %v", stack, totals)
		if stack == scenario.Native && len(totals.DoubleRuns) > 0 {
			status = exitBroken
		}
	}
	return status
}

func (o *randomOptions) play(stack scenario.Stack, stdout io.Writer) (*availability.Totals, error) {
	totals := &availability.Totals{}
	for seed := o.seed; seed < o.seed+o.scenarios; seed++ {
		h := availability.Random(seed, o.qdevice, stack)
		if o.keep != "" {
			if err := save(h, filepath.Join(o.keep, fmt.Sprintf("%s-%d.storm", stack, seed))); err != nil {
				return nil, err
			}
		}
		m, err := storm.Measure(h)
		if err != nil {
			return nil, fmt.Errorf("%s seed %d: %w", stack, seed, err)
		}
		totals.Add(seed, m)
		if !o.verbose {
			continue
		}
		fmt.Fprintf(stdout, "%s seed %d: down %.0f s, %d resets, %d double runs\n", stack, seed, m.TotalDown().Seconds(), len(m.Resets), m.DoubleRuns)
		for _, call := range m.Calls {
			fmt.Fprintf(stdout, "%s seed %d: call at %.0f about %s (%s), needed: %t, down %.0f s\n",
				stack, seed, call.At.Seconds(), call.Node, call.Cause, call.Needed, call.Down.Seconds())
		}
	}
	return totals, nil
}

func save(h *scenario.Scenario, name string) error {
	var text bytes.Buffer
	if err := h.Encode(&text); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, text.Bytes(), 0o644)
}
