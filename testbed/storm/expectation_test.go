package storm

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

// savedScenarios returns the scenarios in testdata by their names.
func savedScenarios(t *testing.T) map[string]*scenario.Scenario {
	t.Helper()
	files, err := filepath.Glob("testdata/*.storm")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	scenarios := map[string]*scenario.Scenario{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		h, err := Decode(bytes.NewReader(text))
		require.NoError(t, err, file)
		scenarios[strings.TrimSuffix(filepath.Base(file), ".storm")] = h
	}
	return scenarios
}

// Each saved scenario once violated an invariant.
func TestSavedScenarios(t *testing.T) {
	for name, h := range savedScenarios(t) {
		require.NotEmpty(t, h.Expected, "%s must say with 'expect' what it has to reach", name)
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, err := Search(h)
			require.NoError(t, err)
			require.NoError(t, Verify(h, r.Result), "seed %d\n%s", r.Seed, r.Log())
			if h.Breaks == "" && h.KnownIssue == nil {
				require.Empty(t, r.PerlFaults, "no line 'breaks' declares this\n%s", r.Log())
			}
		})
	}
}

func TestVerify(t *testing.T) {
	reset := &invariants.Violation{Invariant: invariants.NoReset, Text: "node1 is reset"}
	known := &scenario.KnownIssue{Invariant: "I8", Anchor: "resets"}
	journal := []cluster.Line{{At: time.Second, From: "node1/lrm", Text: "active"}, {At: 2 * time.Second, From: "node1/guest", Text: "vm:100 runs"}}
	for name, test := range map[string]struct {
		scenario scenario.Scenario
		result   Result
		want     string
	}{
		"no violation":           {},
		"violation":              {result: Result{Findings: invariants.Findings{Violation: reset}}, want: "node1 is reset"},
		"known issue":            {scenario: scenario.Scenario{KnownIssue: known}, result: Result{Findings: invariants.Findings{Violation: reset}}},
		"known issue is gone":    {scenario: scenario.Scenario{KnownIssue: known}, want: "remove it here and in docs/known-issues.md#resets"},
		"other violation":        {scenario.Scenario{KnownIssue: known}, Result{Findings: invariants.Findings{Violation: &invariants.Violation{Invariant: invariants.NotTwice}}}, "not the known issue I8"},
		"Perl fault":             {scenario: scenario.Scenario{Breaks: "I8"}, result: Result{Findings: invariants.Findings{PerlFaults: []invariants.Violation{*reset}}}},
		"Perl fault is gone":     {scenario: scenario.Scenario{Breaks: "I8"}, want: "missed its case"},
		"Perl fault is ours":     {scenario.Scenario{Breaks: "I8"}, Result{Findings: invariants.Findings{Violation: reset}}, "node1 is reset"},
		"lines in order":         {scenario: scenario.Scenario{Expected: []string{"lrm: active", "runs"}}, result: Result{Journal: journal}},
		"lines in another order": {scenario.Scenario{Expected: []string{"runs", "active"}}, Result{Journal: journal}, `no log line after 2 contains "active"`},
		"line is needed twice":   {scenario.Scenario{Expected: []string{"runs", "runs"}}, Result{Journal: journal}, "missed its case"},
	} {
		t.Run(name, func(t *testing.T) {
			err := Verify(&test.scenario, &test.result)
			if test.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, test.want)
			}
		})
	}
}

var replayCommand = regexp.MustCompile("`bin/pve-ha-storm replay testbed/storm/testdata/([a-z-]+)\\.storm`")

// Together with TestSavedScenarios, this checks that each command on the two pages shows its fault.
func TestKnownIssuesHaveTheirScenarios(t *testing.T) {
	scenarios := savedScenarios(t)
	for name, h := range scenarios {
		if h.KnownIssue != nil && h.KnownIssue.IsLimit {
			text, err := os.ReadFile(filepath.Join("testdata", name+".storm"))
			require.NoError(t, err)
			require.Regexp(t, `(?m)^(node|at) .*\bperl\b`, string(text), "%s has no Perl daemon, so it shows a known issue", name)
		}
	}
	for _, file := range []string{"docs/known-issues.md", "docs/design/limits.md"} {
		page, err := os.ReadFile(filepath.Join(root, file))
		require.NoError(t, err)
		require.NotContains(t, string(page), "fault-injection", "the scenario of a seed changes with the generator: save it as a scenario")
		anchor := ""
		for line := range strings.Lines(string(page)) {
			if strings.HasPrefix(line, "#") {
				anchor = strings.ToLower(strings.Join(strings.Fields(line)[1:], "-"))
			}
			match := replayCommand.FindStringSubmatch(line)
			if match == nil {
				require.NotContains(t, line, "pve-ha-storm")
				continue
			}
			h := scenarios[match[1]]
			require.NotNil(t, h, match[1])
			if h.KnownIssue == nil {
				require.NotEmpty(t, h.Breaks, "%s shows no fault", match[1])
			} else {
				require.Equal(t, file+"#"+anchor, h.KnownIssue.Link(), match[1])
			}
			delete(scenarios, match[1])
		}
	}
	for name, h := range scenarios {
		require.Nil(t, h.KnownIssue, "no page mentions %s", name)
	}
}
