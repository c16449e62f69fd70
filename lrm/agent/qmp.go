package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"pveha/internal/errno"
)

// qmpWait is the timeout to connect to a VM, and for each command. It is that of the Perl
// stack.
const qmpWait = 5 * time.Second

// errQMPTimeout has the text of the Perl stack for a monitor that does not answer.
var errQMPTimeout = errors.New("got timeout")

// qmp asks the monitor of a VM. It connects for each question, as QEMU serves one
// connection at a time.
type qmp struct {
	vmid   string
	socket string
	wait   time.Duration
}

// status returns the state of the VM as named by query-status.
func (q qmp) status() (string, error) {
	if _, err := os.Stat(q.socket); err != nil {
		return "", errors.New("unable to open monitor socket")
	}
	var result struct {
		Status string `json:"status"`
	}
	answer, err := q.ask("query-status")
	if err == nil {
		err = json.Unmarshal(answer, &result)
	}
	if err != nil {
		return "", fmt.Errorf("VM %s qmp command 'query-status' failed - %w", q.vmid, err)
	}
	return result.Status, nil
}

// ask returns the result of a command. If that has succeeded, it sends the next ones, whose answers do not count.
func (q qmp) ask(command string, next ...string) (json.RawMessage, error) {
	return q.askWith(command, nil, next...)
}

// askWith is ask for a command with arguments.
func (q qmp) askWith(command string, arguments map[string]string, next ...string) (json.RawMessage, error) {
	conn, err := q.dial()
	if err != nil {
		return nil, fmt.Errorf("unable to connect to VM %s qmp socket - %w", q.vmid, err)
	}
	defer conn.Close()
	in := json.NewDecoder(&bounded{conn: conn, left: maxQMPBytes})
	if _, err := q.command(conn, in, "qmp_capabilities", nil); err != nil {
		return nil, err
	}
	result, err := q.command(conn, in, command, arguments)
	for i := 0; err == nil && i < len(next); i++ {
		_, _ = q.command(conn, in, next[i], nil) // QEMU may end before it has answered
	}
	return result, err
}

// dial connects. While another client is connected, the queue may be full. Unix sockets
// then fail with EAGAIN instead of waiting.
func (q qmp) dial() (net.Conn, error) {
	tries := 0
	for end := time.Now().Add(q.wait); ; tries++ {
		conn, err := net.DialTimeout("unix", q.socket, q.wait)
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

// command runs a command and returns its result. It skips the greeting and events.
func (q qmp) command(conn net.Conn, in *json.Decoder, name string, arguments map[string]string) (json.RawMessage, error) {
	if err := conn.SetDeadline(time.Now().Add(q.wait)); err != nil {
		return nil, err
	}
	request, err := json.Marshal(struct {
		Execute   string            `json:"execute"`
		Arguments map[string]string `json:"arguments,omitempty"`
		ID        string            `json:"id"`
	}{name, arguments, name})
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write(request); err != nil {
		return nil, qmpError(err)
	}
	for {
		var m struct {
			ID     string          `json:"id"`
			Return json.RawMessage `json:"return"`
			Error  *struct {
				Desc string `json:"desc"`
			} `json:"error"`
		}
		if err := in.Decode(&m); err != nil {
			return nil, qmpError(err)
		}
		switch {
		case m.Error != nil:
			return nil, errors.New(m.Error.Desc)
		case m.Return == nil:
			continue
		case m.ID != name:
			return nil, fmt.Errorf("got wrong command id '%s' (expected %s)", m.ID, name)
		}
		return m.Return, nil
	}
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

// maxQMPBytes is more than a monitor sends for two commands, including events.
const maxQMPBytes = 1 << 20

// bounded reads at most left bytes, so that a process that is not QEMU cannot fill our
// memory.
type bounded struct {
	conn net.Conn
	left int
}

func (b *bounded) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, fmt.Errorf("more than %d bytes", maxQMPBytes)
	}
	n, err := b.conn.Read(p[:min(len(p), b.left)])
	b.left -= n
	return n, err
}
