// Package quiesce stops guests without the Proxmox VE API and without the cluster file system, and confirms that
// they can no longer write. The LRM needs that confirmation to close its watchdog instead of being reset, see
// package isolation.
//
// The master will start these guests elsewhere, so a single late write could corrupt their disks. Writes can
// outlive the process that issued them, and no fixed delay is long enough if the storage hangs. The guests
// therefore count as quiesced only if all of the following holds:
//
//   - Every process that belongs to a guest has exited, including workers, tasks and the monitor of a container.
//   - Every task that could start a guest or mount its volumes has exited, see [MustEndTask].
//   - Each QEMU has completed its disk requests before exiting. Requests submitted through io_uring would otherwise
//     outlive it.
//   - systemd is not about to start a container.
//   - No volume of a container is mounted in any namespace.
//   - After all that, the kernel has flushed its page cache, to which tasks may have written too.
//
// This package finds and stops the processes. Whether a process or a volume can still write is decided by package
// remains, as it is for every other stop.
package quiesce

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/supervise"
	"pveha/lrm/remains"
)

// scanInterval is the time between two scans of the processes.
const scanInterval = 50 * time.Millisecond

// Guests has the operations on single guests. agent.Watcher implements it.
type Guests interface {
	// Killed reports whether the last QEMU process of a VM exited without cleaning up. It is passed through to the
	// LRM.
	Killed(sid ha.SID) bool
	// Quit pauses a VM, waits until its disks are drained and flushed, and makes QEMU exit.
	Quit(sid ha.SID) error
	// HeldLocks returns the lock files of a guest that a process holds.
	HeldLocks(sid ha.SID) ([]string, error)
	// PreventReboot keeps a container from starting again by itself, and reports whether systemd still works on it.
	PreventReboot(ctx context.Context, sid ha.SID) (busy bool, err error)
	// Recheck makes the LRM see at once that a guest has stopped. If it still considered the guest running, it
	// would open its watchdog again.
	Recheck(sid ha.SID)
}

// Quiescer stops guests and confirms that they no longer write.
type Quiescer struct {
	Guests
	// Action is the path of the program through which workers call the API.
	Action string
	// Proc replaces /proc for the search for processes and mounts, unless it is empty.
	Proc string
	// Sync waits until the page cache is written; nil is sync(2).
	Sync func()
}

// Quiesce stops the guests and returns those that had a process. A nil error confirms that they are quiesced. It
// returns when the context is done, even if a system call hangs. A VM whose stop has begun is still terminated
// after that, because it would otherwise stay paused.
func (s Quiescer) Quiesce(ctx context.Context, guests []ha.SID) ([]ha.SID, error) {
	r := &run{Quiescer: s, guests: slices.Sorted(slices.Values(guests)), members: map[remains.Process]*member{}, quits: map[ha.SID]*quit{}}
	r.setProgress("the processes could not be listed")
	done := make(chan error, 1)
	supervise.Go(supervise.Isolation, func() { done <- r.quiesce(ctx) })
	select {
	case err := <-done:
		return r.progress.Load().found, err
	case <-ctx.Done():
		last := r.progress.Load()
		return last.found, errors.New(last.missing)
	}
}

// run is the state of one call of Quiesce.
type run struct {
	Quiescer
	guests []ha.SID // sorted

	members  map[remains.Process]*member // all that were found
	quits    map[ha.SID]*quit
	volumes  volumes
	progress atomic.Pointer[progress]
}

// progress is what Quiesce returns if it is interrupted.
type progress struct {
	found   []ha.SID
	missing string // the condition that is not met yet
}

// quit is an attempt to stop a QEMU process through its monitor.
type quit struct {
	done chan struct{}
	err  error
}

func (r *run) setProgress(missing string) { r.progress.Store(&progress{r.found(), missing}) }

func (r *run) quiesce(ctx context.Context) error {
	for ; ; time.Sleep(scanInterval) {
		missing, err := r.step(ctx)
		if err != nil {
			return err
		}
		if missing == "" {
			break
		}
		r.setProgress(missing)
		if ctx.Err() != nil {
			return errors.New(missing)
		}
	}
	for _, sid := range r.found() {
		r.Recheck(sid)
	}
	r.setProgress("the kernel has not written its cache to the storage")
	if r.Sync == nil {
		r.Sync = unix.Sync
	}
	r.Sync()
	return nil
}

