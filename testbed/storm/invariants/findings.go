package invariants

import (
	"fmt"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/measure"
)

// Findings is what the audit of a run has found.
type Findings struct {
	Violation *Violation // nil if pve-ha-go has violated no invariant
	// Later has the first violation of each other invariant, if the scenario keeps going.
	Later []Violation
	// PerlFaults has the first violation of each invariant that is blamed on a Perl daemon.
	PerlFaults []Violation
	// Recovery has the time from the end of all faults until every wanted guest ran,
	// for each period without faults.
	Recovery    []time.Duration
	Losses      Losses
	Stops       Stops
	Timeline    TimelineCounts
	Policies    PolicyCounts
	Evacuations int
	Reboots     RebootCounts
}

// Violations returns all violations by pve-ha-go.
func (f *Findings) Violations() []Violation {
	if f.Violation == nil {
		return nil
	}
	return append([]Violation{*f.Violation}, f.Later...)
}

// Finish does the checks at the end of a run, and returns all findings.
func (a *Audit) Finish() Findings {
	if defect := a.c.Loop.Defect(); defect != nil {
		text := fmt.Sprintf("%s: %v\n%s", defect.Process, defect.Value, defect.Stack)
		a.found = slices.Insert(a.found, 0, Violation{NoDefect, a.c.Loop.Now(), text})
	}
	var counts TimelineCounts
	if a.Meter == nil {
		counts = a.checkTimeline()
	}
	f := Findings{
		PerlFaults: a.perlFaults, Recovery: a.recovery.took,
		Losses: a.losses, Stops: a.stops.count, Timeline: counts, Policies: a.policies.counts, Evacuations: a.evacuations.count,
		Reboots: a.reboots.counts,
	}
	if len(a.found) > 0 {
		f.Violation, f.Later = &a.found[0], a.found[1:]
	}
	return f
}

// CountOnly lets no violation end the run. All are listed as faults of the Perl stack.
func (a *Audit) CountOnly() { a.onlyCounts = true }

// StartMeter turns the audit into a measurement, which no violation ends.
func (a *Audit) StartMeter() *measure.Meter {
	a.CountOnly()
	a.Meter = measure.NewMeter(a.c, func() []ha.SID {
		_, started := a.wanted()
		return started
	})
	return a.Meter
}
