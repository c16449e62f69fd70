// Package storageprobe finds out whether a mount point or another storage answers, without ever blocking the caller.
//
// A system call on a hung mount may be uninterruptible, and a process with such a thread cannot exit. Every access is
// therefore made by a child process that nothing waits for. The child holds a file lock, so that there is at most one
// for each storage, even across restarts of the daemon.
package storageprobe

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"pveha/internal/process"
	"pveha/internal/supervise"
)

const (
	// DefaultTimeout is how long a storage may take to answer.
	DefaultTimeout = 20 * time.Second
	// childLifetime is the time after which a child is killed, in case only its own request was lost. It is much
	// longer than the timeout, so that the late answer of a slow storage still withdraws the fault.
	childLifetime = 5 * time.Minute
)

// Config configures a probe.
type Config struct {
	// LockDir is a directory below /run that only root can write. It is created if necessary.
	LockDir string
	// Timeout is [DefaultTimeout] if it is zero.
	Timeout time.Duration
}

// Result is the finding of a probe. The zero value means that nothing is known.
type Result struct {
	Known bool
	Fault string // a clause such as "/srv/data does not answer"; "" if the storage works
	Cause Cause
}

// Cause distinguishes the faults that callers treat differently.
type Cause uint8

// The causes.
const (
	Unspecified Cause = iota // an error, or no fault
	NoAnswer                 // requests get no answer at all
	Absent                   // the storage is not mounted or not active
)

// Hangs reports whether the fault is that requests get no answer at all, as opposed to an error.
func (r Result) Hangs() bool { return r.Cause == NoAnswer }

// check is one way to test a storage.
type check struct {
	key     string // identifies what the command may hang on
	command []string
	// judge interprets the output of a command that has exited by itself. It is called with the probe's mutex held.
	judge func(output string, succeeded bool) Result
}

// Probe tests one storage repeatedly. It is safe for concurrent use.
type Probe struct {
	cfg     Config
	subject string
	plan    func() (check, error)

	mu           sync.Mutex
	last         Result
	key          string             // of the latest check
	cancel       context.CancelFunc // kills the child; nil if there is none
	waitingSince time.Time          // when the oldest unanswered child was started or found; zero if there is none
}

// Command returns a probe that runs a program. judge gets its standard output and error. subject begins the text of
// the fault if the program does not end.
func Command(cfg Config, subject string, command []string, judge func(output string, succeeded bool) Result) *Probe {
	c := check{key: subject, command: command, judge: judge}
	return &Probe{cfg: cfg, subject: subject, plan: func() (check, error) { return c, nil }}
}

// Poll returns the latest finding, and starts another check in the background unless one is under way. The first
// call therefore knows nothing.
func (p *Probe) Poll() Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	next, err := p.plan()
	if err != nil {
		return Result{}
	}
	if next.key != p.key {
		p.abandon()
		p.key = next.key
	}
	if p.cancel == nil {
		ctx, cancel := context.WithCancel(context.Background())
		p.cancel = cancel
		supervise.Go(supervise.Storage, func() { p.run(ctx, next) })
	}
	return p.latest()
}

// Latest returns the latest finding, and starts nothing.
func (p *Probe) Latest() Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.latest()
}

func (p *Probe) latest() Result {
	if !p.waitingSince.IsZero() && time.Since(p.waitingSince) >= cmp.Or(p.cfg.Timeout, DefaultTimeout) {
		return Result{Known: true, Fault: p.subject + " does not answer", Cause: NoAnswer}
	}
	return p.last
}

// Waited returns for how long the storage has not answered a check that is under way, or zero.
func (p *Probe) Waited() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waitingSince.IsZero() {
		return 0
	}
	return time.Since(p.waitingSince)
}

// Close kills the child, if there is one, and does not wait for it.
func (p *Probe) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.abandon()
}

func (p *Probe) abandon() {
	if p.cancel != nil {
		p.cancel()
	}
	p.cancel = nil
	p.last = Result{}
	p.waitingSince = time.Time{}
}

// errUnanswered means that an earlier child still hangs, or that this one was killed at the end of its lifetime.
var errUnanswered = errors.New("no answer")

func (p *Probe) run(ctx context.Context, c check) {
	output, err := p.execute(ctx, c)
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	p.cancel()
	p.cancel = nil
	if errors.Is(err, errUnanswered) {
		return
	}
	p.waitingSince = time.Time{}
	p.last = Result{}
	var exit *exec.ExitError
	if err == nil || errors.As(err, &exit) && exit.Exited() {
		p.last = c.judge(output, err == nil)
	}
}

func (p *Probe) execute(ctx context.Context, c check) (output string, err error) {
	lock, err := p.lock(ctx, c.key)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		p.beginWait(ctx)
		return "", errUnanswered
	}
	if err != nil {
		return "", err
	}
	defer lock.Close()
	limited, cancel := context.WithTimeout(ctx, childLifetime)
	defer cancel()
	var text bytes.Buffer
	cmd := process.GroupCommand(limited, c.command[0], c.command[1:]...)
	cmd.Env = append(os.Environ(), "LC_ALL=C")
	cmd.Stdout, cmd.Stderr = &text, &text
	cmd.ExtraFiles = []*os.File{lock}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	if err := process.Start(cmd); err != nil {
		return "", err
	}
	p.beginWait(ctx)
	err = cmd.Wait()
	if limited.Err() != nil {
		return "", errUnanswered
	}
	if err == nil {
		_ = syscall.Flock(int(lock.Fd()), syscall.LOCK_UN) // a daemon that the program has started is no hung child
	}
	return text.String(), err
}

func (p *Probe) beginWait(ctx context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() == nil && p.waitingSince.IsZero() {
		p.waitingSince = time.Now()
	}
}

func (p *Probe) lock(ctx context.Context, key string) (*os.File, error) {
	p.mu.Lock() // no file is created after Close has returned
	defer p.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(p.cfg.LockDir, 0o700); err != nil {
		return nil, err
	}
	name := fmt.Sprintf("%.12x.probe", sha256.Sum256([]byte(key)))
	file, err := os.OpenFile(filepath.Join(p.cfg.LockDir, name), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
