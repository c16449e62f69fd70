package storm

import (
	"fmt"
	"slices"
	"time"

	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

// A single run is not conclusive, because the seed determines which daemon acts first. If two
// stacks fail equally often, their counts differ by clearMargin in at most about 1 of 500
// comparisons.
const (
	comparedSeeds = 8
	clearMargin   = 6
	// comparedAftermath is how long a replay continues after the time of the fault. The Perl stack is slower.
	comparedAftermath = 5 * time.Minute
	// reductionBudget limits the simulated time that is spent on finding the events that a fault needs.
	reductionBudget = 30 * time.Hour
)

// harms groups the invariants by the consequence of a violation: a possible double run, a needless
// reset, or an outage.
var harms = [][]string{
	{invariants.NotTwice, invariants.Locked, invariants.Watched, invariants.HolderDead, invariants.Protected, invariants.NoLateWrite},
	{invariants.NoReset, invariants.Survives},
	{invariants.Runs, invariants.InTime},
}

func harmOf(invariant string) int {
	return slices.IndexFunc(harms, func(group []string) bool { return slices.Contains(group, invariant) })
}

// Check runs a scenario, and compares the faults that it blames on Perl daemons with an all-Perl cluster.
func Check(h *scenario.Scenario) (*Result, error) {
	r, err := Run(h)
	if err != nil || !h.HasNativeDaemons() {
		return r, err
	}
	replay := *h
	replay.Events = slices.Concat(h.Events, r.placements)
	compared := map[int]bool{}
	for _, fault := range r.PerlFaults {
		if r.Violation != nil || compared[harmOf(fault.Invariant)] {
			continue
		}
		compared[harmOf(fault.Invariant)] = true
		if r.Violation, err = compare(&replay, fault); err != nil {
			return nil, err
		}
		if r.Violation == nil {
			continue
		}
		inherent, err := isInherentInPerl(h, fault)
		if err != nil {
			return nil, err
		}
		if inherent {
			r.Violation = nil
		}
	}
	return r, nil
}

// isInherentInPerl reports whether the events that cause a fault make an all-Perl cluster violate the same
// invariant with at least clearMargin seeds.
//
// The replay of a whole scenario can miss that. An unrelated earlier event may leave a service stuck on the Perl
// stack alone, so that the later events have no effect there.
func isInherentInPerl(h *scenario.Scenario, fault invariants.Violation) (bool, error) {
	causes := withoutUnrelatedEvents(h, fault, reductionBudget).AllPerl()
	sameInvariant := func(v invariants.Violation) bool { return v.Invariant == fault.Invariant }
	violations := 0
	for i := range comparedSeeds {
		found, err := replayedFaults(causes, h.Seed+uint64(i+1), fault)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(found, sameInvariant) {
			violations++
		}
	}
	return violations >= clearMargin, nil
}

// compare replays a scenario with several seeds, as it is and all-Perl. It stops when the result is certain.
func compare(h *scenario.Scenario, fault invariants.Violation) (*invariants.Violation, error) {
	mixed, perl := 0, 0
	for i := range comparedSeeds {
		harmed, err := suffers(*h, h.Seed+uint64(i+1), fault)
		if harmed {
			mixed++
		}
		if err != nil || mixed+comparedSeeds-i-1 < clearMargin {
			return nil, err
		}
	}
	for i := range comparedSeeds {
		harmed, err := suffers(h.AllPerl(), h.Seed+uint64(i+1), fault)
		if harmed {
			perl++
		}
		if err != nil || mixed-perl < clearMargin {
			return nil, err
		}
	}
	text := fmt.Sprintf("%s (%s) with %d of %d seeds, and all-Perl with %d", fault.Number(), fault.Text, mixed, comparedSeeds, perl)
	return &invariants.Violation{Invariant: invariants.NoWorse, At: fault.At, Text: text}, nil
}

// suffers replays a scenario with another seed, and reports whether either stack violates an
// invariant in the same group of harms as fault.
func suffers(h scenario.Scenario, seed uint64, fault invariants.Violation) (bool, error) {
	found, err := replayedFaults(h, seed, fault)
	return slices.ContainsFunc(found, func(v invariants.Violation) bool { return harmOf(v.Invariant) == harmOf(fault.Invariant) }), err
}

// replayedFaults replays a scenario with another seed until the aftermath of fault has passed, and returns the
// violations by either stack.
func replayedFaults(h scenario.Scenario, seed uint64, fault invariants.Violation) ([]invariants.Violation, error) {
	h.Seed = seed
	h.End = fault.At + comparedAftermath
	c, err := newSimulation(&h)
	if err != nil {
		return nil, err
	}
	c.audit.CountOnly()
	r, err := c.play()
	if err != nil {
		return nil, err
	}
	return r.PerlFaults, nil
}
