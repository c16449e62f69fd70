package watchdogmux

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"

	"golang.org/x/sys/unix"

	"pveha/internal/process"
)

// realtimePriority is in the middle of the range: above everything that is not
// real-time, and equal to corosync and the kernel's own interrupt threads.
const realtimePriority = 50

// Harden locks the process in memory and gives it real-time priority, so that it feeds
// the watchdog even on an overloaded machine. Errors are returned, but the daemon works
// without these settings.
func Harden() error {
	return errors.Join(lockMemory(), raisePriority())
}

// lockMemory locks every page once it has been used, and the program itself right away.
// Locking everything that is mapped, as a plain mlockall does, would make the 64 MB
// that the Go heap reserves resident.
func lockMemory() error {
	if err := unix.Mlockall(unix.MCL_CURRENT | unix.MCL_FUTURE | unix.MCL_ONFAULT); err != nil {
		return fmt.Errorf("cannot lock memory: %w", os.NewSyscallError("mlockall", err))
	}
	for _, r := range process.ProgramRanges() {
		if _, _, errno := unix.Syscall(unix.SYS_MLOCK, r.Start, r.End-r.Start, 0); errno != 0 {
			return fmt.Errorf("cannot lock the program in memory: %w", os.NewSyscallError("mlock", errno))
		}
	}
	return nil
}

// raisePriority gives every thread real-time priority, because the goroutine that feeds
// the device may have to wait for any of them. New threads inherit it from the thread
// that starts them.
func raisePriority() error {
	for seen := map[int]bool{}; ; {
		tasks, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return fmt.Errorf("cannot list threads: %w", err)
		}
		found := false
		for _, task := range tasks {
			tid, err := strconv.Atoi(task.Name())
			if err != nil || seen[tid] {
				continue
			}
			seen[tid], found = true, true
			attr := unix.SchedAttr{Policy: unix.SCHED_RR, Priority: realtimePriority}
			if err := unix.SchedSetAttr(tid, &attr, 0); err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("cannot get real-time priority: %w", os.NewSyscallError("sched_setattr", err))
			}
		}
		if !found {
			return nil
		}
	}
}

const journalctl = "/bin/journalctl"

// SyncSystemJournal makes journald write to disk, and waits for it. The child process
// gets normal priority.
func SyncSystemJournal() {
	cmd := exec.Command(journalctl, "--sync")
	if err := process.Start(cmd); err != nil {
		return
	}
	_ = unix.SchedSetAttr(cmd.Process.Pid, &unix.SchedAttr{Policy: unix.SCHED_NORMAL}, 0)
	_ = cmd.Wait()
}
