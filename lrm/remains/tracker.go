// Package remains verifies that a stopped service can no longer write.
//
// Proxmox VE considers a VM stopped once its main thread has exited. If the storage hangs, much can remain at that
// point: other threads, helper processes, io_uring requests, dirty pages, a container's mounted file system, and data
// in the send queue of a socket. All of it reaches the disk when the storage returns.
//
// A [Tracker] therefore records what a service uses while it runs, and afterwards checks that its processes have
// exited, that its connections have nothing left to send, and that its volumes are flushed. Only the flush accesses
// the storage, and it runs in a child process that nothing waits for. The records are files below /run, so they
// outlive workers and daemons, and disappear at a reboot together with what they describe.
package remains

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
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

// Instance is what one run of a service uses.
type Instance struct {
	// Main is QEMU, or the init process of a container. It is zero if there is none.
	Main Process
	// Helpers are terminated if they outlive the main process.
	Helpers []Process
	// Group is the directory of a control group that must become empty, or "".
	Group string
	// Peers are the remote addresses of TCP connections, as /proc/net/tcp shows them.
	Peers   []string
	Volumes []Volume
}

// Add adds to the record of a service. A new main process starts a new record, unless the old run is unverified.
func (t *Tracker) Add(sid ha.SID, more Instance) error {
	return t.update(sid, func(r *record) error {
		if more.Main != (Process{}) && more.Main != r.Main && !r.continuesWith(more.Main) {
			r.replaceMain(more.Main)
		}
		r.Group = cmp.Or(more.Group, r.Group)
		r.Helpers = union(r.Helpers, more.Helpers)
		r.Peers = union(r.Peers, more.Peers)
		r.Volumes = union(r.Volumes, more.Volumes)
		return t.cancelFlush(sid)
	})
}

func union[T comparable](all, more []T) []T {
	for _, item := range more {
		if !slices.Contains(all, item) {
			all = append(all, item)
		}
	}
	return all
}

// MarkKilled records that a service was ended by force. drained means that QEMU had completed all its requests, so
// that the volumes which bypass the page cache need no flush.
func (t *Tracker) MarkKilled(sid ha.SID, drained bool) error {
	return t.update(sid, func(r *record) error {
		r.Killed = true
		if drained && len(r.Helpers) == 0 && !r.Inherited {
			r.Volumes = slices.DeleteFunc(r.Volumes, func(v Volume) bool { return v.Direct })
		}
		return t.cancelFlush(sid)
	})
}

// Forget removes the record of a service.
func (t *Tracker) Forget(sid ha.SID) error {
	return t.update(sid, func(r *record) error {
		*r = record{}
		return t.cancelFlush(sid)
	})
}

// Unverified reports whether a service was killed or has failed a verification, and has not passed one since.
func (t *Tracker) Unverified(sid ha.SID) bool {
	r, err := t.load(sid)
	return err != nil || r.unverified()
}

// AllUnverified returns the services for which Unverified is true.
func (t *Tracker) AllUnverified() (sids []ha.SID) {
	markers, _ := filepath.Glob(filepath.Join(t.Dir, "*"+markerSuffix)) // the pattern is valid
	for _, marker := range markers {
		sids = append(sids, ha.SID(strings.TrimSuffix(filepath.Base(marker), markerSuffix)))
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

// check returns the first thing that remains, and clears the record if there is none. The flush comes last, because
// a process could dirty more pages.
func (t *Tracker) check(sid ha.SID, r *record) (remains string, err error) {
	for _, p := range append([]Process{r.Main}, r.Helpers...) {
		if !p.ended() {
			return fmt.Sprintf("process %d does not exit", p.PID), nil
		}
	}
	members, err := GroupMembers(r.Group)
	if err != nil || len(members) > 0 {
		return "its processes do not exit", err
	}
	sending, err := hasUnsentData(r.Peers)
	if err != nil || sending {
		return "a connection to its storage has unsent data", err
	}
	if remains, err := t.flush(sid, r.Volumes); err != nil || remains != "" {
		return remains, err
	}
	*r = record{}
	return "", t.cancelFlush(sid)
}
