package bed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// runVariable is the environment variable with the name of the run, for the process in
// the new namespaces.
const runVariable = "PVEHA_BED_RUN"

// leftoverPrefix is the prefix for everything that the kernel does not remove with the
// namespaces of a run. The name of the run follows.
const leftoverPrefix = "pveha-bed-"

// isolate runs this program again in new PID, mount, network and IPC namespaces, and
// returns the exit code. When the first process of a run ends, even by a signal, the
// kernel ends all its processes, mounts, networks and shared memory. Only an empty
// directory and control groups remain. They are removed here, or by the next run if this
// process was killed.
func isolate() int {
	removeLeftovers()
	dir, err := os.MkdirTemp("", leftoverPrefix)
	if err != nil {
		return complain("%v", err)
	}
	run := strings.TrimPrefix(filepath.Base(dir), leftoverPrefix)
	alive, err := lockDir(dir)
	if err != nil {
		return complain("%v", err)
	}
	defer alive.Close()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, unix.SIGINT, unix.SIGTERM, unix.SIGHUP)
	// Make may be killed and cannot report it. This thread must stay alive, because the
	// kernel kills the whole run when its parent thread ends.
	runtime.LockOSThread()
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGTERM), 0, 0, 0); err != nil {
		return complain("%v", err)
	}
	tests := exec.Command("/proc/self/exe", os.Args[1:]...)
	tests.Stdin, tests.Stdout, tests.Stderr = os.Stdin, os.Stdout, os.Stderr
	tests.Env = append(os.Environ(), runVariable+"="+run)
	tests.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: unix.CLONE_NEWPID | unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWIPC,
		Pdeathsig:  unix.SIGKILL,
	}
	if err := tests.Start(); err != nil {
		return complain("new namespaces: %v", err)
	}
	ended := make(chan struct{})
	go func() {
		_ = tests.Wait() // the exit code is read below
		close(ended)
	}()
	end := func(why any) {
		fmt.Fprintf(os.Stderr, "%v: ending the clusters\n", why)
		_ = tests.Process.Kill() // it may have just ended
		<-ended
	}
	select {
	case <-ended:
	case s := <-signals:
		end(s)
	case <-interruptOfParent():
		end("the parent was interrupted")
	}
	removeRun(run)
	if code := tests.ProcessState.ExitCode(); code >= 0 {
		return code
	}
	return 1
}

// interruptOfParent returns a channel that is closed when the parent process no longer
// catches SIGINT. If GNU make receives this signal directly and not from a terminal, it
// does not tell its children and waits for them. But first it resets the handler of the
// signal.
func interruptOfParent() <-chan struct{} {
	interrupted := make(chan struct{})
	file := fmt.Sprintf("/proc/%d/status", os.Getppid())
	if catchesInterrupt(file) {
		go func() {
			for catchesInterrupt(file) {
				time.Sleep(time.Second)
			}
			close(interrupted)
		}()
	}
	return interrupted
}

var caughtSignals = regexp.MustCompile(`(?m)^SigCgt:\s*([0-9a-f]+)$`)

// catchesInterrupt reports whether a process has a handler for SIGINT, from its status
// file.
func catchesInterrupt(file string) bool {
	status, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	caught := caughtSignals.FindSubmatch(status)
	if caught == nil {
		return false
	}
	set, err := strconv.ParseUint(string(caught[1]), 16, 64)
	return err == nil && set&(1<<(unix.SIGINT-1)) != 0
}

// enter prepares the namespaces of a run from inside. It returns a directory in memory
// that is removed with them.
func enter(run string) (dir string, err error) {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return "", fmt.Errorf("keep mounts to ourselves: %w", err)
	}
	if err := unix.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return "", fmt.Errorf("mount /proc: %w", err)
	}
	dir = runDir(run)
	// /run has the network namespaces of ip(8) and the state of systemd-nspawn,
	// /dev/shm the shared memory of the cluster file system.
	for _, dir := range []string{"/run", "/dev/shm", dir} {
		if err := unix.Mount("pveha-bed", dir, "tmpfs", 0, ""); err != nil {
			return "", fmt.Errorf("mount %s: %w", dir, err)
		}
	}
	return dir, ip("link set lo up")
}

func runDir(run string) string { return filepath.Join(os.TempDir(), leftoverPrefix+run) }

// groupOf returns the name of a control group of a run.
func groupOf(run, name string) string { return leftoverPrefix + run + "-" + name }

// lockDir takes the lock of a run, which lasts as long as the process. A process ID
// would not show whether a run is active, because other namespaces have their own IDs.
func lockDir(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// removeLeftovers removes what earlier runs could not remove.
func removeLeftovers() {
	dirs, _ := filepath.Glob(runDir("*")) // the pattern is valid
	for _, dir := range dirs {
		if lock, err := lockDir(dir); err == nil {
			removeRun(strings.TrimPrefix(filepath.Base(dir), leftoverPrefix))
			_ = lock.Close() // the directory no longer exists
		}
	}
}

// removeRun removes the control groups of a finished run, and then its empty directory,
// which the next run needs to find the rest.
func removeRun(run string) {
	for _, dir := range controllers() {
		groups, _ := filepath.Glob(filepath.Join(dir, leftoverPrefix+run+"-*")) // the pattern is valid
		for _, group := range groups {
			if err := removeGroup(group); err != nil {
				complain("left behind: %v", err)
				return
			}
		}
	}
	if err := os.Remove(runDir(run)); err != nil {
		complain("left behind: %v", err)
	}
}
