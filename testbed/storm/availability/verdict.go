package availability

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm"
)

// combinationTolerance is how much longer a guest may be down than with the Perl stack.
const combinationTolerance = 20 * time.Second

// Grade says how pve-ha-go has done beside the Perl stack. A higher one is worse.
type Grade int

// The grades.
const (
	NoWorse Grade = iota
	Slower
	NeedsAdministrator
	StaysDown
	AnotherReset
	DoubleRun
)

func (g Grade) String() string {
	return [...]string{"no worse", "slower", "needs an administrator", "stays down", "another reset", "double run"}[g]
}

// Verdict is the result of a combination.
type Verdict struct {
	Grade  Grade
	Detail string
}

// Judge plays a combination on both stacks.
//
// The two stacks act at different moments, so the second event can hit either of them at a bad one by chance. A
// combination is therefore worse only if it is worse at every phase of the daemons' round. The verdict then
// describes the first run, which is the scenario as it is written. A double run counts in any phase that is played.
func (c Combination) Judge() (Verdict, error) {
	var first Verdict
	for phase := range phases {
		v, err := c.judgePhase(phase)
		if err != nil {
			return Verdict{}, fmt.Errorf("%s: %w", c, err)
		}
		if v.Grade == NoWorse || v.Grade == DoubleRun {
			return v, nil
		}
		if phase == 0 {
			first = v
		}
	}
	return first, nil
}

func (c Combination) judgePhase(phase int) (Verdict, error) {
	ours, err := c.measure(storm.Native, phase)
	if err != nil {
		return Verdict{}, err
	}
	if flawless := new(storm.Measurement); judge(ours, flawless).Grade == NoWorse {
		return Verdict{}, nil // no result of the Perl stack can change that
	}
	perl, err := c.measure(storm.Perl, phase)
	if err != nil {
		return Verdict{}, err
	}
	return judge(ours, perl), nil
}

func (c Combination) measure(stack storm.Stack, phase int) (*storm.Measurement, error) {
	h, err := c.Scenario(stack)
	if err != nil {
		return nil, err
	}
	return storm.Measure(atPhase(h, phase))
}

// judge compares one run of each stack.
func judge(ours, perl *storm.Measurement) Verdict {
	if ours.DoubleRuns > 0 {
		return Verdict{DoubleRun, "a guest runs twice"}
	}
	if resets := countedResets(ours, perl); resets > len(perl.Resets) {
		return Verdict{AnotherReset, fmt.Sprintf("%d resets, with Perl %d", resets, len(perl.Resets))}
	}
	for _, sid := range ours.StillDown {
		if !slices.Contains(perl.StillDown, sid) {
			return Verdict{StaysDown, fmt.Sprintf("%s is down at the end", sid)}
		}
	}
	// If the Perl stack leaves a guest down, it needs an administrator too, although it calls none.
	if len(ours.Calls) > 0 && len(perl.StillDown) == 0 {
		call := ours.Calls[0]
		return Verdict{NeedsAdministrator, fmt.Sprintf("a call about %s (%s)", call.Node, call.Cause)}
	}
	if sid, delay := longestDelay(ours, perl); delay > combinationTolerance {
		return Verdict{Slower, fmt.Sprintf("%s is down for %.0f s, with Perl %.0f s", sid, ours.Down[sid].Seconds(), perl.Down[sid].Seconds())}
	}
	return Verdict{}
}

// countedResets leaves out the resets of a node whose guests run without a watchdog at that moment with the Perl stack.
func countedResets(ours, perl *storm.Measurement) (count int) {
	for _, reset := range ours.Resets {
		if !perl.Unprotected[reset] {
			count++
		}
	}
	return count
}

// longestDelay returns the guest whose downtime exceeds that with the Perl stack by the most. It ignores the guests
// that the Perl stack never starts again.
func longestDelay(ours, perl *storm.Measurement) (worst ha.SID, longest time.Duration) {
	for _, sid := range slices.Sorted(maps.Keys(ours.Down)) {
		delay := ours.Down[sid] - perl.Down[sid]
		if delay > longest && !slices.Contains(perl.StillDown, sid) {
			worst, longest = sid, delay
		}
	}
	return worst, longest
}
