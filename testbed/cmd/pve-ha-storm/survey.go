package main

import (
	"errors"
	"flag"
	"fmt"
	"io"

	"pveha/testbed/storm"
)

// survey plays saved scenarios with several seeds each, and prints how many of them reach the case.
func survey(args []string, stdout, stderr io.Writer) int {
	flags := flag.NewFlagSet("survey", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	seeds := flags.Uint64("seeds", 20, "")
	if err := flags.Parse(args); err != nil {
		return misuse(stderr, "%v", err)
	}
	status := exitOK
	for _, name := range flags.Args() {
		passed, err := surveyFile(name, *seeds, stdout)
		if err != nil {
			return misuse(stderr, "%v", err)
		}
		if !passed {
			status = exitBroken
		}
	}
	return status
}

// surveyFile reports whether some seed reaches the case, and none violates an invariant.
func surveyFile(name string, seeds uint64, stdout io.Writer) (passed bool, err error) {
	saved, err := load(name)
	if err != nil {
		return false, err
	}
	var reached, broken int
	for h := range saved.WithSeeds(seeds) {
		r, err := storm.Check(h)
		if err != nil {
			return false, fmt.Errorf("%s: %w", name, err)
		}
		mismatch := storm.Verify(h, r)
		if mismatch == nil {
			reached++
			continue
		}
		if !errors.Is(mismatch, storm.ErrMissedCase) {
			broken++
		}
		fmt.Fprintf(stdout, "%s: seed %d: %v\n", name, h.Seed, mismatch)
	}
	fmt.Fprintf(stdout, "%s: %d of %d seeds reach the case, %d broken\n", name, reached, seeds, broken)
	return reached > 0 && broken == 0, nil
}
