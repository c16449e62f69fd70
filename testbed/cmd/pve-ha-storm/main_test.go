package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func command(args ...string) (status int, stdout, stderr string) {
	var out, errs bytes.Buffer
	status = run(args, &out, &errs)
	return status, out.String(), errs.String()
}

func TestWrongUsage(t *testing.T) {
	for _, args := range [][]string{{"--what"}, {"--mode", "other"}, {"more"}, {"replay", "nowhere"}, {"--shard", "1/2"}, {"--systematic", "--shard", "3/2"}} {
		status, _, stderr := command(args...)
		require.Equal(t, exitUsage, status, args)
		require.NotEmpty(t, stderr, args)
	}
	status, stdout, _ := command("--help")
	require.Equal(t, exitOK, status)
	require.Equal(t, usage, stdout)
}

func TestReplayPrintsEvents(t *testing.T) {
	name := filepath.Join(t.TempDir(), "one.storm")
	require.NoError(t, os.WriteFile(name, []byte("node node1 native native\nguest vm:100 node1 started\nend 120\n"), 0o600))
	status, stdout, stderr := command("replay", name)
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "node1/guest: vm:100 runs")
	require.Contains(t, stdout, "nothing was broken")
}

func TestSurveyCountsTheSeeds(t *testing.T) {
	const scenario = "node node1 native native\nsteady 3\nguest vm:100 node1 started\nend 60\n"
	for line, want := range map[string]string{
		"expect vm:100 runs":   "2 of 2 seeds reach the case, 0 broken",
		"expect no such line":  "0 of 2 seeds reach the case, 0 broken",
		"at 1 must-run vm:100": "0 of 2 seeds reach the case, 2 broken",
	} {
		name := filepath.Join(t.TempDir(), "one.storm")
		require.NoError(t, os.WriteFile(name, []byte(scenario+line), 0o600))
		_, stdout, _ := command("survey", "--seeds", "2", name)
		require.Contains(t, stdout, want)
	}
}

func TestSweepSaysHowMuchItPlayed(t *testing.T) {
	_, stdout, _ := command("--hours", "1", "--mode", "native", "--benign", "--keep", t.TempDir())
	require.Contains(t, stdout, "native, benign: ")
	require.Contains(t, stdout, "hours a minute of processor time")
}

func TestReplayFailsWithAKnownIssueOrAMissedCase(t *testing.T) {
	const scenario = "node node1 native native\nguest vm:100 node1 stopped\nend 120\n"
	for lines, want := range map[string]string{
		"at 100 must-run vm:100\nknown-issue I6 down": "this is a known issue, see docs/known-issues.md#down",
		"at 100 must-run vm:100\nlimit I6 down":       "this is a limit of mixed clusters, see docs/design/limits.md#down",
		"known-issue I6 down":                         "the known issue I6 has not occurred",
		"expect vm:100 runs":                          "the run has missed its case",
	} {
		name := filepath.Join(t.TempDir(), "one.storm")
		require.NoError(t, os.WriteFile(name, []byte(scenario+lines), 0o600))
		status, stdout, _ := command("replay", name)
		require.Equal(t, exitBroken, status, lines)
		require.Contains(t, stdout, want)
		require.NotContains(t, stdout, "nothing was broken")
	}
}
