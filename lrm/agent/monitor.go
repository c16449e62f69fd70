package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"pveha/internal/errno"
	"pveha/lrm/internal/qmp"
)

// qmpWait is the timeout to connect to a VM, and for each command. It is that of the Perl
// stack.
const qmpWait = 5 * time.Second

// errQMPTimeout has the text of the Perl stack for a monitor that does not answer.
var errQMPTimeout = errors.New("got timeout")

// vmMonitor runs QMP commands with the timeouts and error texts of the Perl stack. It connects for each call,
// because QEMU serves one connection at a time.
type vmMonitor struct {
	vmid   string
	socket string
	wait   time.Duration
}

// status returns the state of the VM as named by query-status.
func (q vmMonitor) status() (string, error) {
	if _, err := os.Stat(q.socket); err != nil {
		return "", errors.New("unable to open monitor socket")
	}
	var result struct {
		Status string `json:"status"`
	}
	answer, err := q.execute("query-status")
	if err == nil {
		err = json.Unmarshal(answer, &result)
	}
	if err != nil {
		return "", fmt.Errorf("VM %s qmp command 'query-status' failed - %w", q.vmid, err)
	}
	return result.Status, nil
}

// execute runs a command and returns its result. If it succeeds, the commands in next follow on the same
// connection, and their results are ignored.
func (q vmMonitor) execute(command string, next ...string) (json.RawMessage, error) {
	return q.executeWith(command, nil, next...)
}

// executeWith is like execute, for a command with arguments.
func (q vmMonitor) executeWith(command string, arguments map[string]string, next ...string) (json.RawMessage, error) {
	conn, err := q.connect()
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	var encoded json.RawMessage
	if arguments != nil {
		encoded, _ = json.Marshal(arguments) // it has only strings
	}
	result, err := q.command(conn, command, encoded)
	for i := 0; err == nil && i < len(next); i++ {
		_, _ = q.command(conn, next[i], nil) // QEMU may end before it has answered
	}
	return result, err
}

// connect returns a connection that is ready for commands.
func (q vmMonitor) connect() (*qmp.Conn, error) {
	conn, err := q.dial()
	if err != nil {
		return nil, fmt.Errorf("unable to connect to VM %s qmp socket - %w", q.vmid, err)
	}
	if _, err := q.command(conn, "qmp_capabilities", nil); err != nil {
		_ = conn.Close() // the first error is the cause
		return nil, err
	}
	return conn, nil
}

// dial connects. While another client is connected, the queue may be full. Unix sockets
// then fail with EAGAIN instead of waiting.
func (q vmMonitor) dial() (*qmp.Conn, error) {
	tries := 0
	for end := time.Now().Add(q.wait); ; tries++ {
		conn, err := qmp.Dial(q.socket, maxQMPBytes)
		if err == nil {
			return conn, nil
		}
		if !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, syscall.EINTR) {
			return nil, errno.Plain(err)
		}
		if !time.Now().Before(end) {
			return nil, fmt.Errorf("timeout after %d retries", tries+1)
		}
		time.Sleep(min(q.wait/10, 100*time.Millisecond))
	}
}

// command runs one command with a fresh deadline.
func (q vmMonitor) command(conn *qmp.Conn, name string, arguments json.RawMessage) (json.RawMessage, error) {
	if err := conn.SetDeadline(time.Now().Add(q.wait)); err != nil {
		return nil, err
	}
	result, err := conn.Execute(name, arguments)
	return result, qmpError(err)
}

func qmpError(err error) error {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errQMPTimeout
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return errors.New("client closed connection")
	default:
		return err
	}
}

// maxQMPBytes is more than a monitor sends on one connection, including events.
const maxQMPBytes = 1 << 20
