package process

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// launchVariable makes a process the launcher of another program, see start.go.
	launchVariable = "PVE_HA_LAUNCH"
	launchFormat   = "%d %d %d %q"
	// exitNotExecuted is the status that shells use for a program that they cannot execute.
	exitNotExecuted = 127
)

// launch is the order for a launcher.
type launch struct {
	report   int   // a file descriptor, see awaitExec
	slack    int64 // in nanoseconds; 0: unchanged
	oomScore int64
	path     string
}

func (l launch) String() string {
	return fmt.Sprintf(launchFormat, l.report, l.slack, l.oomScore, l.path)
}

// Only during initialization is a goroutine certain to run on the first thread. An exec from any other would lose the
// signal that ends a fence agent together with its master.
func init() {
	if os.Getenv(threadTrialVariable) != "" {
		createThreads(maxSpareThreads)
		os.Exit(0)
	}
	if order := os.Getenv(launchVariable); order != "" {
		fmt.Fprintln(os.Stderr, execute(order))
		os.Exit(exitNotExecuted)
	}
}

// execute replaces this process. It returns only if that fails.
func execute(order string) error {
	var l launch
	if _, err := fmt.Sscanf(order, launchFormat, &l.report, &l.slack, &l.oomScore, &l.path); err != nil {
		return fmt.Errorf("%s: %w", launchVariable, err)
	}
	// A failure of these steps would be no reason not to start a guest.
	_ = os.Unsetenv(launchVariable)
	_ = setOOMScore(l.oomScore)
	if l.slack != 0 {
		_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(l.slack), 0, 0, 0)
	}
	unix.CloseOnExec(l.report)
	_, _ = unix.Write(l.report, []byte{0})

	err := syscall.Exec(l.path, os.Args, os.Environ())
	if number, is := errors.AsType[syscall.Errno](err); is {
		_, _ = unix.Write(l.report, []byte{byte(number)})
	}
	return fmt.Errorf("cannot execute %s: %w", l.path, err)
}
