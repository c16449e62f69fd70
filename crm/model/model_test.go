//go:build model

package model

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/golden"
)

// model is a file for spin, and how it is checked.
type model struct {
	file string
	// searches are those in which it must hold.
	searches []search
	// with has the clauses whose counterexample needs another switch.
	with map[string]string
	// properties are what it asserts, by a part of the assertion's text.
	properties map[string]string
}

type search struct {
	name     string
	switches []string
}

var models = []model{{
	file: "copies.pml",
	searches: []search{
		{"three nodes", []string{"PROGRESS", "THREE"}},
		{"two nodes", []string{"PROGRESS"}},
		{"two nodes with start-alone", []string{"PROGRESS", "ALONE"}},
	},
	with: map[string]string{
		"NO_DOOR": "THREE", "NO_EMPTY": "THREE", "NO_MINORITY": "THREE",
		"NO_DISK": "THREE", "NO_RELAY": "THREE", "NO_DELIVERY": "THREE",
		"NO_CONFIRM": "PROGRESS", "NO_RECLAIM": "PROGRESS", "NO_STOP": "PROGRESS",
		"NO_ALONE": "ALONE",
	},
	properties: map[string]string{
		"runs==0":  "the guest runs twice",
		"config==": "the guest does not come to run with its configuration",
		"runs==(":  "a second copy of the guest is not stopped",
	},
}, {
	file:     "protection.pml",
	searches: []search{{"our LRM", nil}, {"Perl LRM", []string{"PERL"}}},
	with:     map[string]string{"NO_ERROR": "PERL", "NO_FREEZE": "PERL"},
	properties: map[string]string{
		"runs":        "the guest runs twice",
		"config==":    "a guarded guest of a dead node is not recovered",
		"mem.guarded": "a guest on a working node does not become guarded",
	},
}, {
	file:     "reassign.pml",
	searches: []search{{"reassignment", nil}},
	properties: map[string]string{
		"runs":      "the configuration is taken from a node that may run the guest",
		"readYield": "a stopped guest does not leave",
	},
}, {
	file:     "absent.pml",
	searches: []search{{"absent node", nil}},
	properties: map[string]string{
		"assert(!(runs))": "X counts as down while it runs a guest",
		"started":         "X runs a guest that is not on the list of its ended LRM",
	},
}}

// clauses returns the names of all clauses that can be taken out of the model.
func (m model) clauses(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile(m.file)
	require.NoError(t, err)
	names := regexp.MustCompile(`\bNO_[A-Z][A-Z_]+`).FindAllString(string(text), -1)
	slices.Sort(names)
	return slices.Compact(names)
}

// verdict is the result of a search.
type verdict struct {
	states, seconds string
	broken          string   // the property; "" for none
	steps           []string // a shortest counterexample
}

// check searches all states of the model in which the given switches are 1. optimize is the flag for gcc.
func (m model) check(t *testing.T, optimize string, switches ...string) verdict {
	t.Helper()
	dir := t.TempDir()
	run := func(program string, args ...string) string {
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s (it needs the packages spin and gcc)\n%s", program, out)
		return string(out)
	}
	text, err := os.ReadFile(m.file)
	require.NoError(t, err)
	var head strings.Builder
	for _, name := range append(m.clauses(t), "PERL", "THREE", "PROGRESS", "ALONE") {
		fmt.Fprintf(&head, "#define %s %d\n", name, map[bool]int{true: 1}[slices.Contains(switches, name)])
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, m.file), append([]byte(head.String()), text...), 0o600))
	run("spin", "-a", m.file)
	run("gcc", optimize, "-w", "-DSAFETY", "-DBFS", "-DNOREDUCE", "-DMEMLIM=2000", "-o", "pan", "pan.c")
	out := run("./pan", "-w23")
	find := func(pattern, in string) string {
		match := regexp.MustCompile(pattern).FindStringSubmatch(in)
		require.NotNil(t, match, "%s in:\n%s", pattern, in)
		return match[1]
	}
	v := verdict{states: find(`(\d+) states, stored`, out), seconds: find(`elapsed time (\S+) seconds`, out)}
	if find(`errors: (\d+)`, out) == "0" {
		require.NotContains(t, out, "Search not completed")
		return v
	}
	// spin warns first if the trail is from the same second as the model.
	replay := regexp.MustCompile(`spin: warning.*\n`).ReplaceAllString(run("spin", "-T", "-t", m.file), "")
	steps, failure, _ := strings.Cut(replay, "spin: ")
	v.steps = strings.Split(strings.TrimSpace(steps), "\n")
	for part, property := range m.properties {
		if strings.Contains(find(`failed assertion: (.*)`, failure), part) {
			v.broken = property
		}
	}
	require.NotEmpty(t, v.broken, failure)
	return v
}

func TestModelsHold(t *testing.T) {
	t.Parallel()
	for _, m := range models {
		for _, s := range m.searches {
			t.Run(s.name, func(t *testing.T) {
				t.Parallel()
				v := m.check(t, "-O1", s.switches...)
				require.Empty(t, v.broken, strings.Join(v.steps, "\n"))
				t.Logf("MEASURED %s: %s states in %s s", s.name, v.states, v.seconds)
			})
		}
	}
}

// The counterexamples are golden files; -update writes them.
func TestModelsNeedEveryClause(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("README.md")
	require.NoError(t, err)
	for _, m := range models {
		for _, clause := range m.clauses(t) {
			t.Run(clause, func(t *testing.T) {
				t.Parallel()
				require.Contains(t, string(page), "`"+clause+"`")
				v := m.check(t, "-O0", clause, m.with[clause]) // most of these searches are shorter than a compilation
				require.NotEmpty(t, v.broken, "the model holds without it")
				t.Logf("MEASURED %s: %s after %d steps; %s states in %s s", clause, v.broken, len(v.steps), v.states, v.seconds)
				golden.Golden(t, "testdata/"+clause+".txt", []byte(strings.Join(v.steps, "\n")+"\n=> "+v.broken+"\n"))
			})
		}
	}
}
