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

// What the model asserts, by a part of the assertion's text.
var properties = map[string]string{
	"runs":        "the guest runs twice",
	"config==":    "a guarded guest of a dead node is not recovered",
	"mem.guarded": "a guest on a working node does not become guarded",
}

// clauses returns the names of all clauses that can be taken out of the model.
func clauses(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile("guard.pml")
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

// check searches all states of the model in which the given switches are 1.
func check(t *testing.T, switches ...string) verdict {
	t.Helper()
	dir := t.TempDir()
	run := func(program string, args ...string) string {
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s (it needs the packages spin and gcc)\n%s", program, out)
		return string(out)
	}
	text, err := os.ReadFile("guard.pml")
	require.NoError(t, err)
	var head strings.Builder
	for _, name := range append(clauses(t), "PERL") {
		fmt.Fprintf(&head, "#define %s %d\n", name, map[bool]int{true: 1}[slices.Contains(switches, name)])
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "guard.pml"), append([]byte(head.String()), text...), 0o600))
	run("spin", "-a", "guard.pml")
	run("gcc", "-O1", "-w", "-DSAFETY", "-DBFS", "-DNOREDUCE", "-DMEMLIM=2000", "-o", "pan", "pan.c")
	out := run("./pan", "-w22")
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
	replay := regexp.MustCompile(`spin: warning.*\n`).ReplaceAllString(run("spin", "-T", "-t", "guard.pml"), "")
	steps, failure, _ := strings.Cut(replay, "spin: ")
	v.steps = strings.Split(strings.TrimSpace(steps), "\n")
	for part, property := range properties {
		if strings.Contains(find(`failed assertion: (.*)`, failure), part) {
			v.broken = property
		}
	}
	require.NotEmpty(t, v.broken, failure)
	return v
}

func TestTheRuleHolds(t *testing.T) {
	t.Parallel()
	for name, switches := range map[string][]string{"our LRM": nil, "Perl LRM": {"PERL"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := check(t, switches...)
			require.Empty(t, v.broken, strings.Join(v.steps, "\n"))
			t.Logf("MEASURED %s: %s states in %s s", name, v.states, v.seconds)
		})
	}
}

// The counterexamples are golden files; -update writes them.
func TestEveryClauseIsNeeded(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/model.md")
	require.NoError(t, err)
	for _, clause := range clauses(t) {
		t.Run(clause, func(t *testing.T) {
			t.Parallel()
			require.Contains(t, string(page), "`"+clause+"`")
			v := check(t, clause)
			require.NotEmpty(t, v.broken, "the model holds without it")
			t.Logf("MEASURED %s: %s after %d steps; %s states in %s s", clause, v.broken, len(v.steps), v.states, v.seconds)
			golden.Golden(t, "testdata/"+clause+".txt", []byte(strings.Join(v.steps, "\n")+"\n=> "+v.broken+"\n"))
		})
	}
}
