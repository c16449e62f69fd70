package pmxcfsio

import (
	"context"
	"errors"
	"path"
	"sync"
	"syscall"
	"time"

	"pveha/internal/errno"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// How a lock of pmxcfs works. A lock is a directory in priv/lock.
//
//   - mkdir takes the lock. The node that made the directory is the holder.
//   - utime with a newer time refreshes it. pmxcfs refuses that to all other nodes.
//   - rmdir gives it back. pmxcfs lets any node do that.
//   - utime with time 0 asks pmxcfs to expire the lock. This call always fails with EACCES.
//     The node with the lowest ID in the partition decides: if its own wall clock says that
//     the last refresh was more than 120 seconds ago, the directory is gone on all nodes some
//     milliseconds later. Without such a request a lock never expires.

// lockDir has a directory for each lock.
const lockDir = store.LockDir

// Lock is a lock that a daemon holds for long: that of the master, or that of a node's
// LRM. The holder is the node, not the process. So only one process of a node may use a
// lock, and it takes over the lock of an earlier one, also after a reset of the node.
//
// pmxcfs counts the 120 seconds from when it receives a refresh. This process counts from
// before it sends one, on a clock that cannot be set and that runs while the machine is
// suspended (Boot). So it never relies on a lock that has expired.
type Lock struct {
	fs   *FS
	path string
	slot chan struct{} // empty during a call, even one that hangs

	holder observation // of another node; belongs to the call that has the slot

	mu    sync.Mutex
	lease leaseState
}

// leaseState is what this process knows of a lock. Its times are on the Boot clock.
type leaseState struct {
	held      bool          // taken, and not given back since
	refreshed time.Duration // just before the last successful mkdir or utime was sent
	lost      bool          // pmxcfs said that another node is the holder
	mtime     int64         // of the directory, in seconds since 1970
	elsewhere time.Duration // another node is known to hold the lock until then
}

// left returns how long the lock cannot expire.
func (s leaseState) left(now time.Duration) time.Duration {
	if !s.held {
		return 0
	}
	return max(0, s.refreshed+LockLifetime-now)
}

// checkLock refuses names of directories that pmxcfs does not treat as locks.
func checkLock(name string) error {
	if path.Dir(name) != lockDir {
		return &Error{Op: "lock", Name: name, Kind: ErrBadName}
	}
	return checkName("lock", name)
}

// NodeLock returns the lock of this name, such as [ManagerLock]. Every call returns the
// same value.
func (f *FS) NodeLock(name string) *Lock {
	known, _ := f.locks.LoadOrStore(name, &Lock{fs: f, path: LockPath(name), slot: newSemaphore(1)})
	lock, _ := known.(*Lock)
	return lock
}

// Left returns how long no other node can take the lock. It is zero when this process
// does not hold it, or learned that another node does. A refresh that failed for
// another reason does not shorten it.
func (l *Lock) Left() time.Duration {
	s := l.load()
	if s.lost {
		return 0
	}
	return s.left(l.fs.clock.Boot())
}

// HeldElsewhere reports whether another node is known to hold the lock: the last Take saw
// that it was refreshed less than [LockLifetime] ago. Until then the lock becomes free only
// if its directory is removed, which [WatchConfig.Awaits] notices.
func (l *Lock) HeldElsewhere() bool {
	return l.fs.clock.Boot() < l.load().elsewhere
}

// Take takes the lock or refreshes it, also if an earlier process of this node took it.
// It returns nil when this process holds the lock. The texts of its errors are those of
// the Perl stack ("cfs lock update failed - Permission denied", "can't get cfs lock").
//
// [ErrHeld] means that another node holds it. After any other error this process may
// still hold it, see [Lock.Left], and the next try may succeed.
func (l *Lock) Take(ctx context.Context) error { return l.take(ctx, l.refresh) }

// TakeOver takes the lock from another node, unless that is seen to refresh it. The caller
// must know that the other node does not need it any more.
func (l *Lock) TakeOver(ctx context.Context) error {
	l.mu.Lock()
	if l.lease.lost { // there is nothing left to refresh
		l.lease = leaseState{}
	}
	l.mu.Unlock()
	return l.take(ctx, func(s *leaseState, _ time.Duration) error {
		if err := l.fs.mount.Rmdir(l.path); err != nil && !errors.Is(err, syscall.ENOENT) {
			return err
		}
		return l.create(s, l.fs.clock.Boot())
	})
}

// take refreshes a lock that this process holds, and otherwise acquires it.
func (l *Lock) take(ctx context.Context, takeOver lockCall) error {
	if err := checkLock(l.path); err != nil {
		return err
	}
	refreshing := l.load().left(l.fs.clock.Boot()) > 0
	err := l.exclusive(ctx, func(s *leaseState, now time.Duration) error {
		if s.left(now) > 0 {
			return l.refresh(s, now)
		}
		return l.acquire(s, now, takeOver)
	})
	if err == nil {
		if l.Left() > 0 {
			return nil
		}
		err = ErrTimeout // this process was stopped meanwhile, and the lock may have expired
	}
	return l.takeFailure(ctx, refreshing, err)
}

// takeFailure gives an error of Take the text of the Perl stack, and records when it
// says that another node is the holder.
func (l *Lock) takeFailure(ctx context.Context, refreshing bool, err error) error {
	wrapped := l.fs.refusal(ctx, "lock", l.path, err)
	var e *Error
	if !errors.As(wrapped, &e) {
		return wrapped
	}
	switch {
	case errors.Is(e.Kind, ErrNotMounted):
		e.text = "can't create '" + path.Join(l.fs.cfg.Root, lockDir) + platform.Text("' ({pmxcfs} not mounted?)")
	case refreshing:
		e.text = platform.Text("{cfs |}lock update failed - ") + errno.Text(e.cause())
	default:
		e.text = "can't get cfs lock"
	}
	switch {
	case isOne(e.Kind, ErrExists, ErrAbsent):
		e.Kind = ErrHeld
	case errors.Is(e.Kind, ErrDenied): // with quorum, so another node is the holder
		e.Kind = ErrHeld
		l.mu.Lock()
		l.lease.lost = true
		l.mu.Unlock()
	}
	return e
}

// Release gives the lock back. It returns [ErrHeld] if this process does not hold it.
// After any other error it may still hold it.
func (l *Lock) Release(ctx context.Context) error {
	return l.release(ctx, func(s *leaseState, now time.Duration) error {
		if s.lost || s.left(now) == 0 {
			return &kindError{ErrHeld, nil}
		}
		return nil
	})
}

// Return gives the lock back if this node holds it, even if another process took it and
// however long ago. It returns nil if the lock is free, and [ErrHeld] if another node
// holds it.
func (l *Lock) Return(ctx context.Context) error {
	err := l.release(ctx, func(*leaseState, time.Duration) error { return nil })
	switch {
	case errors.Is(err, ErrAbsent):
		return nil
	case errors.Is(err, ErrDenied): // with quorum, so another node is the holder
		return &Error{Op: "release", Name: l.path, Kind: ErrHeld, Err: err}
	}
	return err
}

func (l *Lock) release(ctx context.Context, check lockCall) error {
	err := l.exclusive(ctx, func(s *leaseState, now time.Duration) error {
		if err := check(s, now); err != nil {
			return err
		}
		// pmxcfs lets any node remove any lock, but only the holder refresh it. So a
		// refresh proves that this node holds the lock, and keeps it so until the directory is gone.
		if err := l.refresh(s, now); err != nil {
			return err
		}
		if s.left(l.fs.clock.Boot()) < LockLifetime/2 {
			return ErrTimeout // this process was stopped meanwhile, and may be again
		}
		l.store(leaseState{}) // also if pmxcfs hangs or ends during rmdir
		err := l.fs.mount.Rmdir(l.path)
		if err == nil {
			*s = leaseState{}
		}
		return err
	})
	return l.fs.refusal(ctx, "release", l.path, err)
}

// lockCall uses the directory of a lock and updates the state. now is the time on the Boot
// clock before the call.
type lockCall func(s *leaseState, now time.Duration) error

// exclusive makes one call at a time for this lock. While one hangs the next must not
// begin, as pmxcfs may carry them out in any order. The new state is stored even if the
// caller has given up waiting.
func (l *Lock) exclusive(ctx context.Context, call lockCall) error {
	limited, cancel := l.fs.mount.scheduler.WithTimeout(ctx, l.fs.cfg.WriteTimeout, nil)
	defer cancel()
	if l.fs.mount.scheduler.Await(limited, l.slot) != nil {
		return timeout(ctx.Err())
	}
	err := l.fs.mount.do(limited, func() error {
		defer func() { l.slot <- struct{}{} }()
		next := l.load()
		err := l.fs.mount.whileMounted(func() error { return call(&next, l.fs.clock.Boot()) })
		var unmounted *kindError
		if !errors.As(err, &unmounted) { // otherwise the answer is not from pmxcfs
			l.store(next)
		}
		return err
	}, nil)
	if neverBegan(err) {
		l.slot <- struct{}{}
	}
	return err
}

func (l *Lock) load() leaseState {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lease
}

func (l *Lock) store(s leaseState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lease = s
}

// wallTime is the time for a directory, in seconds since 1970. It is never 0, which would ask
// pmxcfs to remove the lock.
func (l *Lock) wallTime() int64 { return max(1, l.fs.clock.Now().Unix()) }

// refresh makes the lock last for its whole lifetime again. pmxcfs refuses a time older
// than the directory's, which may be in the future if the wall clock was set back. Each
// refresh sets a newer time than the last, as other nodes notice it by that.
func (l *Lock) refresh(s *leaseState, now time.Duration) error {
	m := l.fs.mount
	mtime := max(l.wallTime(), s.mtime+1)
	err := m.Utime(l.path, mtime)
	if errors.Is(err, syscall.EACCES) {
		if info, unknown := m.Lstat(l.path); unknown == nil && info.ModTime >= mtime {
			mtime = info.ModTime + 1
			err = m.Utime(l.path, mtime)
		}
	}
	switch {
	case err == nil:
		*s = leaseState{held: true, refreshed: now, mtime: mtime}
		l.holder = observation{} // or the new time would look like the refresh of another node
	case errors.Is(err, syscall.ENOENT): // it is free
		*s = leaseState{}
	case !errors.Is(err, syscall.EACCES): // other nodes may have got this time all the same
		s.mtime = mtime
	}
	return err
}

// acquire takes the lock if it is free. Otherwise it tries takeOver, unless another node is
// seen to refresh the lock, and then asks pmxcfs to remove the lock if it has expired.
func (l *Lock) acquire(s *leaseState, now time.Duration, takeOver lockCall) error {
	err := l.create(s, now)
	if !errors.Is(err, syscall.EEXIST) {
		return err
	}
	*s = leaseState{}
	if l.refreshedElsewhere() {
		s.elsewhere = l.holder.validUntil
		return err
	}
	if takeOver(s, now) == nil {
		return nil
	}
	requested := l.fs.clock.Boot()
	_ = l.fs.mount.Utime(l.path, 0) // always fails, even if pmxcfs then removes the lock
	if l.overdue() {
		if err := l.removeOverdue(requested); err != nil {
			return err
		}
		return l.create(s, l.fs.clock.Boot())
	}
	if l.holder.validUntil > 0 { // that time is over, so pmxcfs may just be removing it
		return l.retry(s)
	}
	return err
}

// create takes the lock if it is free.
func (l *Lock) create(s *leaseState, now time.Duration) error {
	mtime := l.wallTime()
	err := l.fs.mount.makeLock(l.path)
	if err == nil {
		*s = leaseState{held: true, refreshed: now, mtime: mtime}
	}
	return err
}

// retryPauses are the pauses before new tries after pmxcfs was asked to remove an expired
// lock. It takes some milliseconds, and the first node to try then gets the lock.
var retryPauses = []time.Duration{10 * time.Millisecond, 40 * time.Millisecond}

func (l *Lock) retry(s *leaseState) error {
	err := error(syscall.EEXIST)
	for _, pause := range retryPauses {
		if l.fs.clock.Sleep(context.Background(), pause) != nil || !errors.Is(err, syscall.EEXIST) {
			break
		}
		err = l.create(s, l.fs.clock.Boot())
	}
	return err
}

// makeLock makes the directory of a lock. The first lock of a cluster also needs the directory
// of all locks.
func (b *bounded) makeLock(name string) error {
	err := b.Mkdir(name)
	if !errors.Is(err, syscall.ENOENT) {
		return err
	}
	if err := b.Mkdir(lockDir); err != nil && !errors.Is(err, syscall.EEXIST) {
		return err
	}
	return b.Mkdir(name)
}
