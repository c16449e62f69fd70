package pmxcfsio_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

func TestClusterLog(t *testing.T) {
	t.Run("error reaches the cluster log of another node", func(t *testing.T) {
		b := newBed(t, realClock, 0)
		require.NoError(t, b.fs(t, "node1", b.client(t, "node1")).LogError(t.Context(), "pve-ha-crm", "not carried out"))
		log, err := b.client(t, "node2").ClusterLog(t.Context(), "", 0)
		require.NoError(t, err)
		require.Contains(t, string(log), `"msg": "not carried out"`)
		require.ErrorIs(t, b.fs(t, "node1", nil).LogError(t.Context(), "pve-ha-crm", "lost"), pmxcfsio.ErrNoIPC)
	})

	t.Run("line has the priority of its level", func(t *testing.T) {
		b := newBed(t, realClock, 0)
		client := b.client(t, "node1")
		fs := b.fs(t, "node1", client)
		for level, want := range map[ha.Level]string{ha.LevelErr: "3", ha.LevelWarning: "4", ha.LevelNotice: "5", "": "6"} {
			require.NoError(t, fs.Log(t.Context(), "pve-ha-crm", ha.Entry{Level: level, Text: "a line"}))
			log, err := client.ClusterLog(t.Context(), "", 1)
			require.NoError(t, err)
			require.Contains(t, string(log), `"pri": `+want+",")
		}
	})

	// One entry that is not JSON makes the whole log unreadable, on every node.
	t.Run("no text damages the cluster log", func(t *testing.T) {
		b := newBed(t, realClock, 0)
		fs, reader := b.fs(t, "node1", b.client(t, "node1")), b.client(t, "node2")
		newest := func(text string) string {
			require.NoError(t, fs.LogError(t.Context(), "pve-ha-crm", text))
			data, err := reader.ClusterLog(t.Context(), "", 1)
			require.NoError(t, err)
			var log struct{ Data []struct{ Msg string } }
			require.NoError(t, json.Unmarshal([]byte(strings.TrimRight(string(data), "\x00")), &log), "%s", data)
			return log.Data[0].Msg
		}
		require.Equal(t, `command '{'task':'a?b'}'`, newest(`command "{\"task\":\"a\b\"}"`))
		for _, piece := range []string{`\`, `"`, `\"`, `\\"`, "\u00fc", "\xff", "\n"} {
			for shift := range 6 { // a long text is cut at any place of an escape
				require.NotEmpty(t, newest(strings.Repeat("x", shift)+strings.Repeat(piece, 3000)))
			}
		}
	})
}
