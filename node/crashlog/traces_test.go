package crashlog

import (
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var endings = map[string]func(){
	"panic": func() { panic("a defect\n" + strings.Repeat("x", maxTraceSize)) },
	"fatal": new(sync.Mutex).Unlock,
	"kill":  func() { syscall.Kill(os.Getpid(), syscall.SIGKILL) },
}

func TestMain(m *testing.M) {
	if end := endings[os.Getenv("TEST_ENDING")]; end != nil {
		TracesOf(".", "daemon").Capture()
		end()
	}
	os.Exit(m.Run())
}

// crashIn runs a process that crashes, and returns what its successor finds.
func crashIn(t *testing.T, dir, ending string) *Crash {
	program, err := os.Executable()
	require.NoError(t, err)
	child := exec.Command(program)
	child.Dir = dir
	child.Env = append(os.Environ(), "TEST_ENDING="+ending)
	require.Error(t, child.Run())
	crash, err := TracesOf(dir, "daemon").Capture()
	require.NoError(t, err)
	require.NoError(t, debug.SetCrashOutput(nil, debug.CrashOptions{}))
	return crash
}

func TestSuccessorTellsCrashesApart(t *testing.T) {
	dir := t.TempDir()
	require.Equal(t, "panic: a defect", crashIn(t, dir, "panic").Cause)
	fatal := crashIn(t, dir, "fatal")
	require.Contains(t, fatal.Cause, "fatal error")
	trace, err := os.ReadFile(fatal.Trace)
	require.NoError(t, err)
	require.Contains(t, string(trace), "crashlog.TestMain")
	require.Nil(t, crashIn(t, dir, "kill"))
	require.Equal(t, fatal, TracesOf(dir, "daemon").Last())
}

func TestTracesAreBounded(t *testing.T) {
	dir := t.TempDir()
	for range 2 * maxTraces {
		info, err := os.Stat(crashIn(t, dir, "panic").Trace)
		require.NoError(t, err)
		require.EqualValues(t, maxTraceSize, info.Size())
	}
	require.LessOrEqual(t, len(TracesOf(dir, "daemon").saved()), maxTraces)
}

func TestRareCrashesDoNotAddUp(t *testing.T) {
	var state State
	for day := range 2 * maxCrashes {
		require.Equal(t, 1, state.Add(Crash{Time: time.Unix(0, 0).AddDate(0, 0, day)}))
	}
	require.Len(t, state.Crashes, maxCrashes)
}
