package report

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// run waits no longer than patience, also for a process that SIGKILL does not end because pmxcfs hangs.
func (p program) run(ctx context.Context, patience time.Duration) Part {
	ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("%s has not ended within %.0f s", p.command[0], patience.Seconds()))
	defer cancel()
	ended := make(chan Part, 1)
	go func() { ended <- p.output(ctx) }()
	select {
	case part := <-ended:
		if ctx.Err() == nil {
			return part
		}
	case <-ctx.Done():
	}
	return Part{Name: p.part, Err: context.Cause(ctx)}
}

// output counts a program as failed only if it prints nothing, because the exit status of several is a verdict.
func (p program) output(ctx context.Context) Part {
	name := p.command[0]
	if inSbin, err := exec.LookPath("/usr/sbin/" + name); err == nil { // cron has a short PATH
		name = inSbin
	}
	cmd := exec.CommandContext(ctx, name, p.command[1:]...)
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	messages := withoutQuotations(stderr.Bytes())
	part := Part{Name: p.part}
	switch {
	case err != nil && len(stdout) == 0:
		part.Err = fmt.Errorf("%w %s", err, messages)
		return part
	case p.part == historyFile:
		part.Data = stdout
		part.note = strings.Join(strings.Fields(string(messages)), " ") // the nodes that did not answer
	default:
		part.Data = slices.Concat(messages, withoutQuotations(stdout))
	}
	if err != nil {
		part.note += fmt.Sprintf("(%v)", err)
	}
	return part
}
