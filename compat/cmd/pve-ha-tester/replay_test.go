package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/node/recorder"
)

const failover = "../../../crm/replay/testdata/failover.history"

func saved(t *testing.T, data []byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "night.history")
	require.NoError(t, os.WriteFile(name, data, 0o600))
	return name
}

func TestReplay(t *testing.T) {
	status, stdout, stderr := invoke("replay", failover)
	require.Equal(t, "rounds played: 25, not played: 0; decisions: 43, different: 0\n", stdout+stderr)
	require.Equal(t, exitOK, status)

	// As if the master had recovered the guests without fencing.
	events, err := readExport(failover)
	require.NoError(t, err)
	for i := range events {
		events[i].Round = bytes.Replace(events[i].Round, []byte(`"dead":{"node2":true}`), []byte(`"dead":{}`), 1)
	}
	var changed bytes.Buffer
	require.NoError(t, recorder.Export(&changed, events))
	status, stdout, _ = invoke("replay", saved(t, changed.Bytes()))
	require.Equal(t, exitFailed, status)
	require.Regexp(t, `node3: vm:100 differs, from: fence on node2\n.*  recorded: started on node1\n.*  replayed: fence on node2\n`, stdout)
	require.Contains(t, stdout, "different: 3\n")
}

func TestReplayOfWhatCannotBePlayed(t *testing.T) {
	whole, err := os.ReadFile(failover)
	require.NoError(t, err)
	for want, name := range map[string]string{
		"not a file from 'ha-manager history --export'": saved(t, []byte("vm: 100\n")),
		"has no round that can be played":               saved(t, whole[:2000]),
		"no such file":                                  "missing",
		"wants one file":                                "--all",
	} {
		status, _, stderr := invoke("replay", name)
		require.Equal(t, exitUsage, status)
		require.Contains(t, stderr, want)
	}
	whole[bytes.LastIndex(whole, []byte("round/services"))]++
	status, stdout, _ := invoke("replay", saved(t, whole))
	require.Equal(t, exitOK, status)
	require.Contains(t, stdout, "events are missing (damaged)")
	require.Contains(t, stdout, "a round is not played: a part of its inputs is missing in the record")
}
