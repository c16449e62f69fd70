package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCombinationsAreComparedWithTheGoldenFile(t *testing.T) {
	const name = "2-nodes-cut80-2-guest-1-after-30"
	dir := t.TempDir()
	file := filepath.Join(dir, "golden")
	play := func(wantStatus int, args ...string) string {
		t.Helper()
		status, stdout, stderr := command(append([]string{"combinations", "--golden", file, "--match", "^" + name + "$"}, args...)...)
		require.Equal(t, wantStatus, status, stdout+stderr)
		return stdout + stderr
	}
	read := func() string {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(text)
	}
	require.Contains(t, play(exitBroken), "no such file")
	require.Contains(t, play(exitOK, "--update"), "1 not in the file")
	accepted := read()
	require.Regexp(t, name+` [0-9,]+ resets=1\n`, accepted)
	require.Contains(t, play(exitOK, "--seed", "7"), "1 unchanged")

	withoutReset := regexp.MustCompile(` resets=1`).ReplaceAllString(accepted, "")
	require.NoError(t, os.WriteFile(file, []byte(withoutReset), 0o600))
	require.Contains(t, play(exitBroken, "--keep", dir), name+": worse: ")
	require.FileExists(t, filepath.Join(dir, name+"-native.storm"))
	require.Equal(t, withoutReset, read())
	require.Contains(t, play(exitOK, "--update"), name+": worse: ")
	require.Equal(t, accepted, read())

	require.NoError(t, os.WriteFile(file, nil, 0o600))
	require.Contains(t, play(exitBroken), name+": not in the file: ")
}

func TestShardsOfAnUpdateAddUp(t *testing.T) {
	update := func(shards ...string) string {
		file := filepath.Join(t.TempDir(), "golden")
		for _, shard := range shards {
			status, _, stderr := command("combinations", "--update", "--golden", file, "--match", "^2-nodes-guest-1-guest-2-", "--shard", shard, "--jobs", "2")
			require.Equal(t, exitOK, status, stderr)
		}
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(text)
	}
	require.Equal(t, update("1/1"), update("2/2", "1/2"))
}

func TestEmptySelectionNamesItsCause(t *testing.T) {
	status, _, stderr := command("combinations", "--match", "^none$")
	require.NotEqual(t, exitOK, status)
	require.Contains(t, stderr, `no combination matches "^none$"`)

	status, _, stderr = command("combinations", "--match", "^2-nodes-cut80-2-guest-1-after-30$", "--shard", "2/2")
	require.NotEqual(t, exitOK, status)
	require.Contains(t, stderr, "shard 2/2 is empty: the number of matching combinations is 1")
}
