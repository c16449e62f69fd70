package pmxcfsio

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"pveha/internal/platform"
)

// releaseGrace limits the release of a domain lock when the caller's context has ended.
const releaseGrace = 2 * time.Second

// Domain runs body while it holds the lock domain-NAME, which every writer of the
// configuration takes, on any node. While another holds it, waiting gets a message about
// once a second, unless it is nil. After [DomainHold] the context of body ends, and body
// must return.
//
// Errors of the lock have the texts of the Perl stack ("cfs-lock 'domain-ha' error: got
// lock request timeout"). An error of body is returned unchanged.
func (f *FS) Domain(ctx context.Context, name string, waiting func(msg string), body func(ctx context.Context) error) error {
	d := domain{fs: f, id: DomainLock(name), waiting: waiting}
	return d.run(ctx, d.take, body)
}

// LockFile is [FS.Domain] for the lock under which Proxmox VE changes a file such as datacenter.cfg
// (cfs_lock_file in PVE/Cluster.pm).
func (f *FS) LockFile(ctx context.Context, name string, waiting func(msg string), body func(ctx context.Context) error) error {
	id := "file-" + strings.NewReplacer(".", "_", "/", "_").Replace(name)
	d := domain{fs: f, id: id, waiting: waiting}
	return d.run(ctx, d.take, body)
}

// TryDomain is [FS.Domain] without the wait. If another holds the lock, it asks pmxcfs to remove the
// lock in case it has expired, and returns [ErrHeld].
func (f *FS) TryDomain(ctx context.Context, name string, body func(ctx context.Context) error) error {
	d := domain{fs: f, id: DomainLock(name)}
	return d.run(ctx, d.takeAtOnce, body)
}

// run gets the lock with take, and holds it for body.
func (d domain) run(ctx context.Context, take func(context.Context) (time.Duration, error), body func(context.Context) error) error {
	if err := checkLock(d.path()); err != nil {
		return err
	}
	since, err := take(ctx)
	if err != nil {
		return d.failure(ctx, err)
	}
	defer d.release(ctx, since)
	return d.hold(ctx, body)
}

// domain is one use of a domain lock.
type domain struct {
	fs      *FS
	id      string
	waiting func(string)
}

func (d domain) path() string { return lockDir + "/" + d.id }

// take tries to take the lock, more often as the time runs out, and returns when it began
// to hold it, on the Boot clock.
func (d domain) take(ctx context.Context) (time.Duration, error) {
	clock := d.fs.clock
	for slept := time.Duration(0); ; {
		left := max(DomainWait-slept.Truncate(time.Second), time.Second)
		since := clock.Boot()
		err := d.try(ctx, left)
		if err == nil {
			return since, nil
		}
		if permanent(err) {
			return 0, err
		}
		pause := min(left, DomainWait) / 10
		next := (slept + pause).Truncate(time.Second)
		if next >= DomainWait {
			return 0, err
		}
		if d.waiting != nil && next > slept.Truncate(time.Second) {
			d.waiting(platform.Sprintf("trying to acquire {cfs |}lock '%s' ...", d.id))
		}
		d.requestExpiry(ctx)
		began := clock.Boot()
		if err := clock.Sleep(ctx, pause); err != nil {
			return 0, timeout(err)
		}
		slept += max(pause, clock.Boot()-began)
	}
}

// takeAtOnce is take with a single try.
func (d domain) takeAtOnce(ctx context.Context) (time.Duration, error) {
	since := d.fs.clock.Boot()
	err := d.try(ctx, DomainWait)
	if errors.Is(err, syscall.EEXIST) {
		d.requestExpiry(ctx)
	}
	return since, err
}

// permanent reports whether a new try would fail too.
func permanent(err error) bool {
	return isKind(err, ErrNotMounted, ErrStaleMount, ErrTimeout)
}

// try tries once to take the lock.
func (d domain) try(ctx context.Context, limit time.Duration) error {
	limited, cancel := d.fs.mount.scheduler.WithTimeout(ctx, limit, nil)
	defer cancel()
	m, began := d.fs.mount, d.fs.clock.Boot()
	return m.do(limited, func() error {
		return m.whileMounted(func() error { return m.makeLock(d.path()) })
	}, func(err error) {
		// The lock was taken after the caller gave up.
		if err == nil && d.fs.clock.Boot()-began < LockLifetime/2 {
			_ = m.Rmdir(d.path())
		}
	})
}

// requestExpiry asks pmxcfs to remove the lock if it has expired. A process that has waited
// for the same holder for longer than that removes it itself, see overdueAfter. The next try
// shows the result.
func (d domain) requestExpiry(ctx context.Context) {
	l := d.fs.NodeLock(d.id) // it keeps what earlier tries have seen
	_ = l.exclusive(ctx, func(_ *leaseState, requested time.Duration) error {
		_ = d.fs.mount.Utime(l.path, 0) // always fails, even if pmxcfs then removes the lock
		if l.refreshedElsewhere() || !l.overdue() {
			return nil
		}
		return l.removeOverdue(requested)
	})
}

// release gives the lock back, even if the caller's context has ended. It does not remove a
// lock that may have expired, as another process may hold it by now.
func (d domain) release(ctx context.Context, since time.Duration) {
	m := d.fs.mount
	limit := m.write
	if ctx.Err() != nil {
		limit = releaseGrace
	}
	limited, cancel := m.scheduler.WithTimeout(context.WithoutCancel(ctx), limit, nil)
	defer cancel()
	_ = m.do(limited, func() error {
		if d.fs.clock.Boot()-since >= LockLifetime {
			return ErrTimeout
		}
		return m.whileMounted(func() error { return m.Rmdir(d.path()) })
	}, nil)
}

// hold runs body with the time limit.
func (d domain) hold(ctx context.Context, body func(context.Context) error) error {
	over := &Error{
		Op: "lock", Name: d.path(), Kind: ErrTimeout,
		text: fmt.Sprintf("'%s'-locked command timed out - aborting", d.id),
	}
	limited, cancel := d.fs.mount.scheduler.WithTimeout(ctx, d.fs.domainHold, over)
	defer cancel()
	err := body(limited)
	if err != nil && errors.Is(context.Cause(limited), over) {
		return over
	}
	return err
}

// failure gives an error of taking the lock the text of the Perl stack.
func (d domain) failure(ctx context.Context, err error) error {
	why := "got lock request timeout"
	wrapped := d.fs.refusal(ctx, "lock", d.path(), err)
	var e *Error
	if !errors.As(wrapped, &e) {
		return wrapped
	}
	quorate, unknown := d.fs.Quorate(ctx)
	switch {
	case unknown != nil || !quorate:
		why = "no quorum!"
		if unknown == nil {
			e.Kind = ErrNoQuorum
		}
	case errors.Is(e.Err, syscall.EEXIST):
		e.Kind = ErrHeld
	}
	e.text = platform.Sprintf("{cfs-|}lock '%s' error: %s", d.id, why)
	return e
}
