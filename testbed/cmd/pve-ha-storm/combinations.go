package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"

	"pveha/testbed/storm/availability"
	"pveha/testbed/storm/scenario"
)

// combinationOptions are the options of both commands that play combinations.
type combinationOptions struct {
	match   regexp.Regexp
	sample  uint
	seed    uint64
	shard   shard
	jobs    int
	keep    string
	verbose bool
}

func (o *combinationOptions) flags() *flag.FlagSet {
	o.shard = shard{1, 1}
	flags := flag.NewFlagSet("combinations", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.TextVar(&o.match, "match", regexp.MustCompile(""), "")
	flags.UintVar(&o.sample, "sample", 0, "")
	flags.Uint64Var(&o.seed, "seed", 1, "")
	flags.Func("shard", "", o.shard.set)
	flags.IntVar(&o.jobs, "jobs", 1, "")
	flags.StringVar(&o.keep, "keep", "", "")
	flags.BoolVar(&o.verbose, "verbose", false, "")
	return flags
}

// parse reads the arguments, and returns the combinations that they select, in an order that the seed determines.
func (o *combinationOptions) parse(flags *flag.FlagSet, args []string, all []availability.Combination) ([]availability.Combination, error) {
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	if flags.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	matching := slices.DeleteFunc(slices.Clone(all), func(c availability.Combination) bool { return !o.match.MatchString(c.String()) })
	if len(matching) == 0 {
		return nil, fmt.Errorf("no combination matches %q", o.match.String())
	}
	selected := partOf(matching, o.shard)
	if len(selected) == 0 {
		return nil, fmt.Errorf("shard %d/%d is empty: the number of matching combinations is %d", o.shard.number, o.shard.count, len(matching))
	}
	rand.New(rand.NewPCG(o.seed, 0)).Shuffle(len(selected), func(i, j int) { selected[i], selected[j] = selected[j], selected[i] })
	if o.sample > 0 && o.sample < uint(len(selected)) {
		return selected[:o.sample], nil
	}
	return selected, nil
}

// playAll plays the combinations in several jobs, and prints the progress. It ends at the first error.
func playAll[T any](selected []availability.Combination, jobs int, stdout io.Writer, play func(availability.Combination) (T, error)) ([]T, error) {
	var (
		results = make([]T, len(selected))
		errs    = make([]error, max(jobs, 1))
		failed  atomic.Bool
		mu      sync.Mutex // guards played and stdout
		played  int
		running sync.WaitGroup
	)
	for job := range errs {
		running.Go(func() {
			for i := job; i < len(selected) && !failed.Load(); i += len(errs) {
				if results[i], errs[job] = play(selected[i]); errs[job] != nil {
					failed.Store(true)
				}
				mu.Lock()
				played++
				if played%(len(selected)/progressLines+1) == 0 {
					fmt.Fprintf(stdout, "%d of %d played\n", played, len(selected))
				}
				mu.Unlock()
			}
		})
	}
	running.Wait()
	return results, errors.Join(errs...)
}

// keepRun saves the scenario of a run for "replay", if --keep was given.
func (o *combinationOptions) keepRun(name string, stack scenario.Stack, run availability.Run) error {
	if o.keep == "" {
		return nil
	}
	return save(run.Scenario, filepath.Join(o.keep, fmt.Sprintf("%s-%s.storm", name, stack)))
}

// reportViolations prints the invariants that a run of pve-ha-go has violated, and saves it.
func (o *combinationOptions) reportViolations(name string, run availability.Run, stdout io.Writer) error {
	for _, v := range run.Violations {
		fmt.Fprintf(stdout, "FAIL %s: %v\n", name, &v)
	}
	return o.keepRun(name, scenario.Native, run)
}

// exitStatus prints an error, and returns the exit status of a command that has played combinations.
func exitStatus(passed bool, err error, stderr io.Writer) int {
	if err != nil {
		fmt.Fprintln(stderr, "pve-ha-storm:", err)
	}
	if err != nil || !passed {
		return exitBroken
	}
	return exitOK
}
