package process

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"
)

// Go starts a program with vfork, and no other goroutine of a daemon runs until the kernel has opened that program.
// If its disk stalls, the watchdog expires. A protected process therefore executes only its own file, which is in
// memory. That child, the launcher, drops the settings of the daemon and then replaces itself with the program.

// self is the program of this process, even after an upgrade has removed it.
const self = "/proc/self/exe"

// startPatience is how long [StartSoon] waits for the program to be loaded.
const startPatience = time.Second

// Start is [exec.Cmd.Start] for daemons. Only the calling goroutine waits while the program is loaded, and the
// program inherits nothing of [Protect] and [RelaxTimers].
func Start(cmd *exec.Cmd) error { return start(cmd, time.Time{}) }

// StartSoon is [Start] for the goroutine that updates the watchdog. A program that is slow to load counts as started.
// If it then cannot be executed, the command exits with status 127.
func StartSoon(cmd *exec.Cmd) error { return start(cmd, time.Now().Add(startPatience)) }

// Run is [exec.Cmd.Run] by way of [Start].
func Run(cmd *exec.Cmd) error {
	if err := Start(cmd); err != nil {
		return err
	}
	return cmd.Wait()
}

// Output is [Run], and returns the standard output.
func Output(cmd *exec.Cmd) ([]byte, error) {
	var out bytes.Buffer
	cmd.Stdout = &out
	err := Run(cmd)
	return out.Bytes(), err
}

func start(cmd *exec.Cmd, deadline time.Time) error {
	if !protected.Load() && precise.Load() == 0 {
		return cmd.Start()
	}
	report, theirs, err := os.Pipe()
	if err != nil {
		return err
	}
	defer report.Close()

	// The arguments stay as they are, so a search for the command line finds the launcher too.
	const firstExtraFile = 3
	l := launch{report: firstExtraFile + len(cmd.ExtraFiles), slack: precise.Load(), oomScore: usualOOMScore.Load(), path: cmd.Path}
	cmd.Path = self
	cmd.Env = append(cmd.Environ(), launchVariable+"="+l.String())
	cmd.ExtraFiles = slices.Concat(cmd.ExtraFiles, []*os.File{theirs})
	err = cmd.Start()
	cmd.Path = l.path
	_ = theirs.Close() // nothing was written to it
	if err != nil {
		return err
	}
	if err := awaitExec(report, deadline); err != nil {
		_ = cmd.Wait() // the launcher has ended
		return &fs.PathError{Op: "fork/exec", Path: l.path, Err: err}
	}
	return nil
}

// awaitExec reads the report of a launcher: one byte when it runs, and an error number if the exec fails.
func awaitExec(report *os.File, deadline time.Time) error {
	_ = report.SetReadDeadline(deadline) // pipes support it
	said, err := io.ReadAll(report)
	hasEnded := err == nil
	switch {
	case len(said) > 1:
		return syscall.Errno(said[1])
	case hasEnded && len(said) == 0: // the Go runtime aborts if it cannot create its threads
		return fmt.Errorf("the new process ended at once: %w", syscall.EAGAIN)
	}
	return nil
}
