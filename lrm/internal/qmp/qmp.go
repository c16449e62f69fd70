// Package qmp is a client for the QEMU Machine Protocol on a Unix socket.
//
// QEMU serves one client at a time, so callers keep a connection only for a few commands. They choose the
// deadlines and word the errors themselves.
package qmp

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

// Conn is a connection to the monitor of one VM.
type Conn struct {
	conn net.Conn
	in   *json.Decoder
}

// request is a command. Its ID is its name.
type request struct {
	Execute   string          `json:"execute"`
	Arguments json.RawMessage `json:"arguments,omitempty"`
	ID        string          `json:"id"`
}

// message is a greeting, an event or a reply.
type message struct {
	ID     json.RawMessage `json:"id"` // other clients may use any JSON value
	Return json.RawMessage `json:"return"`
	Error  *struct {
		Desc string `json:"desc"`
	} `json:"error"`
}

func (m message) id() string { return strings.Trim(string(m.ID), `"`) }

// RefusedError is an error with which QEMU has answered a command.
type RefusedError struct{ Reason string }

func (e RefusedError) Error() string { return e.Reason }

// Dial connects to a monitor. It does not wait: if the listen queue is full, it fails with EAGAIN. The
// connection reads at most maxBytes in total, so that a peer that is not QEMU cannot exhaust the memory.
func Dial(socket string, maxBytes int) (*Conn, error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Net: "unix", Name: socket})
	if err != nil {
		return nil, err
	}
	return &Conn{conn: conn, in: json.NewDecoder(&boundedReader{from: conn, limit: maxBytes})}, nil
}

// Close frees the monitor for other clients.
func (c *Conn) Close() error { return c.conn.Close() }

// SetDeadline sets the time at which all reads and writes fail.
func (c *Conn) SetDeadline(t time.Time) error { return c.conn.SetDeadline(t) }

// AwaitGreeting waits until QEMU serves this connection. A command that is sent earlier stays in the socket, and
// may be executed after the caller has given up.
func (c *Conn) AwaitGreeting() error { return c.in.Decode(&struct{}{}) }

// Execute runs one command and returns its result. It skips the greeting and events. A reply to any other
// command is an error.
func (c *Conn) Execute(command string, arguments json.RawMessage) (json.RawMessage, error) {
	if err := c.send(request{Execute: command, Arguments: arguments, ID: command}); err != nil {
		return nil, err
	}
	for {
		m, err := c.receive()
		switch {
		case err != nil:
			return nil, err
		case m.Error != nil:
			return nil, RefusedError{Reason: m.Error.Desc}
		case m.Return == nil:
			continue
		case m.id() != command:
			return nil, fmt.Errorf("got wrong command id '%s' (expected %s)", m.id(), command)
		}
		return m.Return, nil
	}
}

// Pipeline sends all commands in one write, and passes each result to handle. It skips events, and replies that
// were meant for an earlier client.
func (c *Conn) Pipeline(commands []string, handle func(command string, result json.RawMessage) error) error {
	requests := make([]request, len(commands))
	for i, command := range commands {
		requests[i] = request{Execute: command, ID: command}
	}
	if err := c.send(requests...); err != nil {
		return err
	}
	for len(commands) > 0 {
		m, err := c.receive()
		switch {
		case err != nil:
			return err
		case m.id() != commands[0]:
			continue
		case m.Return == nil:
			return fmt.Errorf("%s is refused", commands[0])
		}
		if err := handle(commands[0], m.Return); err != nil {
			return fmt.Errorf("%s: %w", commands[0], err)
		}
		commands = commands[1:]
	}
	return nil
}

func (c *Conn) send(requests ...request) error {
	var text []byte
	for _, r := range requests {
		encoded, err := json.Marshal(r)
		if err != nil {
			return err
		}
		text = append(text, encoded...)
	}
	_, err := c.conn.Write(text)
	return err
}

func (c *Conn) receive() (message, error) {
	var m message
	err := c.in.Decode(&m)
	return m, err
}

// boundedReader fails after limit bytes. The EOF of an io.LimitedReader would look like a closed connection.
type boundedReader struct {
	from        io.Reader
	read, limit int
}

func (b *boundedReader) Read(p []byte) (int, error) {
	if b.read >= b.limit {
		return 0, fmt.Errorf("more than %d bytes", b.limit)
	}
	n, err := b.from.Read(p[:min(len(p), b.limit-b.read)])
	b.read += n
	return n, err
}
