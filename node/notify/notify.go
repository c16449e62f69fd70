// Package notify sends messages with the notification system of Proxmox VE. That is
// written in Perl, so each message starts a separate program.
package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"time"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/supervise"
)

// DefaultProgram is where the Debian package installs the program.
const DefaultProgram = "/usr/libexec/pveha/notify"

const (
	// sendTimeout limits one message. It goes to every target in turn, and a mail
	// server may be slow.
	sendTimeout = 2 * time.Minute
	// closeTimeout is how long Close waits for the messages in the queue.
	closeTimeout = 5 * time.Second
	// maxQueue is how many messages may wait.
	maxQueue = 64
	// maxError limits how much of the program's standard error is logged, in bytes.
	maxError = 2 << 10
)

// Config says how messages are sent.
type Config struct {
	// Program is the command line of the program; nil is [DefaultProgram].
	Program []string
	// Optional means that the program is a hook of the administrator. Each message is logged, and that is
	// all if there is no such program.
	Optional bool
	// Timeout limits one message; zero is two minutes.
	Timeout time.Duration
}

// Message is a notification.
type Message struct {
	Template string            `json:"template"`
	Severity string            `json:"severity"` // "info", "notice", "warning" or "error"
	Data     any               `json:"data"`     // for the template
	Fields   map[string]string `json:"fields"`   // for the rules that choose the targets
	// Node and Summary are for the log line when the message cannot be sent: the node
	// that it is about, and its content in short.
	Node    string `json:"-"`
	Summary string `json:"-"`
}

// Queue sends messages in the background, one after the other.
type Queue struct {
	config Config
	log    func(ha.Entry)
	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex
	waiting []Message
	working bool
	closed  bool
	idle    chan struct{} // closed when the last message is done, after close
}

// New returns an empty queue. log takes a warning for each message that fails.
func New(config Config, log func(ha.Entry)) *Queue {
	if config.Program == nil {
		config.Program = []string{DefaultProgram}
	}
	if config.Timeout == 0 {
		config.Timeout = sendTimeout
	}
	ctx, cancel := context.WithCancel(context.Background())
	return &Queue{config: config, log: log, ctx: ctx, cancel: cancel, idle: make(chan struct{})}
}

// Deliver sends one message and waits for the result, for a program that is about to exit.
func Deliver(config Config, m Message) error {
	q := New(config, func(ha.Entry) {})
	defer q.Close()
	if err := q.run(m); err != nil {
		return fmt.Errorf("could not notify: %w", err)
	}
	return nil
}

// Send queues a message.
func (q *Queue) Send(m Message) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || len(q.waiting) >= maxQueue {
		q.warn(m, errors.New("too many notifications wait to be sent"))
		return
	}
	q.waiting = append(q.waiting, m)
	if !q.working {
		q.working = true
		supervise.Go(supervise.Notifications, q.work)
	}
}

func (q *Queue) work() {
	for {
		q.mu.Lock()
		if len(q.waiting) == 0 {
			q.working = false
			if q.closed {
				close(q.idle)
			}
			q.mu.Unlock()
			return
		}
		m := q.waiting[0]
		q.waiting = q.waiting[1:]
		q.mu.Unlock()
		err := errors.New("a defect of the daemon")
		supervise.Step(supervise.Notifications, func() { err = q.run(m) })
		if err != nil {
			q.warn(m, err)
		}
	}
}

// Close gives the queued messages a few seconds to be sent, and drops the rest.
func (q *Queue) Close() {
	q.mu.Lock()
	if q.closed {
		q.mu.Unlock()
		return
	}
	q.closed = true
	if !q.working {
		close(q.idle)
	}
	q.mu.Unlock()
	select {
	case <-q.idle:
	case <-time.After(closeTimeout):
	}
	q.cancel()
	supervise.Await(q.idle)
}

func (q *Queue) warn(m Message, err error) {
	q.log(ha.Entry{
		Level: ha.LevelWarning, Node: m.Node,
		Text: fmt.Sprintf("could not notify: %v (%s)", err, m.Summary),
	})
}

// run runs the program for one message.
func (q *Queue) run(m Message) error {
	if q.config.Optional {
		q.log(ha.Entry{Level: ha.LevelNotice, Node: m.Node, Text: "notification: " + m.Summary})
		if _, err := os.Lstat(q.config.Program[0]); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(q.ctx, q.config.Timeout)
	defer cancel()
	program := q.config.Program
	cmd := process.GroupCommand(ctx, program[0], program[1:]...)
	cmd.Stdin = bytes.NewReader(text)
	said := &head{limit: maxError}
	cmd.Stderr = said
	err = process.Run(cmd)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist) && !q.config.Optional:
		return fmt.Errorf("the program '%s' is missing, so fenced nodes are not reported: reinstall the package", program[0])
	case q.ctx.Err() != nil:
		return errors.New("the notification system had not answered when the daemon ended")
	case ctx.Err() != nil:
		return fmt.Errorf("the notification system did not answer within %v", q.config.Timeout)
	case said.String() != "":
		return errors.New(said.String())
	}
	return fmt.Errorf("the program '%s' failed: %w", program[0], err)
}

// head keeps the first bytes written to it.
type head struct {
	text  bytes.Buffer
	limit int
}

func (h *head) Write(p []byte) (int, error) {
	h.text.Write(p[:min(len(p), h.limit-h.text.Len())])
	return len(p), nil
}

// String returns it as one line.
func (h *head) String() string {
	return strings.Join(strings.FieldsFunc(h.text.String(), func(r rune) bool { return r == '\n' }), "; ")
}
