package worker

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
	"pveha/internal/platform"
	"pveha/internal/process"
	"pveha/internal/supervise"
	"pveha/lrm/action"
)

// ErrBusy means that another action on the guest still runs.
var ErrBusy = platform.NewError("another action on the {guest} still runs")

// Config configures a pool.
type Config struct {
	Dir     string         // the state directory, /run/pve-ha-lrm
	Command []string       // starts a child; the name of its record is appended
	Name    string         // argv[0] of a child; "" means the path of its program
	Log     func(ha.Entry) // logs errors of children and of files in the directory
}

// Job is a command and the configuration of its service.
type Job struct {
	Command    action.Command `json:"Order"`
	Service    ha.ServiceConfig
	Configured bool // whether the service has a configuration
}

// Pool runs jobs in children. It may be used by many goroutines.
type Pool struct {
	cfg     Config
	changed chan struct{}
	closing chan struct{}
	loops   supervise.Group

	mu       sync.Mutex
	closed   bool
	next     int               // lowest number that may be free
	entries  map[ha.SID]*entry // the newest of each guest, until TakeFinished returns its result
	returned []int             // numbers of commands whose results TakeFinished has returned
}

// entry is a job that is running, or whose result TakeFinished has not returned yet.
type entry struct {
	number  int
	record  record
	running bool
	claimed bool // by Start or ClaimAdopted: the daemon waits for its result
	outcome action.Outcome
	child   *process.Handle // of a running command, once it is known
	spare   *os.File        // of a running command that this daemon has started
}

// Open opens the directory, or makes it. It takes over the children of an earlier daemon that
// still run, and results that were not reported.
func Open(cfg Config) (*Pool, error) {
	if len(cfg.Command) == 0 {
		return nil, errors.New("no command for workers")
	}
	if cfg.Log == nil {
		cfg.Log = func(ha.Entry) {}
	}
	for _, dir := range []string{cfg.Dir, recordsDir(cfg.Dir), LockDir(cfg.Dir)} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, fmt.Errorf("worker directory: %w", err)
		}
	}
	p := &Pool{
		cfg: cfg, changed: make(chan struct{}, 1), closing: make(chan struct{}),
		next: 1, entries: map[ha.SID]*entry{},
	}
	if err := p.adopt(); err != nil {
		return nil, errors.Join(fmt.Errorf("worker directory: %w", err), p.Close())
	}
	return p, nil
}

// ClaimAdopted returns the commands of an earlier daemon that still run or whose results were not
// reported, oldest first and at most one per guest. TakeFinished will return their results. A
// daemon calls it once, when it starts.
func (p *Pool) ClaimAdopted() []action.Command {
	p.mu.Lock()
	defer p.mu.Unlock()
	var adopted []action.Command
	for _, o := range p.sorted() {
		if !o.claimed {
			p.claim(o)
			adopted = append(adopted, o.record.Command)
		}
	}
	return adopted
}

// Start starts a child for a job. If one already runs for the guest, it returns [ErrBusy].
// But if that is the child of an earlier daemon with the same command, Start adopts it. If
// the machine cannot start one, the error is a [*action.NoWorkerError].
func (p *Pool) Start(j Job) error {
	if j.Command.State == ha.Started {
		if err := j.Command.Permit.Check(j.Command.SID); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return errors.New("closed")
	}
	if o := p.entries[j.Command.SID]; o != nil {
		switch {
		case !o.claimed && o.record.Command.Same(j.Command):
			p.claim(o)
			return nil
		case o.running || o.claimed:
			return fmt.Errorf("%w: %s", ErrBusy, o.describe())
		}
		p.drop(o) // its result is not needed any more
	}
	err := p.launch(j)
	if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.ENOMEM) {
		err = fmt.Errorf("%w: %w", action.ErrNoProcess, err)
	}
	if err != nil && !errors.Is(err, ErrBusy) {
		return &action.NoWorkerError{Cause: err}
	}
	return err
}

// launch makes the record of a job, and starts its child. The caller holds p.mu.
func (p *Pool) launch(j Job) error {
	lock, err := lockGuest(p.cfg.Dir, j.Command.SID)
	if err != nil {
		return err
	}
	// From here on only the child holds the lock.
	defer lock.Close()
	o := &entry{record: record{Job: j}, running: true, claimed: true}
	o.number, err = o.record.create(p.cfg.Dir, p.next)
	if isFull(err) {
		o.record.Unfiled = err.Error()
	} else if err != nil {
		return err
	}
	p.next = o.number + 1
	if o.spare, err = newSpare(o.record); err != nil {
		return errors.Join(err, removeRecord(p.cfg.Dir, o.number))
	}
	if err := p.spawn(o, lock); err != nil {
		return errors.Join(err, o.spare.Close(), removeRecord(p.cfg.Dir, o.number))
	}
	p.entries[j.Command.SID] = o
	return nil
}

