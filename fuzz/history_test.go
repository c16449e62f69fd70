package fuzz

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/timeline"
	"pveha/internal/history"
	"pveha/node/recorder"
)

// withSums makes a frame of each line that begins with '{'. The fuzzer would not find the sums.
func withSums(raw []byte) (data []byte) {
	for line := range bytes.Lines(raw) {
		if line[0] == '{' {
			data = fmt.Appendf(data, "\x1e%08x ", crc32.ChecksumIEEE(bytes.TrimSpace(line)))
		}
		data = append(data, line...)
	}
	return data
}

// Whatever a segment or an export has, it is read and told, and a frame after it is not lost.
func FuzzHistory(f *testing.F) {
	export, err := os.ReadFile("../crm/replay/testdata/failover.history")
	require.NoError(f, err)
	for lines := range slices.Chunk(slices.Collect(bytes.Lines(export)), 25) {
		var seed []byte
		for _, line := range lines {
			seed = append(seed, line[bytes.IndexByte(line, '{'):]...)
		}
		f.Add(seed, int64(0))
	}
	f.Add(export[:1000], int64(1<<60))
	f.Add([]byte(`{"history":2}`), int64(0))
	f.Add([]byte(`{"seq":1,"time":1,"kind":"file","file":{"name":"f","edits":[{"from":9,"lines":-1}]}}`+"\n"+`{"seq":9,"time":1,"kind":"loss"`), int64(2))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, raw []byte, since int64) {
		data, filter := withSums(raw), recorder.Filter{Since: history.Time(since)}
		last := history.Event{Seq: 1 << 62, Time: 1<<63 - 1, Kind: history.KindMaster, By: "node1/ha-manager", Node: "the last"}
		var tail bytes.Buffer
		require.NoError(t, recorder.Export(&tail, []history.Event{last}))
		path := filepath.Join(dir, "ha-manager-1.rec")
		require.NoError(t, os.RemoveAll(path))
		require.NoError(t, os.WriteFile(path, append(data, tail.Bytes()...), 0o600))

		var events []history.Event
		bounded(t, raw, func() { events, err = recorder.Read(dir, filter) })
		require.NoError(t, err)
		if !slices.ContainsFunc(events, func(e history.Event) bool { return e.Node == last.Node }) {
			require.Regexp(t, `(?i)history|\\u`, string(raw), "only the label of a later format ends a segment")
		}
		timeline.Build(events)

		if bytes.HasPrefix(data, []byte("\x1f\x8b")) {
			return // gzip may give much more than it takes
		}
		bounded(t, raw, func() { events, err = recorder.Decode(bytes.NewReader(data), filter) })
		if err != nil {
			require.ErrorIs(t, err, recorder.ErrNoExport)
		}
		timeline.Build(events)
		require.NoError(t, recorder.Export(&bytes.Buffer{}, events))
	})
}
