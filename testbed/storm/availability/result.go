package availability

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/testbed/storm"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/measure"
	"pveha/testbed/storm/scenario"
)

// downtimeTolerance is how many seconds longer a guest may be down before a result counts as worse. Any change of the
// daemons can move each step of a recovery by a part of a round.
const downtimeTolerance = 30

// Result is what the users and the administrator notice of a combination.
type Result struct {
	// Down has the seconds for which the affected guests ran nowhere, the longest first. It does not name them, because
	// an equally good placement lets the second event hit another guest.
	Down          []int
	Resets, Calls int
}

func resultOf(m *measure.Measurement) Result {
	r := Result{Resets: len(m.Resets), Calls: len(m.Calls)}
	for _, down := range m.Down {
		r.Down = append(r.Down, int(down/time.Second))
	}
	slices.Sort(r.Down)
	slices.Reverse(r.Down)
	return r
}

// IsWorseThan reports whether r has more resets or calls than another result, or a clearly longer downtime. An
// improvement elsewhere does not make up for that.
func (r Result) IsWorseThan(other Result) bool {
	return r.Resets > other.Resets || r.Calls > other.Calls || r.delay(other) > downtimeTolerance
}

// delay returns by how many seconds a downtime exceeds the one of the same rank in another result at most.
func (r Result) delay(other Result) (longest int) {
	for i, down := range r.Down {
		if i < len(other.Down) {
			down -= other.Down[i]
		}
		longest = max(longest, down)
	}
	return longest
}

// String returns a text such as "131,12 resets=1 calls=2", or "0" if nothing was noticed.
func (r Result) String() string {
	var seconds []string
	for _, down := range r.Down {
		seconds = append(seconds, strconv.Itoa(down))
	}
	text := strings.Join(seconds, ",")
	if text == "" {
		text = "0"
	}
	if r.Resets > 0 {
		text += fmt.Sprintf(" resets=%d", r.Resets)
	}
	if r.Calls > 0 {
		text += fmt.Sprintf(" calls=%d", r.Calls)
	}
	return text
}

// parseResult accepts exactly what [Result.String] returns.
func parseResult(text string) (Result, error) {
	var r Result
	downs, counts, _ := strings.Cut(text, " ")
	for word := range strings.SplitSeq(downs, ",") {
		if seconds := parseCount(word); seconds > 0 {
			r.Down = append(r.Down, seconds)
		}
	}
	for word := range strings.FieldsSeq(counts) {
		switch key, value, _ := strings.Cut(word, "="); key {
		case "resets":
			r.Resets = parseCount(value)
		case "calls":
			r.Calls = parseCount(value)
		}
	}
	if r.String() != text {
		return Result{}, fmt.Errorf("cannot understand the result %q", text)
	}
	return r, nil
}

func parseCount(word string) int {
	n, _ := strconv.Atoi(word) // parseResult notices an error when it writes the result again
	return n
}

// Run is one run of a combination.
type Run struct {
	Result
	Scenario   *scenario.Scenario
	Violations []invariants.Violation
	doubleRuns int
}

// Play plays the scenario of a combination on one stack.
func (c Combination) Play(stack scenario.Stack) (Run, error) { return c.playShifted(stack, 0) }

func (c Combination) playShifted(stack scenario.Stack, shift int) (Run, error) {
	h, err := c.shiftedScenario(stack, shift)
	if err != nil {
		return Run{}, err
	}
	m, violations, err := storm.MeasureAndAudit(h)
	if err != nil {
		return Run{}, fmt.Errorf("%s: %w", c, err)
	}
	return Run{Result: resultOf(m), Scenario: h, Violations: violations, doubleRuns: m.DoubleRuns}, nil
}
