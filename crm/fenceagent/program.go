package fenceagent

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"pveha/internal/process"
)

// program is a program to run.
type program struct {
	path  string
	args  []string
	files []*os.File           // its descriptors from 3 on
	input func(pid int) string // nil: none
}

// result is how a program has ended.
type result struct {
	status         int // -1 after a signal
	stdout, stderr string
}

// environment is the complete environment of an agent. Without PYTHONWARNINGS, Debian's agents
// would print a Python warning before every error.
var environment = []string{
	"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LC_ALL=C.UTF-8", "PYTHONWARNINGS=ignore",
}

// run runs the program. When ctx ends, it kills the program with its children. If this
// process dies, the kernel kills the program: it must not switch off a node for a master
// that is gone.
func (p program) run(ctx context.Context) (result, error) {
	runtime.LockOSThread() // Pdeathsig fires when the parent thread exits, not the process
	defer runtime.UnlockOSThread()
	var stdout, stderr capped
	cmd := process.GroupCommand(ctx, p.path, p.args...)
	cmd.Env, cmd.ExtraFiles = environment, p.files
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = process.Start(cmd)
	}
	if err != nil {
		return result{}, cmp.Or(context.Cause(ctx), err)
	}
	if p.input != nil {
		_, _ = io.WriteString(stdin, p.input(cmd.Process.Pid)) // if it does not read, its exit status tells why
	}
	_ = stdin.Close()
	if err := cmd.Wait(); ctx.Err() != nil || cmd.ProcessState == nil {
		return result{}, cmp.Or(context.Cause(ctx), err)
	}
	return result{cmd.ProcessState.ExitCode(), string(stdout), string(stderr)}, nil
}

const (
	maxOutput  = 1 << 20 // bytes that are kept; metadata has some thousands
	maxMessage = 200     // characters of them in an error
)

// capped keeps the first maxOutput bytes.
type capped []byte

func (c *capped) Write(data []byte) (int, error) {
	*c = append(*c, data[:min(len(data), maxOutput-len(*c))]...)
	return len(data), nil
}

// logPrefix is the time and level with which the agents begin a message.
var logPrefix = regexp.MustCompile(`(?m)^[0-9-]{10} [0-9:,]+ [A-Z]+: `)

// failure returns the error for a program that has failed, on one line and without secrets.
func (r result) failure(secrets []string) error {
	text := cmp.Or(r.stderr, r.stdout, "no message")
	// Longest first, as one may be a part of another.
	for _, secret := range slices.SortedFunc(slices.Values(secrets), func(a, b string) int { return len(b) - len(a) }) {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "***")
		}
	}
	message := []rune(strings.Join(strings.Fields(logPrefix.ReplaceAllString(text, "")), " "))
	// The end of a traceback has the cause.
	return fmt.Errorf("%s (exit status %d)", string(message[max(0, len(message)-maxMessage):]), r.status)
}
