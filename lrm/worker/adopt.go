package worker

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
	"pveha/internal/process"
	"pveha/internal/supervise"
	"pveha/lrm/action"
)

const (
	// startPollInterval is the time between checks whether a new child has written its process ID.
	// That takes it milliseconds.
	startPollInterval = 20 * time.Millisecond
	// maxCrash is how much of the standard error of a crashed child is logged, in bytes.
	maxCrash = 4096
)

func (o *entry) describe() string {
	return fmt.Sprintf("%s of '%s'", o.record.Command.State, o.record.Command.SID)
}

// adopt takes over the records in the directory.
func (p *Pool) adopt() error {
	found, err := numbers(p.cfg.Dir)
	if err != nil {
		return err
	}
	for _, number := range found {
		p.next = max(p.next, number+1)
		r, err := readRecord(recordFile(p.cfg.Dir, number))
		if err != nil {
			p.log("", "removing an invalid worker record: %v", err)
			if err := removeRecord(p.cfg.Dir, number); err != nil {
				p.log("", "%v", err) // the file does no harm
			}
			continue
		}
		p.adoptOne(&entry{number: number, record: r})
	}
	for _, o := range p.sorted() {
		if err := p.takeOver(o); err != nil {
			// The LRM will check this guest again.
			o.outcome = action.Outcome{Code: ha.ExitNotRun, Err: err}
		}
	}
	return nil
}

// adoptOne keeps a command if it is the newest of its guest. Older ones have ended or are
// obsolete.
func (p *Pool) adoptOne(o *entry) {
	other := p.entries[o.record.Command.SID]
	switch {
	case other == nil:
		p.entries[o.record.Command.SID] = o
	case other.number < o.number:
		p.drop(other)
		p.entries[o.record.Command.SID] = o
	default:
		p.drop(o)
	}
}

// drop forgets a command whose result is not needed. If its record cannot be removed, it
// does no harm.
func (p *Pool) drop(o *entry) {
	if err := removeRecord(p.cfg.Dir, o.number); err != nil {
		p.log(o.record.Command.SID, "%v", err)
	}
	if p.entries[o.record.Command.SID] == o {
		delete(p.entries, o.record.Command.SID)
	}
}

// takeOver finds out whether the child of an adopted command still runs, and how it has
// ended.
func (p *Pool) takeOver(o *entry) error {
	running, err := isLocked(p.cfg.Dir, o.record.Command.SID)
	if err != nil {
		return err
	}
	if running {
		o.running = true
		p.loops.Go(supervise.Workers, func() { p.follow(o) })
		return nil
	}
	// The child may have ended since the record was read. It writes its result before it
	// releases the lock.
	r, err := readRecord(recordFile(p.cfg.Dir, o.number))
	if err != nil {
		return err
	}
	o.record = r
	if o.record.Result == nil && o.record.PID == 0 {
		p.drop(o) // the daemon died before it started the child
		return nil
	}
	o.outcome = p.outcome(o, nil)
	return nil
}

// follow waits until the child of an adopted command has ended.
func (p *Pool) follow(o *entry) {
	for {
		// Check the lock before the record: a child writes its result before it ends.
		running, err := isLocked(p.cfg.Dir, o.record.Command.SID)
		if err == nil && !running {
			p.finish(o, nil)
			return
		}
		if !p.await(o) {
			return
		}
	}
}

// await waits until the child of an adopted command has ended, or for startPollInterval if the child
// is not known yet. It returns false when the pool is closed.
func (p *Pool) await(o *entry) bool {
	r, err := readRecord(recordFile(p.cfg.Dir, o.number))
	if err == nil && r.PID != 0 {
		if child := openChild(r); child != nil && p.setChild(o, child) {
			return child.Wait() == nil
		}
	}
	select {
	case <-p.closing:
		return false
	case <-time.After(startPollInterval):
		return true
	}
}

// openChild returns a handle of the child of a command, or nil if it has ended.
func openChild(r record) *process.Handle {
	child, err := process.Open(r.PID)
	if err != nil {
		return nil
	}
	state, err := process.Table{}.State(r.PID)
	if err != nil || !state.Alive || state.Start != r.Start {
		_ = child.Close() // nothing was written to it
		return nil
	}
	return child
}

// setChild stores the handle of an adopted child, so that Close can interrupt the wait for it. It closes the handle and
// returns false if the pool is closed or already has one.
func (p *Pool) setChild(o *entry, child *process.Handle) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || o.child != nil {
		_ = child.Close() // nothing was written to it
		return false
	}
	o.child = child
	return true
}

// finish records that the child of a command has ended. waited is the error of
// [exec.Cmd.Wait], or nil for the child of an earlier daemon.
func (p *Pool) finish(o *entry, waited error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r, err := readRecord(recordFile(p.cfg.Dir, o.number)); err == nil {
		o.record = r
	} else if !errors.Is(err, fs.ErrNotExist) {
		p.log(o.record.Command.SID, "%v", err)
	}
	if o.record.Result == nil && o.spare != nil {
		if r, err := readSpare(o.spare); err == nil {
			o.record = r
		}
	}
	o.outcome = p.outcome(o, waited)
	o.running = false
	if o.child != nil {
		_ = o.child.Close() // nothing was written to it
		o.child = nil
	}
	p.notify()
}

// outcome returns the result that the child has written. If there is none, it logs and returns how the child died.
func (p *Pool) outcome(o *entry, waited error) action.Outcome {
	if r := o.record.Result; r != nil {
		return r.outcome()
	}
	if o.record.Command.State == ha.Started && p.lackedThreads(o) {
		p.log(o.record.Command.SID, "worker for %s could not create its threads", o.describe())
		return action.Hindered(ha.WaitProcesses)
	}
	p.logCrash(o)
	var exit *exec.ExitError
	if errors.As(waited, &exit) {
		if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
			return action.Outcome{Code: ha.ExitNotRun, Signal: int(status.Signal())}
		}
	}
	err := fmt.Errorf("worker for %s ended without a result", o.describe())
	if waited != nil {
		err = fmt.Errorf("%w: %w", err, waited)
	}
	p.log(o.record.Command.SID, "%v", err)
	return action.Outcome{Code: ha.ExitNotRun, Err: err}
}

// lackedThreads reports whether the Go runtime has aborted a child at the task limit.
func (p *Pool) lackedThreads(o *entry) bool {
	said, _ := ownfile.Read(sibling(recordFile(p.cfg.Dir, o.number), crashExt)) // then it has said nothing
	return action.LacksProcesses(string(said))
}

// logCrash logs the end of the standard error of a child.
func (p *Pool) logCrash(o *entry) {
	name := sibling(recordFile(p.cfg.Dir, o.number), crashExt)
	if info, err := os.Lstat(name); err != nil || !info.Mode().IsRegular() {
		return // there is none
	}
	f, err := os.Open(name)
	if err != nil {
		return
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > maxCrash {
		_, err = f.Seek(-maxCrash, io.SeekEnd)
		if err != nil {
			return
		}
	}
	text, err := io.ReadAll(io.LimitReader(f, maxCrash))
	if err != nil {
		p.log(o.record.Command.SID, "%v", err)
	}
	for line := range strings.Lines(string(text)) {
		p.log(o.record.Command.SID, "worker for %s: %s", o.describe(), strings.TrimSuffix(line, "\n"))
	}
}

func (p *Pool) log(sid ha.SID, format string, args ...any) {
	p.cfg.Log(ha.Entry{Level: ha.LevelErr, SID: sid, Text: fmt.Sprintf(format, args...)})
}
