package storm

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pveha/internal/history"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/invariants"
)

// Sweep runs the random scenarios of one profile, one seed after the other.
type Sweep struct {
	faults.Profile
	Seed uint64        // the first
	Time time.Duration // total time that passes in all clusters
	Jobs int           // scenarios that run in parallel; 0 means 1

	KeepGoing bool // see [Scenario]
}

// Outcome is the result for a seed.
type Outcome struct {
	Seed uint64
	*Result
}

// Run runs scenarios until the total time is reached, and calls each with every
// outcome. It ends at the first error, or when each returns false.
func (s Sweep) Run(each func(Outcome) (more bool)) error {
	var (
		next   atomic.Uint64
		mu     sync.Mutex // guards the following variables, and calls of each
		lived  time.Duration
		failed error
		over   bool
		jobs   sync.WaitGroup
	)
	next.Store(s.Seed)
	for range max(s.Jobs, 1) {
		jobs.Go(func() {
			for {
				seed := next.Add(1) - 1
				h := s.Random(seed)
				h.KeepGoing = s.KeepGoing
				r, err := Check(h)
				mu.Lock()
				if !over {
					if err == nil {
						lived += r.Time
						over = !each(Outcome{seed, r})
					} else {
						failed, over = err, true
					}
				}
				end := over || lived >= s.Time // scenarios that have begun still count
				mu.Unlock()
				if end {
					return
				}
			}
		})
	}
	jobs.Wait()
	return failed
}

// Tally has the totals of a sweep.
type Tally struct {
	Scenarios   int
	Time        time.Duration
	Recovery    []time.Duration // see [Result]
	Broken      []Outcome
	PerlFaults  map[string]int // scenarios, by the invariant that a Perl daemon has broken
	Losses      invariants.Losses
	Stops       invariants.Stops
	Timeline    invariants.TimelineCounts
	Policies    invariants.PolicyCounts
	Evacuations int
	Reboots     invariants.RebootCounts
}

// Add adds an outcome.
func (t *Tally) Add(o Outcome) {
	t.Scenarios++
	t.Policies.Add(o.Policies)
	t.Evacuations += o.Evacuations
	t.Reboots.Add(o.Reboots)
	t.Time += o.Time
	t.Losses.Add(o.Losses)
	t.Stops.Add(o.Stops)
	t.Timeline.Moves += o.Timeline.Moves
	if t.Timeline.Causes == nil {
		t.Timeline.Causes = map[history.Cause]int{}
	}
	for cause, n := range o.Timeline.Causes {
		t.Timeline.Causes[cause] += n
	}
	t.Recovery = append(t.Recovery, o.Recovery...)
	if t.PerlFaults == nil {
		t.PerlFaults = map[string]int{}
	}
	for _, fault := range o.PerlFaults {
		t.PerlFaults[fault.Invariant]++
	}
	if o.Violation != nil {
		t.Broken = append(t.Broken, o)
	}
}

// RecoveredWithin returns the time within which a fraction of all recoveries was
// finished: 0.5 is the median, 1 the longest.
func (t *Tally) RecoveredWithin(part float64) time.Duration {
	if len(t.Recovery) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(t.Recovery))
	return sorted[int(part*float64(len(sorted)-1))]
}
