package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"sync"

	"pveha/testbed/storm/availability"
	"pveha/testbed/storm/scenario"
)

// combinationOptions are the options of "compare --combinations".
type combinationOptions struct {
	match   regexp.Regexp
	sample  uint
	seed    uint64
	jobs    int
	keep    string
	verbose bool
}

// compareCombinations plays sequences of two ordinary events on both stacks. It prints those in which pve-ha-go
// does worse, and the counts by cluster and grade.
func compareCombinations(args []string, stdout, stderr io.Writer) int {
	var o combinationOptions
	flags := flag.NewFlagSet("compare", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.TextVar(&o.match, "match", regexp.MustCompile(""), "")
	flags.UintVar(&o.sample, "sample", 0, "")
	flags.Uint64Var(&o.seed, "seed", 1, "")
	flags.IntVar(&o.jobs, "jobs", 1, "")
	flags.StringVar(&o.keep, "keep", "", "")
	flags.BoolVar(&o.verbose, "verbose", false, "")
	if err := flags.Parse(args); err != nil {
		return misuse(stderr, "%v", err)
	}
	if flags.NArg() > 0 {
		return misuse(stderr, "unexpected argument %q", flags.Arg(0))
	}
	selected := o.selection()
	if len(selected) == 0 {
		return misuse(stderr, "no combination matches %q", o.match.String())
	}
	tally := &combinationTally{out: stdout, total: len(selected), verbose: o.verbose, counts: map[string]map[availability.Verdict]int{}}
	if err := o.play(selected, tally); err != nil {
		fmt.Fprintln(stderr, "pve-ha-storm:", err)
		return exitBroken
	}
	tally.printSummary()
	if tally.worse > 0 {
		return exitBroken
	}
	return exitOK
}

// selection returns the combinations to play, in an order that the seed determines.
func (o *combinationOptions) selection() []availability.Combination {
	all := slices.DeleteFunc(availability.Combinations(), func(c availability.Combination) bool {
		return !o.match.MatchString(c.String())
	})
	rand.New(rand.NewPCG(o.seed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	if o.sample > 0 && o.sample < uint(len(all)) {
		return all[:o.sample]
	}
	return all
}

func (o *combinationOptions) play(selected []availability.Combination, tally *combinationTally) error {
	errs := make([]error, max(o.jobs, 1))
	var jobs sync.WaitGroup
	for job := range errs {
		jobs.Go(func() {
			for i := job; i < len(selected) && errs[job] == nil; i += len(errs) {
				errs[job] = o.playOne(selected[i], tally)
			}
		})
	}
	jobs.Wait()
	return errors.Join(errs...)
}

func (o *combinationOptions) playOne(c availability.Combination, tally *combinationTally) error {
	verdict, err := c.Judge(o.seed)
	if err != nil {
		return err
	}
	tally.add(c, verdict)
	listed := verdict.Grade.Fails() || o.verbose && verdict.Grade != availability.NoWorse
	if o.keep == "" || !listed {
		return nil
	}
	for _, stack := range []scenario.Stack{scenario.Native, scenario.Perl} {
		h, err := c.Played(stack, o.seed)
		if err != nil {
			return err
		}
		if err := save(h, filepath.Join(o.keep, fmt.Sprintf("%s-%s.storm", c, stack))); err != nil {
			return err
		}
	}
	return nil
}

// combinationTally counts and prints the verdicts. Its method add is safe for concurrent use.
type combinationTally struct {
	mu                   sync.Mutex
	out                  io.Writer
	total, played, worse int
	verbose              bool
	counts               map[string]map[availability.Verdict]int // by cluster, and without the details
}

func (t *combinationTally) add(c availability.Combination, v availability.Verdict) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts[c.Cluster()] == nil {
		t.counts[c.Cluster()] = map[availability.Verdict]int{}
	}
	t.counts[c.Cluster()][availability.Verdict{Grade: v.Grade, Name: v.Name}]++
	t.played++
	switch {
	case v.Grade.Fails():
		t.worse++
		fmt.Fprintf(t.out, "FAIL %s: %s: %s\n", c, v.Outcome(), v.Detail)
	case t.verbose && v.Grade != availability.NoWorse:
		fmt.Fprintf(t.out, "explained %s: %s: %s\n", c, v.Outcome(), v.Detail)
	}
	if t.played%(t.total/progressLines+1) == 0 {
		fmt.Fprintf(t.out, "%d of %d played, %d worse\n", t.played, t.total, t.worse)
	}
}

func (t *combinationTally) printSummary() {
	byGrade := func(a, b availability.Verdict) int {
		return cmp.Or(cmp.Compare(a.Grade, b.Grade), cmp.Compare(a.Name, b.Name))
	}
	for _, cluster := range slices.Sorted(maps.Keys(t.counts)) {
		for _, v := range slices.SortedFunc(maps.Keys(t.counts[cluster]), byGrade) {
			fmt.Fprintf(t.out, "%s, %s: %d\n", cluster, v.Outcome(), t.counts[cluster][v])
		}
	}
	fmt.Fprintf(t.out, "%d of %d combinations are worse than with Perl without an explanation; %.0f s of processor time\n", t.worse, t.total, processorTime().Seconds())
}
