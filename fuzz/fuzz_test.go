package fuzz

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse"
	"pveha/testbed/kit/await"
)

// addVectors seeds f with the recorded inputs of one kind.
func addVectors(f *testing.F, kind string) {
	f.Helper()
	for _, file := range []string{"vectors.jsonl", "5.2.5.jsonl"} {
		eachRecord(f, "../compat/testdata/formats/"+file, func(line []byte) {
			var vector struct{ Kind, Input string }
			require.NoError(f, json.Unmarshal(line, &vector))
			if vector.Kind == kind {
				f.Add([]byte(vector.Input))
			}
		})
	}
}

// addStates seeds f with the recorded states of a file.
func addStates(f *testing.F, file string) {
	f.Helper()
	eachRecord(f, "../compat/testdata/status/examples.jsonl", func(line []byte) {
		var state struct{ File, Data string }
		require.NoError(f, json.Unmarshal(line, &state))
		if filepath.Base(state.File) == file {
			f.Add([]byte(state.Data))
		}
	})
}

func eachRecord(f *testing.F, path string, do func(line []byte)) {
	f.Helper()
	data, err := os.ReadFile(path)
	require.NoError(f, err)
	lines := bufio.NewScanner(bytes.NewReader(data))
	lines.Buffer(nil, len(data)+1)
	for lines.Scan() {
		do(lines.Bytes())
	}
	require.NoError(f, lines.Err())
}

// Memory limits of a parser for an input. The worst input for its size has a section
// for every five bytes, each with its entry.
const (
	bytesPerByte = 2048
	bytesAlways  = 4 << 20
)

// bounded runs parse and fails if it uses too much memory for the size of its input, or
// never ends.
func bounded(t *testing.T, input []byte, parse func()) {
	t.Helper()
	// A panic ends the process, so the fuzzer saves the input.
	hangs := time.AfterFunc(await.Limit, func() { panic(fmt.Sprintf("%d bytes of input are still parsed", len(input))) })
	defer hangs.Stop()
	before := allocated()
	parse()
	if used := allocated() - before; used > uint64(bytesAlways+bytesPerByte*len(input)) {
		t.Fatalf("%d bytes of input took %d bytes of memory", len(input), used)
	}
}

// allocated returns how many bytes this process has allocated so far.
func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// useProblems generates every text of every problem.
func useProblems(t *testing.T, problems []cfgparse.Problem) {
	t.Helper()
	for i := range problems {
		p := &problems[i]
		require.NotEmpty(t, p.Warning())
		require.NotEmpty(t, p.Error())
		_ = p.Message() + p.Reason() + p.Context() + p.File() + p.Section() + p.Key()
	}
}
