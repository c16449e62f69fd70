package placement

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

func TestPrefer(t *testing.T) {
	t.Run("first of the least bad nodes is chosen", func(t *testing.T) {
		for name, c := range map[string]struct {
			flaws         map[string][]Flaw // one for each guest
			want          string
			passed, asked int
		}{
			"the first suits":     {map[string][]Flaw{"b": {CannotStart}}, "a", 0, 1},
			"the second suits":    {map[string][]Flaw{"a": {NoReplica}}, "b", 1, 2},
			"all are alike":       {map[string][]Flaw{"a": {CannotStart}, "b": {CannotStart}, "c": {CannotStart}}, "a", 0, 3},
			"a lesser flaw":       {map[string][]Flaw{"a": {CannotStart}, "b": {NoReplica}, "c": {Flapping}}, "c", 2, 3},
			"the first of those":  {map[string][]Flaw{"a": {CannotStart}, "b": {Flapping}, "c": {Flapping}}, "b", 1, 3},
			"fewer guests fail":   {map[string][]Flaw{"a": {CannotStart, CannotStart}, "b": {CannotStart, NoReplica}, "c": {NoFlaw, CannotStart}}, "c", 2, 3},
			"one failure is much": {map[string][]Flaw{"a": {CannotStart}, "b": {NoReplica, NoReplica}, "c": {CannotStart}}, "b", 1, 3},
		} {
			nodes, asked := []string{"a", "b", "c", ""}, 0
			next := func(without []string) string {
				return nodes[slices.IndexFunc(nodes, func(n string) bool { return !slices.Contains(without, n) })]
			}
			got, passed := ChooseFeasible("a", next, func(node string) (g Grade) {
				asked++
				for _, flaw := range c.flaws[node] {
					g.Add(Fit{Flaw: flaw})
				}
				return g
			})
			require.Equal(t, c.want, got, name)
			require.Len(t, passed, c.passed, name)
			require.Equal(t, c.asked, asked, name)
		}
	})

	t.Run("what is unknown is no flaw", func(t *testing.T) {
		require.Zero(t, FitOf(feasible.Answer{Verdict: feasible.Unknown}))
		require.Equal(t, NoReplica, FitOf(feasible.Answer{Verdict: feasible.Unknown, NoReplica: true}).Flaw)
		require.Equal(t, CannotStart, FitOf(feasible.Answer{Verdict: feasible.No, NoReplica: true}).Flaw)
	})
}

func TestThreeFencesWithinAnHourCountForAnHour(t *testing.T) {
	fenced := func(times ...ha.Epoch) (f ha.Fenced) {
		for _, at := range times {
			f = CountFencing(CountFencing(f, at), at+1) // the second is in the same absence
			f.Away = false
		}
		return f
	}
	require.Zero(t, FailbackHeldUntil(fenced(1000, 2000), 2000))
	require.Zero(t, FailbackHeldUntil(fenced(1000, 2000, 4601), 4601))
	require.EqualValues(t, 8200, FailbackHeldUntil(fenced(1000, 2000, 4600), 8199))
	require.Zero(t, FailbackHeldUntil(fenced(1000, 2000, 4600), 8200))
	require.Equal(t, []ha.Epoch{2000, 4601, 5000}, fenced(1000, 2000, 4601, 5000).Times)
	require.Zero(t, FailbackHeldUntil(fenced(90000, 90100, 90200), 4000), "a clock was set back")
	require.False(t, FencingsMatter(ha.Fenced{Away: true}, 1))
}