// step stops the processes that it finds, and returns a condition that is not met yet, or "". An error means that
// the guests cannot be confirmed as quiesced at all.
func (r *run) step(ctx context.Context) (missing string, err error) {
	settled := len(r.alive()) == 0 // a process that exits during the scan may leave an unseen child
	known := len(r.members)
	if err := r.scan(); err != nil || ctx.Err() != nil {
		return r.progress.Load().missing, err
	}
	alive := r.alive()
	for _, m := range alive {
		if m.role == roleActor || m.role == roleContainer {
			m.Signal(unix.SIGKILL)
		}
	}
	for _, m := range alive {
		if m.role == roleQEMU {
			r.quit(m)
		} else if m.role == roleHelper && !slices.ContainsFunc(alive, func(o *member) bool { return o.role == roleQEMU && o.sid == m.sid }) {
			m.Signal(unix.SIGTERM) // it finishes its writes
		}
	}
	switch {
	case len(alive) > 0:
		return alive[0].describe(r.quits[alive[0].sid]), nil
	case !settled || len(r.members) > known:
		return "processes have just ended", nil
	}
	for _, sid := range slices.Sorted(maps.Keys(r.quits)) {
		<-r.quits[sid].done
		if r.quits[sid].err != nil {
			return "", fmt.Errorf("%s has ended before its disks were flushed - %w", sid, r.quits[sid].err)
		}
	}
	return r.settleContainers(ctx)
}

func (r *run) settleContainers(ctx context.Context) (missing string, err error) {
	for _, sid := range r.found() {
		if sid.Type() != "ct" {
			continue
		}
		if busy, err := r.PreventReboot(ctx, sid); err != nil || busy {
			return fmt.Sprintf("systemd may start %s again", sid), err
		}
	}
	return r.verifyVolumes()
}

// verifyVolumes describes a volume of a container that can still be written, or returns "".
func (r *run) verifyVolumes() (missing string, err error) {
	host, err := r.proc().Mounts(1)
	if err != nil {
		return "", err
	}
	if missing := mountedOnHost(host, r.guests); missing != "" {
		return missing, nil
	}
	for _, d := range r.volumes.ofContainers(host) {
		mounted := d.describe("is still mounted")
		if r.progress.Load().missing != mounted { // a repeated check does not replace the result of the last one
			r.setProgress(d.describe("has pending writes")) // the verification blocks if the storage hangs
		}
		if left, err := d.instance.Remains(); err != nil || left != "" {
			return mounted, err
		}
	}
	return "", nil
}

// quit begins to stop a VM, unless that is under way or done.
func (r *run) quit(m *member) {
	if q := r.quits[m.sid]; q != nil && q.failure() == nil {
		return
	}
	q := &quit{done: make(chan struct{})}
	r.quits[m.sid] = q
	sid, qemu := m.sid, m.Process // copied, because later scans modify the member
	supervise.Go(supervise.Isolation, func() {
		defer close(q.done)
		for q.err = r.Quit(sid); q.err != nil; q.err = r.Quit(sid) {
			time.Sleep(scanInterval)
			if qemu.Ended() {
				return
			}
		}
	})
}

// failure returns the error if the QEMU has ended without an answer.
func (q *quit) failure() error {
	select {
	case <-q.done:
		return q.err
	default:
		return nil
	}
}

// alive returns the members that still have a thread, QEMU processes first.
func (r *run) alive() []*member {
	var all []*member
	for _, m := range r.members {
		m.gone = m.gone || m.Ended()
		if !m.gone {
			all = append(all, m)
		}
	}
	slices.SortFunc(all, (*member).compare)
	return all
}

// found returns the guests that had a member, sorted.
func (r *run) found() []ha.SID {
	var sids []ha.SID
	for _, m := range r.members {
		if m.sid != "" {
			sids = append(sids, m.sid)
		}
	}
	slices.Sort(sids)
	return slices.Compact(sids)
}

func (r *run) proc() process.Table { return process.Table{Root: r.Proc} }
