package main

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

// answerTime is how long a question waits. An installation may have a terminal that nobody watches.
const answerTime = time.Minute

// isAttended reports whether somebody can see a question and answer it. A job in the background cannot ask, because
// the kernel would stop it when it reads.
func isAttended(in, out *os.File) bool {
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

// terminal asks questions.
type terminal struct {
	in      *os.File
	out     io.Writer
	timeout time.Duration
}

// ask is a [switchover.Ask]. After it has returned without an answer, it must not be called again.
func (t terminal) ask(prompt string) string {
	interrupt := make(chan os.Signal, 1)
	signal.Notify(interrupt, unix.SIGINT)
	defer signal.Ignore(unix.SIGINT)

	// What was typed during the switch is no answer to this question.
	if err := unix.IoctlSetInt(int(t.in.Fd()), unix.TCFLSH, unix.TCIFLUSH); err != nil {
		return ""
	}
	fmt.Fprint(t.out, prompt)
	lines := make(chan string, 1)
	go func() {
		defer close(lines)
		if line, err := bufio.NewReader(t.in).ReadString('\n'); err == nil {
			lines <- line
		}
	}()
	select {
	case line, entered := <-lines:
		if entered {
			return line
		}
	case <-interrupt:
	case <-time.After(t.timeout):
		// Or the shell would get half an answer as the beginning of its next command.
		_ = unix.IoctlSetInt(int(t.in.Fd()), unix.TCFLSH, unix.TCIFLUSH)
	}
	fmt.Fprintln(t.out)
	return ""
}
