package crashlog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"syscall"

	"pveha/internal/inert"
	"pveha/internal/ownfile"
)

// The limits for the saved traces of one daemon. The goroutine that has failed comes first in a trace.
const (
	maxTraces    = 5
	maxTraceSize = 256 << 10
)

// Traces are the stack traces of one daemon.
type Traces struct{ prefix string }

// TracesOf returns the traces of a daemon such as "pve-ha-lrm".
func TracesOf(stateDir, daemon string) Traces {
	return Traces{filepath.Join(TraceDir(stateDir), daemon)}
}

// TraceDir returns the directory with the traces of both daemons.
func TraceDir(stateDir string) string { return filepath.Join(stateDir, "crashes") }

// output is the file to which the runtime writes. It is empty while the daemon runs.
func (t Traces) output() string { return t.prefix + ".output" }

// Capture makes the runtime write the trace of this process to the disk if it crashes. It first saves and returns the
// trace that the previous process has left, if there is one. It may hang with the disk.
func (t Traces) Capture() (previous *Crash, err error) {
	if err := os.MkdirAll(filepath.Dir(t.prefix), 0o755); err != nil {
		return nil, err
	}
	ownfile.Clear(t.output())
	output, err := os.OpenFile(t.output(), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer output.Close()
	previous, trace := readTrace(t.output())
	if previous != nil {
		previous.Trace, err = t.save(previous, trace)
		err = errors.Join(err, output.Truncate(0))
	}
	return previous, errors.Join(err, debug.SetCrashOutput(output, debug.CrashOptions{}))
}

// Last returns the latest crash that has left a trace, in any boot, or nil. It may hang with the disk.
func (t Traces) Last() *Crash {
	for _, path := range slices.Backward(append(t.saved(), t.output())) {
		if crash, _ := readTrace(path); crash != nil {
			return crash
		}
	}
	return nil
}

// saved returns the paths of the saved traces, the oldest first.
func (t Traces) saved() []string {
	paths, _ := filepath.Glob(t.prefix + "-*.trace") // the pattern is valid
	return paths
}

func (t Traces) save(crash *Crash, trace []byte) (path string, err error) {
	for saved := t.saved(); len(saved) >= maxTraces; saved = saved[1:] {
		if err := os.Remove(saved[0]); err != nil {
			return "", err
		}
	}
	path = t.prefix + crash.Time.UTC().Format("-20060102-150405.000") + ".trace"
	if err := ownfile.WriteSynced(path, trace); err != nil {
		return "", err
	}
	return path, os.Chtimes(path, crash.Time, crash.Time)
}

// readTrace returns nil if the file is empty or cannot be read.
func readTrace(path string) (*Crash, []byte) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, nil
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, nil
	}
	trace, err := io.ReadAll(io.LimitReader(file, maxTraceSize))
	if err != nil || len(trace) == 0 {
		return nil, nil
	}
	return &Crash{Time: info.ModTime(), Cause: causeOf(trace), Trace: path}, trace
}

// causeOf returns the first line of a trace. The runtime prints the message of a fatal error before it begins to copy
// its output, so such a trace starts with an empty line.
func causeOf(trace []byte) string {
	line, _, _ := bytes.Cut(trace, []byte("\n"))
	if len(line) == 0 {
		return "a fatal error of the Go runtime"
	}
	return inert.Text(fmt.Sprintf("%.200s", line))
}
