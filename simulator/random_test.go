package simulator

import (
	"errors"
	"flag"
	"runtime/debug"
	"strings"
	"testing"

	"pveha/testbed/kit/sample"
)

var (
	firstSeed = flag.Uint64("seed", 1, "first seed of the random scenarios")
	seeds     = flag.Uint64("seeds", 1000, "number of random scenarios")
)

// Whatever happens to a cluster, no guest may run twice or be lost. Repeat one scenario
// with -run Random -seed N -seeds 1.
func TestRandomScenarios(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // there are many small clusters
	for seed := *firstSeed; seed < *firstSeed+sample.Size(*seeds); seed++ {
		files := generate(seed)
		log, err := playWatched(files, Options{})
		if err != nil {
			t.Fatalf("seed %d: %v\n%s\nlog:\n%s", seed, err, files[fileCommands], log)
		}
		again, err := playWatched(files, Options{Wire: true})
		if err != nil || again != log {
			t.Fatalf("seed %d: the log differs when the status files go through their text form (%v)\nlog:\n%s\nand then:\n%s",
				seed, err, log, again)
		}
	}
}

// playWatched runs a scenario and checks it with the safety checks.
func playWatched(f dir, opts Options) (log string, err error) {
	return playWoken(f, opts, func(*Cluster) error { return nil })
}

// playWoken does the same, with events after each loop.
func playWoken(f dir, opts Options, events func(*Cluster) error) (log string, err error) {
	s, err := f.parse()
	if err != nil {
		return "", err
	}
	var b strings.Builder
	g := &safetyChecker{cut: map[string]bool{}}
	opts.Log, opts.OnLine = &b, g.line
	g.Cluster, err = New(s, opts)
	if err != nil {
		return "", err
	}
	for quiet, rest := 0, 0; quiet < settled && rest < patience; {
		before := b.Len()
		_, err := g.Loop()
		if err == nil {
			err = events(g.Cluster)
		}
		g.check()
		if len(g.wrong) > 0 {
			return b.String(), errors.Join(g.wrong...)
		}
		if err != nil {
			return b.String(), err
		}
		quiet, rest = quiet+1, rest+1
		if b.Len() > before {
			quiet = 0
		}
		if g.nextStep < len(g.scenario.Steps) {
			quiet, rest = 0, 0
		}
	}
	g.checkFinalState()
	return b.String(), errors.Join(g.wrong...)
}

const (
	// settled is the number of rounds without log lines after which a cluster counts as
	// settled. They take longer than any delay of the daemons.
	settled = 9
	// patience is the maximum number of rounds to wait for this. Some clusters never
	// settle: a guest whose start always fails is moved forever.
	patience = 60
)
