package process

import (
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func useLauncher(t *testing.T) {
	protected.Store(true)
	t.Cleanup(func() {
		protected.Store(false)
		usualOOMScore.Store(0)
	})
}

func TestLauncherLeavesNoTrace(t *testing.T) {
	extra, err := os.Open(os.DevNull)
	require.NoError(t, err)
	defer extra.Close()
	describe := func() string {
		cmd := exec.Command("sh", "-c", "cat /proc/$$/cmdline; env; ls /proc/$$/fd; pwd; ulimit -n")
		cmd.Args[0] = "another name"
		cmd.Env, cmd.Dir, cmd.ExtraFiles = []string{"A=b c"}, "/", []*os.File{extra}
		out, err := Output(cmd)
		require.NoError(t, err)
		return string(out)
	}
	direct := describe()
	useLauncher(t)
	require.Equal(t, direct, describe())
}

func TestLauncherRestoresTheOOMScore(t *testing.T) {
	useLauncher(t)
	usualOOMScore.Store(1000) // raising it needs no privilege
	out, err := Output(exec.Command("cat", oomScoreFile))
	require.NoError(t, err)
	require.Equal(t, "1000", strings.TrimSpace(string(out)))
}

func TestLauncherReportsAFailedExec(t *testing.T) {
	useLauncher(t)
	err := Start(exec.Command("/no such/program"))
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.ErrorContains(t, err, "/no such/program")
}

func TestLaunchedProgramEndsWithItsParent(t *testing.T) {
	useLauncher(t)
	cmd := exec.Command("sleep", "60")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	var parent func()
	parent = func() {
		runtime.LockOSThread() // the thread ends with this goroutine, unless it is the first one
		if syscall.Gettid() == os.Getpid() {
			go parent()
			return
		}
		started <- Start(cmd)
	}
	go parent()
	require.NoError(t, <-started)
	require.EqualError(t, cmd.Wait(), "signal: killed")
}

func TestSlowExecCountsAsStartedAndADeadLauncherDoesNot(t *testing.T) {
	report, theirs, err := os.Pipe()
	require.NoError(t, err)
	defer report.Close()
	require.NoError(t, awaitExec(report, time.Now()))
	require.NoError(t, theirs.Close())
	require.ErrorIs(t, awaitExec(report, time.Time{}), syscall.EAGAIN)
}

func TestReservedThreadsStay(t *testing.T) {
	require.NoError(t, reserveThreads(DaemonThreads))
	threads, err := os.ReadDir("/proc/self/task")
	require.NoError(t, err)
	require.Greater(t, len(threads), DaemonThreads)
}
