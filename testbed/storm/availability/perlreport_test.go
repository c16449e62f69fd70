package availability

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPerlReport(t *testing.T) {
	byName := combinationsByName()
	played := func(name, native, perl string) BothStacks {
		return BothStacks{Combination: byName[name], Native: Run{Result: result(t, native)}, Perl: Run{Result: result(t, perl)}}
	}
	report := PerlReport{
		played("2-nodes-dies-1-guest-2-after-4", "200 calls=1", "100"),
		played("3-nodes-dies-1-guest-2-after-4", "300,10", "100"),
		played("3-nodes-dies-1-guest-2-after-12", "10", "100 resets=1"),
		played("3-nodes-dies-1-guest-2-after-30", "10", "10"),
	}
	require.Contains(t, report.Totals(), `
| 2-nodes | 1 | 0 | 1 | 100 | 200 | 0 | 0 | 0 | 0 | 1 |
| 3-nodes | 3 | 1 | 1 | 70 | 110 | 1 | 0 | 0 | 0 | 0 |
| all | 4 | 1 | 2 | 77 | 132 | 1 | 0 | 0 | 0 | 1 |
`)
	require.Equal(t, []WorstCases{{"longer downtime", report[1:2]}, {"more resets", []BothStacks{}}, {"more calls", report[:1]}}, report.Worst(1))
}
