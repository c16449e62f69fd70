package availability

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/measure"
	"pveha/testbed/storm/scenario"
)

// Random returns the random scenario of a seed on one stack. Even seeds are benign, and odd ones severe. The
// faults are those for mixed clusters, which leave out the clock steps that the Perl stack cannot handle.
func Random(seed uint64, pair bool, stack scenario.Stack) *scenario.Scenario {
	profile := faults.Profile{Mode: faults.Mixed, Benign: seed%2 == 0, QDevice: pair}
	h := profile.Random(seed).OnStack(stack)
	return &h
}

// Totals sums up the measurements of many scenarios on one stack.
type Totals struct {
	// DoubleRuns are the seeds of the scenarios in which a guest ran twice.
	DoubleRuns []uint64

	scenarios    int
	resets       int
	down, wanted time.Duration
	calls        []*measure.Call
}

// Add counts a scenario.
func (t *Totals) Add(seed uint64, m *measure.Measurement) {
	t.scenarios++
	t.resets += len(m.Resets)
	t.down += m.TotalDown()
	t.wanted += m.Wanted
	t.calls = append(t.calls, m.Calls...)
	if m.DoubleRuns > 0 {
		t.DoubleRuns = append(t.DoubleRuns, seed)
	}
}

// String returns a summary line, and a line for each cause of calls.
func (t *Totals) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d scenarios, %d with a double run %v, %.1f %% of guest time down, %d resets, %s\n",
		t.scenarios, len(t.DoubleRuns), t.DoubleRuns, t.percent(t.down), t.resets, t.describe(t.calls))
	byCause := map[string][]*measure.Call{}
	for _, call := range t.calls {
		byCause[call.Cause] = append(byCause[call.Cause], call)
	}
	for _, cause := range slices.Sorted(maps.Keys(byCause)) {
		fmt.Fprintf(&b, "    %s: %s\n", cause, t.describe(byCause[cause]))
	}
	return b.String()
}

func (t *Totals) describe(calls []*measure.Call) string {
	if len(calls) == 0 {
		return "no calls"
	}
	needless := 0
	var down time.Duration
	for _, call := range calls {
		down += call.Down
		if !call.Needed {
			needless++
		}
	}
	return fmt.Sprintf("%d calls (in %d no guest ran and nothing was newer; %.1f %% down meanwhile)", len(calls), needless, t.percent(down))
}

func (t *Totals) percent(d time.Duration) float64 { return 100 * d.Seconds() / t.wanted.Seconds() }
