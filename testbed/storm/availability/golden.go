package availability

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"pveha/testbed/storm/scenario"
)

// GoldenFile is where the repository keeps the accepted results.
const GoldenFile = "testbed/storm/availability/combinations.golden"

const goldenHead = `# The accepted result of each combination: the seconds for which its guests are down, the resets of nodes, and the calls
# for an administrator. "make combinations-update" writes this file, see docs/design/availability.md.
`

// Golden has the accepted results of pve-ha-go, by the names of the combinations.
type Golden map[string]Result

// ParseGolden reads what [Golden.Encode] has written.
func ParseGolden(text []byte) (Golden, error) {
	g := Golden{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		name, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		result, err := parseResult(rest)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if _, isRepeated := g[name]; isRepeated {
			return nil, fmt.Errorf("%s has two results", name)
		}
		g[name] = result
	}
	return g, nil
}

// Encode returns a sorted line for each combination.
func (g Golden) Encode() []byte {
	b := bytes.NewBufferString(goldenHead)
	for _, name := range slices.Sorted(maps.Keys(g)) {
		fmt.Fprintf(b, "%s %s\n", name, g[name])
	}
	return b.Bytes()
}

// Change is how a result differs from the accepted one.
type Change string

// The changes.
const (
	Unchanged Change = "unchanged"
	Better    Change = "better"
	// Unsteady means worse, although another timing still gives the accepted result.
	Unsteady Change = "worse at some timings"
	Worse    Change = "worse"
	Missing  Change = "not in the file"
)

// otherTimings is how often a worse result is tried again. In about one combination of a hundred, the second event meets
// a step of the daemons so closely that chance decides the result, and any change of the daemons draws again. The
// accepted result can be a rare one, so it takes many tries to show that it is gone.
const otherTimings = 40

// Verdict is the comparison of a combination with the golden file.
type Verdict struct {
	Run
	Name   string
	Change Change
	// Accepted is the result in the file, unless it is missing.
	Accepted Result
}

// String returns the name, the change and both results.
func (v Verdict) String() string {
	if v.Change == Missing {
		return fmt.Sprintf("%s: %s: %s", v.Name, v.Change, v.Result)
	}
	return fmt.Sprintf("%s: %s: %s, was %s", v.Name, v.Change, v.Result, v.Accepted)
}

// Judge plays a combination on pve-ha-go, and compares its result with the accepted one.
func (g Golden) Judge(c Combination) (Verdict, error) {
	return g.judge(c.String(), func(shift int) (Run, error) { return c.playShifted(scenario.Native, shift) })
}

func (g Golden) judge(name string, play func(shift int) (Run, error)) (Verdict, error) {
	run, err := play(0)
	if err != nil {
		return Verdict{}, err
	}
	accepted, isRecorded := g[name]
	v := Verdict{Run: run, Name: name, Accepted: accepted}
	switch {
	case !isRecorded:
		v.Change = Missing
	case run.IsWorseThan(accepted):
		return v.tryOtherTimings(play)
	case accepted.IsWorseThan(run.Result):
		v.Change = Better
	default:
		v.Change = Unchanged
	}
	return v, nil
}

// tryOtherTimings completes the verdict on a worse result. A run that violates an invariant ends the search, and
// replaces the scenario of the verdict.
func (v Verdict) tryOtherTimings(play func(shift int) (Run, error)) (Verdict, error) {
	v.Change = Worse
	for shift := 1; shift <= otherTimings && len(v.Violations) == 0; shift++ {
		other, err := play(shift)
		switch {
		case err != nil:
			return Verdict{}, err
		case len(other.Violations) > 0:
			v.Scenario = other.Scenario
			v.Violations = other.Violations
		case !other.IsWorseThan(v.Accepted):
			v.Change = Unsteady
			return v, nil
		}
	}
	return v, nil
}

// Update accepts the results of the verdicts, and drops the combinations that no longer exist. An unchanged
// result keeps its line, so that a diff shows only what matters, and small delays cannot add up unnoticed.
func (g Golden) Update(verdicts []Verdict) {
	for _, v := range verdicts {
		if v.Change != Unchanged {
			g[v.Name] = v.Result
		}
	}
	exists := map[string]bool{}
	for _, c := range Combinations() {
		exists[c.String()] = true
	}
	maps.DeleteFunc(g, func(name string, _ Result) bool { return !exists[name] })
}

// Changes counts verdicts.
type Changes map[Change]int

// IsRegression reports whether a result is worse or missing, or too many are unsteady. Chance makes as many results
// better as worse, so an excess of three standard deviations shows a fault that occurs only at some timings.
func (c Changes) IsRegression() bool {
	excess := float64(c[Unsteady] - c[Better])
	deviation := math.Sqrt(float64(c[Unsteady] + c[Better]))
	return c[Worse] > 0 || c[Missing] > 0 || excess > 3*deviation
}

func (c Changes) String() string {
	var parts []string
	for _, change := range []Change{Unchanged, Better, Unsteady, Worse, Missing} {
		parts = append(parts, fmt.Sprintf("%d %s", c[change], change))
	}
	return strings.Join(parts, ", ")
}
