package recorder

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/history"
	"pveha/testbed/kit/released"
)

// requireWhole requires that events have all that the lines of files have, apart from their labels.
func requireWhole(t *testing.T, stored []byte, events []history.Event) {
	lines := slices.DeleteFunc(slices.Collect(bytes.Lines(stored)), func(line []byte) bool { return bytes.Contains(line, []byte(`{"history":`)) })
	require.Len(t, events, len(lines))
	for i := range events {
		var again bytes.Buffer
		encoder := json.NewEncoder(&again)
		encoder.SetEscapeHTML(false)
		require.NoError(t, encoder.Encode(&events[i]))
		released.Whole(t, lines[i][len("\x1e00000000 "):], again.Bytes())
		require.Contains(t, history.Kinds, events[i].Kind)
	}
}

func TestReleasedRecord(t *testing.T) {
	released.Dirs(t, "history*", func(t *testing.T, dir string) {
		names, err := filepath.Glob(dir + "/*.rec")
		require.NoError(t, err)
		var stored []byte
		for _, name := range names {
			data, err := os.ReadFile(name)
			require.NoError(t, err)
			stored = append(stored, data...)
		}
		b := newBed(t)
		b.dir, b.cfg.Dir = dir, dir
		events := b.read(Filter{})
		requireWhole(t, stored, events)
		require.Contains(t, texts(t, events), "ha/manager_status")

		b.run(events[len(events)-1].By.Program())
		require.Equal(t, brief(events)+" start stop", brief(b.read(Filter{})), "today's daemon goes on")
	})
}

func TestReleasedExport(t *testing.T) {
	released.Files(t, "*.export", func(t *testing.T, stored []byte) { requireWhole(t, stored, decoded(t, stored)) })
}