// spawn starts the child of a command in a new session, and waits for its end in the
// background. The caller holds p.mu.
func (p *Pool) spawn(o *entry, lock *os.File) error {
	file := recordFile(p.cfg.Dir, o.number)
	ownfile.Clear(sibling(file, crashExt))
	out, err := os.OpenFile(sibling(file, crashExt), os.O_WRONLY|os.O_CREATE|os.O_TRUNC|os.O_APPEND, 0o600)
	if isFull(err) {
		out, err = os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	}
	if err != nil {
		return err
	}
	defer out.Close()
	args := slices.Concat(p.cfg.Command[1:], []string{file})
	cmd := exec.Command(p.cfg.Command[0], args...)
	cmd.Args[0] = cmp.Or(p.cfg.Name, cmd.Args[0])
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", out, out
	cmd.Env = append(slices.DeleteFunc(os.Environ(), meantForDaemon), spareVariable+"=1")
	cmd.ExtraFiles = []*os.File{lock, o.spare}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := process.StartSoon(cmd); err != nil {
		return err
	}
	// No other goroutine waits for the child, so its process ID cannot be reused yet.
	o.child, err = process.Open(cmd.Process.Pid)
	child := o.child
	p.loops.Go(supervise.Workers, func() {
		defer o.spare.Close()
		if err == nil && child.Wait() != nil {
			return // closed
		}
		p.finish(o, cmd.Wait())
	})
	return nil
}

// meantForDaemon reports whether an environment variable is for the communication of
// systemd and the daemon.
func meantForDaemon(variable string) bool {
	return strings.HasPrefix(variable, "NOTIFY_SOCKET=") || strings.HasPrefix(variable, "WATCHDOG_") ||
		strings.HasPrefix(variable, "LISTEN_")
}

// TakeFinished returns the commands that ended since the last call, oldest first.
// Their results stay in the directory until Acknowledge.
func (p *Pool) TakeFinished() []action.Finished {
	p.mu.Lock()
	defer p.mu.Unlock()
	var finished []action.Finished
	for _, o := range p.sorted() {
		if o.running || !o.claimed {
			continue
		}
		finished = append(finished, action.Finished{SID: o.record.Command.SID, Result: o.outcome})
		p.returned = append(p.returned, o.number)
		delete(p.entries, o.record.Command.SID)
	}
	return finished
}

// Acknowledge removes the results that TakeFinished has returned. The daemon calls it when they
// are in its status file.
func (p *Pool) Acknowledge() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var errs []error
	p.returned = slices.DeleteFunc(p.returned, func(number int) bool {
		err := removeRecord(p.cfg.Dir, number)
		errs = append(errs, err)
		return err == nil
	})
	return errors.Join(errs...)
}

// Running returns how many children run.
func (p *Pool) Running() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for _, o := range p.entries {
		if o.running {
			n++
		}
	}
	return n
}

// Changed is readable when a child has ended since the last call of TakeFinished.
func (p *Pool) Changed() <-chan struct{} { return p.changed }

// Close stops watching the children. They continue to run.
func (p *Pool) Close() error {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return nil
	}
	p.closed = true
	close(p.closing)
	for _, o := range p.entries {
		if o.child != nil {
			_ = o.child.Close() // nothing was written to it
		}
	}
	p.mu.Unlock()
	p.loops.Wait()
	return nil
}

// sorted returns the commands, oldest first. The caller holds p.mu.
func (p *Pool) sorted() []*entry {
	var sorted []*entry
	for _, o := range p.entries {
		sorted = append(sorted, o)
	}
	slices.SortFunc(sorted, func(a, b *entry) int { return cmp.Compare(a.number, b.number) })
	return sorted
}

// claim records that the daemon waits for the result of a command. The caller holds p.mu.
func (p *Pool) claim(o *entry) {
	o.claimed = true
	if !o.running {
		p.notify()
	}
}

func (p *Pool) notify() {
	select {
	case p.changed <- struct{}{}:
	default:
	}
}
