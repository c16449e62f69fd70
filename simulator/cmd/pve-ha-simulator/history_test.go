package main

import (
	"bytes"
	"io"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHistoryIsServed(t *testing.T) {
	p := start(t, "--history", "../../../crm/replay/testdata/failover.history", t.TempDir())
	answer, err := p.http.Get(p.base + "/api/history")
	require.NoError(t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, answer.StatusCode)
	require.Contains(t, string(body), "node2 lost")
}

func TestWrongHistoryLeavesNoDirectory(t *testing.T) {
	for file, want := range map[string]string{
		"main.go": "main.go: not a file from 'ha-manager history --export'",
		"missing": "open missing: no such file",
		".":       "is a directory",
	} {
		dir := filepath.Join(t.TempDir(), "new")
		var stderr bytes.Buffer
		require.Equal(t, exitFailed, run([]string{"--history", file, dir}, io.Discard, &stderr))
		require.Contains(t, stderr.String(), want)
		require.NoDirExists(t, dir)
	}
	require.Equal(t, exitUsage, run([]string{"--history", ""}, io.Discard, io.Discard))
	require.Equal(t, exitUsage, run([]string{"--history", "a", "--history", "b"}, io.Discard, io.Discard))
}
