package bed

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The server mode of the guest-action program. Its child processes are the same program
// again: first in the mode that talks to the caller, then, in the same process, in the
// mode that executes the action.

const (
	serveVerb  = "serve"
	attendVerb = "attend"
	// callerFD is the file descriptor of the connection in a child process.
	callerFD = 3
	// served is an environment variable that means that the caller waits for the exit
	// code.
	served = "GUEST_ACTION_SERVED"
	// idle is how long a server waits for the next caller: longer than a test waits for its
	// end. The real one waits ten minutes.
	idle = 24 * time.Hour
)

// serveActions starts a process for every connection, until there are no more callers.
// Callers may already connect to its standard input while it loads the modules. Unlike the
// real one it does not notice that modules have changed.
func serveActions(socket string) int {
	if (&Ledger{dir: sharedInside}).Setting(SettingServer) == "none" {
		return complain("no server on this bed")
	}
	own, _ := os.Lstat(socket) // it may be gone already
	if err := loadAPI(); err != nil {
		return complain("%v", err)
	}
	l, err := net.FileListener(os.Stdin)
	if err != nil {
		return complain("%v", err)
	}
	listener, ok := l.(*net.UnixListener)
	if !ok {
		return complain("standard input is no socket of this machine")
	}
	for called := time.Now(); time.Since(called) < idle; {
		if err := listener.SetDeadline(time.Now().Add(time.Second)); err != nil {
			return complain("%v", err)
		}
		conn, err := listener.AcceptUnix()
		if now, _ := os.Lstat(socket); !os.SameFile(own, now) {
			break // no new caller can find it any more
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			continue
		}
		if err != nil {
			return complain("%v", err)
		}
		called = time.Now()
		if err := attendTo(conn); err != nil {
			return complain("%v", err)
		}
	}
	return 0 // the next action starts a new server
}

// attendTo starts a process for a connection.
func attendTo(conn *net.UnixConn) error {
	defer conn.Close()
	file, err := conn.File()
	if err != nil {
		return err
	}
	defer file.Close()
	child := &exec.Cmd{
		Path: "/proc/self/exe", Args: []string{standInAction, attendVerb}, Dir: "/", Stdout: os.Stderr, Stderr: os.Stderr,
		ExtraFiles: []*os.File{file}, SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}
	if err := child.Start(); err != nil {
		return err
	}
	go func() { _ = child.Wait() }() // the process reports the result to the caller
	return nil
}

// attend receives an order from the caller, and then becomes the process that executes
// it.
func attend() int {
	time.AfterFunc(10*time.Second, func() { os.Exit(1) })
	caller := os.NewFile(callerFD, "caller")
	credentials, err := unix.GetsockoptUcred(callerFD, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return complain("%v", err)
	}
	say(caller, "pid %d", os.Getpid())
	said := bufio.NewReader(caller)
	args, env := []string{standInAction}, []string{served + "=1", loadedStorage + "=" + os.Getenv(loadedStorage)}
	for {
		text, err := said.ReadString(0)
		if err != nil {
			return 1 // the caller has disconnected
		}
		key, value, _ := strings.Cut(strings.TrimSuffix(text, "\x00"), "=")
		switch key {
		case "out":
			err = takePipe(credentials.Pid, value, unix.Stdout)
		case "err":
			err = takePipe(credentials.Pid, value, unix.Stderr)
		case "env":
			env = append(env, value)
		case "arg":
			args = append(args, value)
		case "":
			say(caller, "ready")
			if line, _ := said.ReadString('\n'); line != "go\n" {
				return 1
			}
			return complain("%v", unix.Exec("/proc/self/exe", args, env))
		}
		if err != nil {
			return complain("%v", err)
		}
	}
}

// takePipe duplicates a file descriptor of the caller into this process.
func takePipe(pid int32, theirs string, native int) error {
	fd, err := unix.Open(fmt.Sprintf("/proc/%d/fd/%s", pid, theirs), unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd) //nolint:errcheck // a duplicate stays open
	return unix.Dup3(fd, native, 0)
}

// runServed executes the action after attend.
func runServed(args []string) int {
	unix.CloseOnExec(callerFD) // guests run longer than this process
	if err := os.Unsetenv(served); err != nil {
		return complain("%v", err)
	}
	go endWithCaller(callerFD)
	code := runAction(args)
	say(os.NewFile(callerFD, "caller"), "exit %d", code)
	return code
}

// say sends a line to the caller, which may have disconnected.
func say(caller *os.File, format string, args ...any) {
	_, _ = fmt.Fprintf(caller, format+"\n", args...)
}
