package availability

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/testbed/storm/scenario"
)

// BothStacks is a combination with its run on each stack.
type BothStacks struct {
	Combination
	Native, Perl Run
}

// PlayBoth plays a combination on both stacks.
func (c Combination) PlayBoth() (BothStacks, error) {
	native, err := c.Play(scenario.Native)
	if err != nil {
		return BothStacks{}, err
	}
	perl, err := c.Play(scenario.Perl)
	return BothStacks{Combination: c, Native: native, Perl: perl}, err
}

// PerlReport compares combinations with the Perl stack. It judges nothing: pve-ha-go reacts sooner to the first
// event, so the second often hits the two stacks in different states.
type PerlReport []BothStacks

// Totals returns a Markdown table with a row for each cluster, and one for all.
func (r PerlReport) Totals() string {
	byCluster := map[string]PerlReport{}
	for _, b := range r {
		byCluster[b.Cluster()] = append(byCluster[b.Cluster()], b)
	}
	var b strings.Builder
	b.WriteString("| Cluster | Played | Better | Worse | Down: Perl | pve-ha-go | Resets: Perl | pve-ha-go | Double runs: Perl | pve-ha-go | Calls |\n")
	b.WriteString("|---|---|---|---|---|---|---|---|---|---|---|\n")
	for _, cluster := range slices.Sorted(maps.Keys(byCluster)) {
		b.WriteString(byCluster[cluster].row(cluster))
	}
	b.WriteString(r.row("all"))
	return b.String()
}

// runTotals are the sums of the runs on one stack.
type runTotals struct{ down, resets, doubleRuns, calls int }

func (t *runTotals) add(r Run) {
	for _, seconds := range r.Down {
		t.down += seconds
	}
	t.resets += r.Resets
	t.doubleRuns += r.doubleRuns
	t.calls += r.Calls
}

// row returns the totals. The downtime is that of all guests, as a mean of the combinations.
func (r PerlReport) row(title string) string {
	var native, perl runTotals
	better, worse := 0, 0
	for _, b := range r {
		native.add(b.Native)
		perl.add(b.Perl)
		switch {
		case b.Native.IsWorseThan(b.Perl.Result):
			worse++
		case b.Perl.IsWorseThan(b.Native.Result):
			better++
		}
	}
	return fmt.Sprintf("| %s | %d | %d | %d | %d | %d | %d | %d | %d | %d | %d |\n", title, len(r), better, worse,
		perl.down/len(r), native.down/len(r), perl.resets, native.resets, perl.doubleRuns, native.doubleRuns, native.calls)
}

// WorstCases are the combinations in which pve-ha-go is furthest behind in one respect.
type WorstCases struct {
	Title string
	Cases []BothStacks
}

// Worst returns up to limit cases each of longer downtime, more resets and more calls, the worst first.
func (r PerlReport) Worst(limit int) []WorstCases {
	return []WorstCases{
		{"longer downtime", r.worstBy(limit, func(b BothStacks) int { return b.Native.delay(b.Perl.Result) - downtimeTolerance })},
		{"more resets", r.worstBy(limit, func(b BothStacks) int { return b.Native.Resets - b.Perl.Resets })},
		{"more calls", r.worstBy(limit, func(b BothStacks) int { return b.Native.Calls - b.Perl.Calls })},
	}
}

func (r PerlReport) worstBy(limit int, excess func(BothStacks) int) []BothStacks {
	worse := slices.DeleteFunc(slices.Clone(r), func(b BothStacks) bool { return excess(b) <= 0 })
	slices.SortFunc(worse, func(a, b BothStacks) int {
		return cmp.Or(cmp.Compare(excess(b), excess(a)), cmp.Compare(a.String(), b.String()))
	})
	return worse[:min(limit, len(worse))]
}
