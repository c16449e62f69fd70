package daemon

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// backgroundEnv tells a process that it is the daemon in the background and has
// inherited the files below.
const backgroundEnv = "PVE_HA_BACKGROUND"

// inherited are the files that the background daemon gets from the process that started
// it.
type inherited struct {
	lock   *os.File // of the pid file
	report *os.File // the result of the start is written here
}

// Descriptor numbers of the inherited files, after the standard ones.
const (
	lockFD   = 3
	reportFD = 4
)

// started is what the daemon reports when it is ready. Any other text is the error.
const started = "started"

// background starts the daemon in a new process, and returns when it is ready or has
// failed. Go cannot fork, so it runs this program again.
func (c *command) background(lock *os.File) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("can't put server into background - %w", err)
	}
	answer, report, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("can't put server into background - %w", err)
	}
	defer answer.Close()
	cmd := exec.Command(program)
	cmd.Args = []string{c.Name, "start"} // as ps shows it
	cmd.Env = append(os.Environ(), backgroundEnv+"=1")
	cmd.ExtraFiles = []*os.File{lockFD - 3: lock, reportFD - 3: report}
	// Keep the standard error: under systemd it is the journal, and the only place
	// where the output of a crash goes.
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err = errors.Join(cmd.Start(), report.Close())
	if err != nil {
		return fmt.Errorf("can't put server into background - %w", err)
	}
	text, err := io.ReadAll(answer)
	if err == nil && string(text) == started {
		return cmd.Process.Release()
	}
	ended := cmd.Wait() // it has failed, or it closed the pipe and is about to exit
	if reason := strings.TrimSpace(string(text)); reason != "" {
		return errors.New(reason)
	}
	return fmt.Errorf("the server ended before it was ready: %w", errors.Join(err, ended))
}

// takeBackground returns the inherited files if this process is to be the daemon in the
// background, and nil otherwise. It clears the environment variable, so that child
// processes do not inherit it.
func takeBackground(getenv func(string) string) *inherited {
	if getenv(backgroundEnv) == "" {
		return nil
	}
	_ = os.Unsetenv(backgroundEnv) // fails only for an invalid name
	unix.CloseOnExec(lockFD)
	unix.CloseOnExec(reportFD)
	return &inherited{lock: os.NewFile(lockFD, "lock"), report: os.NewFile(reportFD, "report")}
}

// becomeDaemon runs the daemon in the background process.
func (c *command) becomeDaemon(files *inherited) int {
	defer files.lock.Close()
	reported := false
	ready := func(err error) {
		if reported {
			return
		}
		reported = true
		text := started
		if err != nil {
			text = err.Error()
		}
		// The parent may be gone; the daemon works without it.
		_, _ = io.WriteString(files.report, text)
		_ = files.report.Close()
	}
	return c.serve(serving{ready: ready})
}

// foreground runs the daemon in this process.
func (c *command) foreground(debug bool) int {
	var failure error
	code := c.serve(serving{
		debug:  debug,
		notify: c.Getenv("NOTIFY_SOCKET"),
		ready:  func(err error) { failure = err },
	})
	if failure != nil {
		return c.fail(fmt.Errorf("start failed - %w", failure))
	}
	return code
}
