package worker

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/process"
	"pveha/internal/safety"
	"pveha/lrm/action"
)

// lockDescriptor is the descriptor with which a child gets the lock of its guest: the first
// after the standard ones.
const lockDescriptor = 3

// Child is the main function of a worker process. It passes the job in recordFile to run, and writes the result
// back into the record. Errors of the job go to log. It returns the exit code of the process, which is 0 if the
// result was written.
func Child(recordFile string, run func(Job) action.Outcome, log func(ha.Entry)) int {
	spare := inheritSpare()
	r, lock, err := begin(recordFile, spare)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	// This keeps the garbage collector from closing the lock earlier.
	defer lock.Close()
	// The command has to be finished even if the daemon is stopped, which sends a signal to
	// the whole control group. The signals are caught and not ignored, as programs that the
	// child starts would inherit that.
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGINT)
	defer signal.Stop(ignored)

	job := r.Job
	if job.Command.State == ha.Started {
		job.Command.Permit = safety.DelegatedStart(job.Command.SID)
	}
	if r.Unfiled != "" && job.Command.State == ha.Started {
		// Do not start a guest while /run is full. Without its PID file, a running guest would look stopped.
		job.Command.Lost = true
	}
	outcome := run(job)
	if r.Unfiled != "" && (outcome.Acted || outcome.Code != ha.ExitSuccess) {
		log(ha.Entry{Level: ha.LevelErr, SID: r.Command.SID, Text: platform.Text("no {guest} is started on this node while its run directory is full - ") + r.Unfiled})
	}
	r.Result = &result{Code: outcome.Code, Lock: outcome.Lock, Acted: outcome.Acted, Remains: outcome.Remains, Hindrance: outcome.Hindrance}
	r.Result.TaskError = outcome.TaskError
	if outcome.Err != nil {
		log(ha.Entry{Level: ha.LevelErr, SID: r.Command.SID, Text: outcome.Err.Error()})
		r.Result.Error, r.Result.NoAPI = outcome.Err.Error(), errors.Is(outcome.Err, ha.ErrNoAPI)
	}
	if err := r.store(recordFile, spare); err != nil {
		fmt.Fprintf(os.Stderr, "result %d of '%s' is lost: %v\n", outcome.Code, r.Command.SID, err)
		return 1
	}
	return 0
}

// begin reads a record and registers this process as its worker.
func begin(recordFile string, spare *os.File) (r record, lock *os.File, err error) {
	if spare != nil {
		r, err = readSpare(spare)
	}
	if err != nil || r.Unfiled == "" {
		r, err = readRecord(recordFile)
	}
	if err != nil {
		return record{}, nil, err
	}
	dir := filepath.Dir(filepath.Dir(recordFile))
	lock, err = inheritLock(lockDescriptor, dir, r.Command.SID)
	if err != nil {
		return record{}, nil, fmt.Errorf("'%s': %w", r.Command.SID, err)
	}
	if r.PID != 0 || r.Result != nil {
		return record{}, nil, fmt.Errorf("%s: process %d has taken this command", recordFile, r.PID)
	}
	state, err := process.Table{}.State(os.Getpid())
	if err != nil {
		return record{}, nil, err
	}
	r.PID, r.Start = os.Getpid(), state.Start
	err = r.store(recordFile, spare)
	return r, lock, err
}

// store writes the record. Once the file system has been found full, it writes the spare record instead, if there
// is one.
func (r *record) store(file string, spare *os.File) error {
	if r.Unfiled == "" {
		err := r.write(file)
		if spare == nil || !isFull(err) {
			return err
		}
		r.Unfiled = err.Error()
	}
	return r.writeSpare(spare)
}
