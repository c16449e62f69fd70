package decide

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// fact is a condition that an outcome may depend on, with its possible values.
type fact struct {
	name   string
	values []string
}

// row is the outcome for some facts. If a fact makes no difference, its value
// is "-".
type row struct {
	facts   map[string]string // by name
	outcome string
}

// enumerate runs all combinations of facts, together with the given ones, and
// merges those with the same outcome. The order of the facts decides how many
// can be merged, so the most important ones should come first.
func enumerate(facts []fact, given map[string]string, run func(map[string]string) string) []row {
	if len(facts) == 0 {
		return []row{{facts: map[string]string{}, outcome: run(given)}}
	}
	first := facts[0]
	groups := make([][]row, len(first.values)) // by the value of the first fact
	same := true
	for i, value := range first.values {
		given[first.name] = value
		groups[i] = enumerate(facts[1:], given, run)
		same = same && slices.EqualFunc(groups[0], groups[i], func(a, b row) bool {
			return a.outcome == b.outcome && maps.Equal(a.facts, b.facts)
		})
	}
	if same {
		return withFact(first.name, "-", groups[0])
	}
	var all []row
	for i, value := range first.values {
		all = append(all, withFact(first.name, value, groups[i])...)
	}
	return all
}

func withFact(name, value string, rows []row) []row {
	for _, r := range rows {
		r.facts[name] = value
	}
	return rows
}

// writeRows prints one line per row, with the named facts in order.
func writeRows(b *strings.Builder, columns []fact, outcome string, rows []row) {
	width := func(f fact) int {
		w := len(f.name)
		for _, v := range f.values {
			w = max(w, len(v))
		}
		return w
	}
	for _, f := range columns {
		fmt.Fprintf(b, "%-*s  ", width(f), f.name)
	}
	b.WriteString(outcome + "\n")
	for _, r := range rows {
		for _, f := range columns {
			fmt.Fprintf(b, "%-*s  ", width(f), r.facts[f.name])
		}
		b.WriteString(r.outcome + "\n")
	}
	b.WriteString("\n")
}
