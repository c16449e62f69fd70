// Package fenceagent runs the programs of the fence-agents packages.
//
// An agent gets its options as lines NAME=VALUE on standard input, and no arguments, which
// every user of the machine could read. fence.cfg names options as on the command line, so
// the package asks each agent for its [Metadata] and translates them. No error contains a
// password.
package fenceagent

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/supervise"
)

// Runner runs fence agents. The zero value is ready to use, by several goroutines.
type Runner struct {
	Dirs []string // where the agents are; nil: /usr/local/sbin and /usr/sbin

	described sync.Map // by installed: *Metadata
	asked     sync.Map // by installed: whether Known has begun to describe it
	running   supervise.Group
}

// statusOff is the exit status of the action "status" for a node that is off. Invalid arguments and
// an unreadable Python script produce the same exit status.
const statusOff = 2

// Run runs an agent and waits for its answer.
func (r *Runner) Run(ctx context.Context, call fence.Call) fence.Answer {
	ctx, cancel := withTimeout(ctx, time.Duration(call.Timeout)*time.Second)
	defer cancel()
	meta, err := r.Describe(ctx, call.Agent)
	if err != nil {
		return fence.Answer{Err: err}
	}
	off, err := act(ctx, meta, call)
	if err != nil {
		err = fmt.Errorf("%s: %w", call.Agent, err)
	}
	vague := meta.quirk().vague
	return fence.Answer{Err: err, Off: off && !vague, SeemsOff: off && vague, Fabric: meta.Fabric()}
}

// Status asks a device for the state of a node. The timeout is in seconds.
func (r *Runner) Status(ctx context.Context, command hacfg.FenceCommand, timeout ha.Seconds) fence.Answer {
	return r.Run(ctx, fence.Call{FenceCommand: command, Action: fence.Status, Timeout: timeout})
}

func withTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, d, fmt.Errorf("no answer within %.0f s", d.Seconds()))
}

func act(ctx context.Context, meta *Metadata, call fence.Call) (off bool, err error) {
	in, err := newInput(meta, call)
	if err != nil {
		return false, err
	}
	defer in.close()
	if err := in.hideSecrets(ctx); err != nil {
		return false, err
	}
	result, err := program{path: meta.path, files: in.files, input: in.text}.run(ctx)
	switch {
	case err != nil:
		return false, err
	case result.status == 0:
		return false, nil
	case call.Action == fence.Status && result.status == statusOff && result.meansOff():
		return true, nil
	}
	return false, result.failure(append(in.secrets, in.storedSecrets(ctx)...))
}

// meansOff distinguishes "off" from errors with the same exit status. The agent must either print
// that the status is off, or print nothing at all.
func (r result) meansOff() bool {
	return strings.Contains(strings.ToUpper(r.stdout), "STATUS: OFF") || r.stdout+r.stderr == ""
}

// Start runs an agent in the background, and calls ended when the answer is available. If the
// review of f finds the device unusable, the agent is not run and the answer is an error.
func (r *Runner) Start(ctx context.Context, f *hacfg.Fence, call fence.Call, ended func()) fence.AgentRun {
	ctx, cancel := context.WithCancel(ctx)
	b := &background{cancel: cancel}
	r.running.Go(supervise.FenceAgents, func() {
		defer cancel()
		answer := fence.Answer{Err: r.permit(ctx, f, call)}
		if answer.Err == nil {
			answer = r.Run(ctx, call)
		}
		b.answer.Store(&answer)
		ended()
	})
	return b
}

// Wait waits until all started agents have exited. Cancelling their context kills them.
func (r *Runner) Wait() { r.running.Wait() }

type background struct {
	cancel context.CancelFunc
	answer atomic.Pointer[fence.Answer]
}

func (b *background) Answer() (fence.Answer, bool) {
	if answer := b.answer.Load(); answer != nil {
		return *answer, true
	}
	return fence.Answer{}, false
}

func (b *background) Cancel() { b.cancel() }
