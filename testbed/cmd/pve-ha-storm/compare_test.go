package main

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCompareRejectsWrongUsage(t *testing.T) {
	for _, args := range [][]string{
		{"compare", "earthquake"},
		{"compare", "--combinations", "--match", "earthquake"},
		{"compare", "--combinations", "--match", "("},
		{"compare", "--combinations", "more"},
		{"compare-random", "--stack", "other"},
		{"compare-random", "--scenarios", "0"},
		{"compare-random", "more"},
	} {
		status, _, stderr := command(args...)
		require.Equal(t, exitUsage, status, args)
		require.NotEmpty(t, stderr, args)
	}
}

func TestComparePrintsTheNamedEvent(t *testing.T) {
	status, stdout, stderr := command("compare", "guest-crash")
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "| a guest crashes |")
	require.NotContains(t, stdout, "blackout")
}

func TestCompareRandomPlaysBothStacks(t *testing.T) {
	dir := t.TempDir()
	status, stdout, stderr := command("compare-random", "--histories", "1", "--qdevice", "--keep", dir)
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "perl: 1 scenarios")
	require.Contains(t, stdout, "native: 1 scenarios, 0 with a double run")
	require.FileExists(t, filepath.Join(dir, "native-1.storm"))
}

func TestCompareCombinations(t *testing.T) {
	status, stdout, stderr := command("compare", "--combinations", "--match", "^3-nodes-dies-2-guest", "--sample", "3", "--jobs", "2")
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "\n| 3-nodes | 3 | ")
	require.Contains(t, stdout, "\n| all | 3 | ")
}
