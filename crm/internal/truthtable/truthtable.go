// Package truthtable is a test kit. It runs every combination of some facts, and prints the outcomes as a
// short table.
package truthtable

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Fact is a condition that an outcome may depend on, with its possible values.
type Fact struct {
	Name   string
	Values []string
}

// Row is the outcome for some facts. If a fact makes no difference, its value
// is "-".
type Row struct {
	facts   map[string]string // by name
	outcome string
}

// Enumerate runs all combinations of facts, together with the given ones, and
// merges those with the same outcome. The order of the facts decides how many
// can be merged, so the most important ones should come first.
func Enumerate(facts []Fact, given map[string]string, run func(map[string]string) string) []Row {
	if len(facts) == 0 {
		return []Row{{facts: map[string]string{}, outcome: run(given)}}
	}
	first := facts[0]
	groups := make([][]Row, len(first.Values)) // by the value of the first fact
	same := true
	for i, value := range first.Values {
		given[first.Name] = value
		groups[i] = Enumerate(facts[1:], given, run)
		same = same && slices.EqualFunc(groups[0], groups[i], func(a, b Row) bool {
			return a.outcome == b.outcome && maps.Equal(a.facts, b.facts)
		})
	}
	if same {
		return withFact(first.Name, "-", groups[0])
	}
	var all []Row
	for i, value := range first.Values {
		all = append(all, withFact(first.Name, value, groups[i])...)
	}
	return all
}

func withFact(name, value string, rows []Row) []Row {
	for _, r := range rows {
		r.facts[name] = value
	}
	return rows
}

// Combinations returns how many runs Enumerate makes.
func Combinations(facts []Fact) int {
	n := 1
	for _, f := range facts {
		n *= len(f.Values)
	}
	return n
}

// Write prints one line per row, with the named facts in order.
func Write(b *strings.Builder, columns []Fact, outcome string, rows []Row) {
	width := func(f Fact) int {
		w := len(f.Name)
		for _, v := range f.Values {
			w = max(w, len(v))
		}
		return w
	}
	for _, f := range columns {
		fmt.Fprintf(b, "%-*s  ", width(f), f.Name)
	}
	b.WriteString(outcome + "\n")
	for _, r := range rows {
		for _, f := range columns {
			fmt.Fprintf(b, "%-*s  ", width(f), r.facts[f.Name])
		}
		b.WriteString(r.outcome + "\n")
	}
	b.WriteString("\n")
}
