// Package remains verifies that a stopped service can no longer write.
//
// Proxmox VE considers a VM stopped once its main thread has exited. If the storage hangs, much can remain at that
// point: other threads, helper processes, io_uring requests, dirty pages, a container's mounted file system, and data
// in the send queue of a socket. All of it reaches the disk when the storage returns.
//
// An [Instance] therefore lists what a service uses while it runs. Its stop is verified when its processes have exited,
// its connections have nothing left to send, and its volumes are flushed. Only the flush accesses the storage.
//
// A [Tracker] keeps the instances of a node, and flushes in a child process that nothing waits for. Its records are
// files below /run, so they outlive workers and daemons, and disappear at a reboot together with what they describe.
package remains

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/process"
)

const (
	defaultPatience = 20 * time.Second
	pollInterval    = 10 * time.Millisecond
)

// proc is always the real process table, because its PIDs are used to send signals.
var proc process.Table

// Tracker keeps the records of one node. It is safe for concurrent use, also by several processes.
type Tracker struct {
	// Dir is a directory below /run.
	Dir string
	// Patience is how long Verify waits the first time; zero is 20 seconds.
	Patience time.Duration

	mu      sync.Mutex
	unsaved map[ha.SID]record // the records that did not fit into a full /run
}

// Add adds to the record of a service. A new main process starts a new record, unless the old run is unverified.
func (t *Tracker) Add(sid ha.SID, more Instance) error {
	return t.update(sid, func(r *record) error {
		if more.Main != (Process{}) && more.Main != r.Main && !r.continuesWith(more.Main) {
			r.replaceMain(more.Main)
		}
		r.Add(more)
		return t.cancelFlush(sid)
	})
}

// MarkKilled records that a service was ended by force.
func (t *Tracker) MarkKilled(sid ha.SID) error {
	return t.update(sid, func(r *record) error {
		r.Killed = true
		return t.cancelFlush(sid)
	})
}

// Forget removes the record of a service.
func (t *Tracker) Forget(sid ha.SID) error {
	return t.update(sid, func(r *record) error { return t.clear(sid, r) })
}

func (t *Tracker) clear(sid ha.SID, r *record) error {
	*r = record{}
	return errors.Join(t.cancelFlush(sid), os.RemoveAll(t.file(sid, trialSuffix)))
}

// Unverified reports whether a service was killed or has failed a verification, and has not passed one since.
func (t *Tracker) Unverified(sid ha.SID) bool {
	r, err := t.load(sid)
	return err != nil || r.unverified()
}

// HasRecord reports whether a service has run since the boot, and its stop has not been verified since.
func (t *Tracker) HasRecord(sid ha.SID) bool {
	r, err := t.load(sid)
	return err != nil || r.encode() != (&record{}).encode()
}

// AllUnverified returns the services for which Unverified is true.
func (t *Tracker) AllUnverified() []ha.SID { return t.servicesWith(markerSuffix) }

// AllRecorded returns the services that have a record in the directory.
func (t *Tracker) AllRecorded() []ha.SID { return t.servicesWith(recordSuffix) }

func (t *Tracker) servicesWith(suffix string) (sids []ha.SID) {
	files, _ := filepath.Glob(filepath.Join(t.Dir, "*"+suffix)) // the pattern is valid
	for _, file := range files {
		sids = append(sids, ha.SID(strings.TrimSuffix(filepath.Base(file), suffix)))
	}
	return sids
}

// Verify returns what remains of a service, or "" if nothing does. It waits only until it has failed once, so that
// repeated attempts do not occupy the workers. If restarted reports true meanwhile, the result is "".
func (t *Tracker) Verify(sid ha.SID, restarted func() bool) (remains string, err error) {
	patience := cmp.Or(t.Patience, defaultPatience)
	for began := time.Now(); !restarted(); time.Sleep(max(pollInterval, time.Since(began)/50)) {
		overdue := false
		err = t.update(sid, func(r *record) error {
			r.Overdue = r.Overdue || time.Since(began) >= patience
			overdue = r.Overdue
			if overdue || time.Since(began) >= patience/2 {
				r.signalHelpers(unix.SIGKILL)
			} else if time.Since(began) >= patience/10 {
				r.signalHelpers(unix.SIGTERM)
			}
			remains, err = t.check(sid, r)
			return err
		})
		if err != nil || remains == "" || overdue {
			return remains, err
		}
	}
	return "", nil
}

// Check is like Verify, but never waits and sends no signals.
func (t *Tracker) Check(sid ha.SID) (remains string, err error) {
	err = t.update(sid, func(r *record) error {
		remains, err = t.check(sid, r)
		return err
	})
	return remains, err
}

// check returns the first thing that remains, and clears the record if there is none.
func (t *Tracker) check(sid ha.SID, r *record) (remains string, err error) {
	if remains, err := r.activity(); err != nil || remains != "" {
		return remains, err
	}
	if remains, err := t.flush(sid, r.ownedVolumes()); err != nil || remains != "" {
		return remains, err
	}
	return "", t.clear(sid, r)
}
