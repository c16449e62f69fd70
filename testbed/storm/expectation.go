package storm

import (
	"errors"
	"fmt"
	"slices"

	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// ErrMissedCase means that a run has violated nothing, but has not reached the case for which its scenario was saved.
var ErrMissedCase = errors.New("the run has missed its case")

// Verify returns an error unless the result is what a saved scenario declares: its known issue or else no
// violation by pve-ha-go, the violation by a Perl daemon that it names, and the expected log lines.
//
// Timings are drawn at each call, so any change in the daemons can make a scenario miss the case for which
// it was saved. Without these checks it would then pass and test nothing.
func Verify(h *scenario.Scenario, r *Result) error {
	switch known := h.KnownIssue; {
	case known == nil && r.Violation != nil:
		return r.Violation
	case known == nil:
	case r.Violation == nil:
		return fmt.Errorf("%w: the known issue %s has not occurred; if it is fixed, remove it here and in %s",
			ErrMissedCase, known.Invariant, known.Link())
	case r.Violation.Number() != known.Invariant:
		return fmt.Errorf("this is not the known issue %s: %w", known.Invariant, r.Violation)
	}
	brokenByPerl := len(r.PerlFaults) > 0 && r.PerlFaults[0].Number() == h.Breaks
	if h.Breaks != "" && !brokenByPerl {
		return fmt.Errorf("%w: the first violation by a Perl daemon is not %s", ErrMissedCase, h.Breaks)
	}
	if r.awaited != "" {
		return fmt.Errorf("%w: it still awaits %q", ErrMissedCase, r.awaited)
	}
	return verifyLog(h, r.Journal)
}

// verifyLog requires a line for each expected text, each after the previous one.
func verifyLog(h *scenario.Scenario, journal []cluster.Line) error {
	after := ""
	for _, text := range h.Expected {
		i := slices.IndexFunc(journal, func(l cluster.Line) bool { return l.Contains(text) })
		if i < 0 {
			return fmt.Errorf("%w: no log line%s contains %q", ErrMissedCase, after, text)
		}
		after = " after " + scenario.FormatSeconds(journal[i].At.Round(cluster.LogResolution))
		journal = journal[i+1:]
	}
	return nil
}
