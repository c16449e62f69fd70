// Package terminal asks the administrator a question, without ever blocking an unattended installation.
package terminal

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// IsAttended reports whether somebody can see a question and answer it. A job in the background cannot ask, because
// the kernel would stop it when it reads.
func IsAttended(in, out *os.File) bool {
	// debconf accepts the name of a frontend in any case.
	if strings.EqualFold(os.Getenv("DEBIAN_FRONTEND"), "noninteractive") {
		return false
	}
	return isInForeground(in) && isInForeground(out)
}

// isInForeground reports whether the file is the terminal of this process, and the process is in its foreground.
func isInForeground(f *os.File) bool {
	group, err := unix.IoctlGetUint32(int(f.Fd()), unix.TIOCGPGRP)
	return err == nil && int(group) == unix.Getpgrp()
}

// Dialog asks questions on a terminal for which [IsAttended] holds.
type Dialog struct {
	In  *os.File
	Out io.Writer
	// Timeout is how long a question waits, because an installation may have a terminal that nobody watches.
	Timeout time.Duration
}

// Ask shows a prompt and returns the line that is entered. It returns "" after the timeout, Ctrl-C or Ctrl-D, and must
// not be called again then. It leaves SIGINT ignored.
func (d Dialog) Ask(prompt string) string {
	interrupt := make(chan os.Signal, 1)
	signal.Notify(interrupt, unix.SIGINT)
	defer signal.Ignore(unix.SIGINT)

	// What was typed during the switch is no answer to this question.
	if err := unix.IoctlSetInt(int(d.In.Fd()), unix.TCFLSH, unix.TCIFLUSH); err != nil {
		return ""
	}
	fmt.Fprint(d.Out, prompt)
	lines := make(chan string, 1)
	go func() {
		defer close(lines)
		if line, err := bufio.NewReader(d.In).ReadString('\n'); err == nil {
			lines <- line
		}
	}()
	select {
	case line, entered := <-lines:
		if entered {
			return line
		}
	case <-interrupt:
	case <-time.After(d.Timeout):
		// Or the shell would get half an answer as the beginning of its next command.
		_ = unix.IoctlSetInt(int(d.In.Fd()), unix.TCFLSH, unix.TCIFLUSH)
	}
	fmt.Fprintln(d.Out)
	return ""
}
