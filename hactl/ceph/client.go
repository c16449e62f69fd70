package ceph

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"pveha/internal/process"
)

// defaultTimeout outlasts an election of the monitors. The program itself waits five minutes for
// a monitor, and without limit for a manager.
const defaultTimeout = 30 * time.Second

// Client calls the program ceph. The zero value runs it from PATH.
type Client struct {
	// Config is the path of ceph.conf. Without it the program looks in /etc/ceph, where Proxmox VE links that file only on
	// the nodes with daemons.
	Config string
	// Hosts is asked about a node if Ceph gives no answer. It may be nil.
	Hosts Hosts
	// Timeout limits each call of the program. Zero means 30 seconds.
	Timeout time.Duration
	// Run replaces the program. It returns an error only if there is no exit status.
	Run func(ctx context.Context, args []string) (Reply, error)
}

// Reply is the result of one call of the program. Its exit status is an errno.
type Reply struct {
	Status int    `json:"status"`
	Stdout string `json:"stdout"`
	Stderr string `json:"stderr"`
}

// reason returns the last line of the standard error, which follows any log lines of the client.
func (r Reply) reason() string {
	text := strings.TrimSpace(r.Stderr)
	line := text[strings.LastIndexByte(text, '\n')+1:]
	return cmp.Or(line, fmt.Sprintf("exit status %d", r.Status))
}

func runProgram(ctx context.Context, args []string) (Reply, error) {
	runtime.LockOSThread() // Pdeathsig fires when the parent thread exits, not the process
	defer runtime.UnlockOSThread()
	var stdout, stderr bytes.Buffer
	cmd := process.GroupCommand(ctx, "ceph", args...)
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL // a monitoring system may kill this process while the program waits
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	err := cmd.Run()

	var exit *exec.ExitError
	exited := errors.As(err, &exit) && exit.Exited()
	if err != nil && !exited {
		return Reply{}, err
	}
	return Reply{Status: cmd.ProcessState.ExitCode(), Stdout: stdout.String(), Stderr: stderr.String()}, nil
}

// commandLine quotes a call for a message.
func commandLine(args []string) string {
	return "'ceph " + strings.Join(args, " ") + "'"
}

// call runs the program, and returns its reply whatever the exit status.
func (c Client) call(ctx context.Context, args ...string) (Reply, error) {
	timeout := cmp.Or(c.Timeout, defaultTimeout)
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	run := c.Run
	if run == nil {
		run = runProgram
	}
	options := []string{"--format", "json"}
	if c.Config != "" {
		options = append(options, "--conf", c.Config)
	}
	reply, err := run(limited, slices.Concat(args, options))
	switch {
	case err == nil:
		return reply, nil
	case ctx.Err() != nil:
		return Reply{}, fmt.Errorf("%s has not answered: %w", commandLine(args), ctx.Err())
	case limited.Err() != nil:
		return Reply{}, fmt.Errorf("%s has not answered within %s", commandLine(args), timeout)
	}
	return Reply{}, fmt.Errorf("cannot run %s: %w", commandLine(args), err)
}

func failure(args []string, reply Reply) error {
	return fmt.Errorf("%s has failed: %s", commandLine(args), reply.reason())
}

// output runs a command that must succeed.
func (c Client) output(ctx context.Context, args ...string) (string, error) {
	reply, err := c.call(ctx, args...)
	if err != nil {
		return "", err
	}
	if reply.Status != 0 {
		return "", failure(args, reply)
	}
	return reply.Stdout, nil
}

// answer is the decoded output of a command.
type answer interface {
	// complete reports whether the keys are there that every such output has. Without this
	// test, a new format would read as a cluster without daemons or without problems.
	complete() bool
}

// question is a call that stores its own result.
type question func(context.Context) error

// query returns the question that decodes the output of a command into result.
func (c Client) query(result answer, args ...string) question {
	return func(ctx context.Context) error {
		text, err := c.output(ctx, args...)
		if err != nil {
			return err
		}
		if err := json.Unmarshal(withFiniteNumbers([]byte(text)), result); err != nil {
			reflect.ValueOf(result).Elem().SetZero() // what was decoded before the error must not count as an answer
			return fmt.Errorf("cannot read the answer to %s: %w", commandLine(args), err)
		}
		if !result.complete() {
			return fmt.Errorf("the answer to %s is incomplete", commandLine(args))
		}
		return nil
	}
}

// withFiniteNumbers replaces inf and nan with null. They are not JSON, but Ceph 18 before 18.2.5 prints them as the scores of
// a pool.
func withFiniteNumbers(output []byte) []byte {
	if json.Valid(output) {
		return output
	}
	stringOrNonFinite := regexp.MustCompile(`"(?:[^"\\]|\\.)*"|-?\b(?:inf|nan)\b`)
	return stringOrNonFinite.ReplaceAllFunc(output, func(token []byte) []byte {
		if token[0] == '"' {
			return token
		}
		return []byte("null")
	})
}

// askAll asks the questions in parallel. It returns the error of the first in the list that has
// failed, so that the same trouble always gives the same message.
func askAll(ctx context.Context, questions ...question) error {
	errs := make([]error, len(questions))
	var pending sync.WaitGroup
	for i, ask := range questions {
		pending.Go(func() { errs[i] = ask(ctx) })
	}
	pending.Wait()
	return cmp.Or(errs...)
}
