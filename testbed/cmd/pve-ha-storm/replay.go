package main

import (
	"flag"
	"fmt"
	"io"
	"os"

	"pveha/testbed/storm"
	"pveha/testbed/storm/scenario"
)

// replay runs saved scenarios, and prints the log and the result of each.
func replay(args []string, stdout, stderr io.Writer) int {
	flags := flag.NewFlagSet("replay", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	keepGoing := flags.Bool("keep-going", false, "")
	seed := flags.Uint64("seed", 0, "")
	if err := flags.Parse(args); err != nil {
		return misuse(stderr, "%v", err)
	}
	if flags.NArg() == 0 {
		return misuse(stderr, "replay needs a file")
	}
	status := exitOK
	for _, name := range flags.Args() {
		h, err := load(name)
		if err != nil {
			return misuse(stderr, "%v", err)
		}
		h.KeepGoing = *keepGoing
		r, err := play(h, *seed)
		if err != nil {
			return misuse(stderr, "%s: %v", name, err)
		}
		fmt.Fprint(stdout, r.Log())
		lines, passed := verdict(h, r.Result)
		if r.Seed != h.Seed {
			fmt.Fprintf(stdout, "%s: played with seed %d\n", name, r.Seed)
		}
		for _, line := range lines {
			fmt.Fprintf(stdout, "%s: %s\n", name, line)
		}
		if !passed {
			status = exitBroken
		}
	}
	return status
}

// play runs a scenario with a seed. With 0, it searches for a seed that reaches the case.
func play(h *scenario.Scenario, seed uint64) (storm.Outcome, error) {
	if seed == 0 {
		return storm.Search(h)
	}
	reseeded := *h
	reseeded.Seed = seed
	r, err := storm.Check(&reseeded)
	return storm.Outcome{Seed: seed, Result: r}, err
}

func load(name string) (*scenario.Scenario, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	h, err := storm.Decode(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return h, nil
}

// verdict describes the result of a scenario. A known issue does not pass.
func verdict(h *scenario.Scenario, r *storm.Result) (lines []string, passed bool) {
	for _, v := range r.Violations() {
		lines = append(lines, v.Error())
	}
	mismatch := storm.Verify(h, r)
	switch {
	case h.KnownIssue == nil && r.Violation != nil:
		return lines, false
	case mismatch != nil:
		return append(lines, mismatch.Error()), false
	case h.KnownIssue != nil && h.KnownIssue.IsLimit:
		return append(lines, "this is a limit of mixed clusters, see "+h.KnownIssue.Link()), false
	case h.KnownIssue != nil:
		return append(lines, "this is a known issue, see "+h.KnownIssue.Link()), false
	case len(r.PerlFaults) > 0:
		return []string{fmt.Sprintf("only Perl daemons broke something, first %v", &r.PerlFaults[0])}, true
	}
	return []string{"nothing was broken"}, true
}
