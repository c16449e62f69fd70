package availability

import (
	"os"
	"path"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/invariants"
)

func result(t *testing.T, text string) Result {
	t.Helper()
	r, err := parseResult(text)
	require.NoError(t, err)
	return r
}

func TestGoldenFileHasAllCombinations(t *testing.T) {
	text, err := os.ReadFile(path.Base(GoldenFile))
	require.NoError(t, err)
	g, err := ParseGolden(text)
	require.NoError(t, err)
	recorded := Combinations()
	for _, c := range recorded {
		_, isInFile := g[c.String()]
		require.True(t, isInFile, "%s is missing: run make combinations-update", c)
	}
	require.Equal(t, len(recorded), len(g), "some lines belong to no combination: run make combinations-update")
}

func TestJudge(t *testing.T) {
	const accepted = "110,20 resets=1"
	for name, c := range map[string]struct {
		now, atLastTiming string
		want              Change
	}{
		"the same":                       {now: accepted, want: Unchanged},
		"a round later or sooner":        {now: "120,10,8 resets=1", want: Unchanged},
		"a minute sooner":                {now: "50,20 resets=1", want: Better},
		"no reset":                       {now: "110,20", want: Better},
		"a minute later":                 {now: "170,20 resets=1", want: Worse},
		"a minute for the second guest":  {now: "110,80 resets=1", want: Worse},
		"a minute for a third guest":     {now: "110,60,20 resets=1", want: Worse},
		"another reset, and no downtime": {now: "0 resets=2", want: Worse},
		"a call":                         {now: "110,20 resets=1 calls=1", want: Worse},
		"a reset that chance decides":    {now: "110,20 resets=2", atLastTiming: accepted, want: Unsteady},
	} {
		t.Run(name, func(t *testing.T) {
			v, err := Golden{"a": result(t, accepted)}.judge("a", func(shift int) (Run, error) {
				if shift == otherTimings && c.atLastTiming != "" {
					return Run{Result: result(t, c.atLastTiming)}, nil
				}
				return Run{Result: result(t, c.now)}, nil
			})
			require.NoError(t, err)
			require.Equal(t, c.want, v.Change)
			require.Equal(t, c.now, v.Result.String())
			require.Equal(t, c.want == Worse, Changes{v.Change: 1}.IsRegression())
		})
	}
}

func TestViolationAtAnotherTimingIsReported(t *testing.T) {
	violations := []invariants.Violation{{Invariant: invariants.NotTwice}}
	runs := []Run{{Result: Result{Resets: 1}}, {Violations: violations}, {}}
	v, err := Golden{"a": {}}.judge("a", func(shift int) (Run, error) { return runs[shift], nil })
	require.NoError(t, err)
	require.Equal(t, violations, v.Violations)
}

func TestUnsteadyResultsFailOnlyInExcess(t *testing.T) {
	require.False(t, Changes{Unchanged: 2000, Unsteady: 18, Better: 8}.IsRegression())
	require.True(t, Changes{Unchanged: 2000, Unsteady: 40, Better: 12}.IsRegression())
}

func TestUpdateChangesOnlyWhatMatters(t *testing.T) {
	recorded := Combinations()
	unchanged, worse, unplayed := recorded[0].String(), recorded[1].String(), recorded[2].String()
	g := Golden{unchanged: result(t, "100"), worse: {}, unplayed: result(t, "7"), "removed": {}}
	g.Update([]Verdict{
		{Name: unchanged, Change: Unchanged, Run: Run{Result: result(t, "110")}},
		{Name: worse, Change: Worse, Run: Run{Result: result(t, "9,8 resets=1 calls=2")}},
	})
	again, err := ParseGolden(g.Encode())
	require.NoError(t, err)
	require.Equal(t, Golden{unchanged: {Down: []int{100}}, worse: {Down: []int{9, 8}, Resets: 1, Calls: 2}, unplayed: {Down: []int{7}}}, again)
}

func TestDamagedGoldenFileIsRefused(t *testing.T) {
	for _, text := range []string{"a", "a 1,x", "a 1 reset=1", "a 1 calls=-1", "a 1\na 2", "<<<<<<< HEAD"} {
		_, err := ParseGolden([]byte(text))
		require.Error(t, err, text)
	}
}
