package pmxcfsio

import (
	"context"
	"errors"
	"syscall"
	"time"
)

// Stamp returns the time of the lock's directory in seconds since 1970, or 0 if the lock is
// free. Every refresh that reaches this node changes it. It comes from the wall clock of the
// holder, so it does not tell how old the lock is.
func (l *Lock) Stamp(ctx context.Context) (int64, error) {
	if err := checkLock(l.path); err != nil {
		return 0, err
	}
	stamp, err := query(ctx, l.fs.mount, l.stamp)
	return stamp, failure("look at", l.path, err)
}

func (l *Lock) stamp() (int64, error) {
	info, err := l.fs.mount.Fresh(l.path)
	if errors.Is(err, syscall.ENOENT) {
		return 0, nil
	}
	return info.ModTime, err
}

// breakWindow is how old the check of a stamp may be when the lock is removed. pmxcfs has
// no call that does both at once.
const breakWindow = time.Second

// Break takes the lock before it has expired, if it still has this [Lock.Stamp]. Otherwise
// it returns [ErrHeld].
//
// The caller must know that the holder is dead, and no other node may break or take the
// lock meanwhile. After it learned that, it must have refreshed a lock of its own: messages
// of the cluster arrive in order, so this node has then received every earlier refresh.
func (l *Lock) Break(ctx context.Context, stamp int64) error {
	if err := checkLock(l.path); err != nil {
		return err
	}
	err := l.exclusive(ctx, func(s *leaseState, begin time.Duration) error {
		current, err := l.stamp()
		switch {
		case err != nil:
			return err
		case current != stamp:
			return syscall.EEXIST
		case l.fs.clock.Boot()-begin > breakWindow:
			return ErrTimeout
		case current != 0:
			if err := l.fs.mount.Rmdir(l.path); err != nil {
				return err
			}
		}
		*s, l.holder = leaseState{}, observation{}
		return l.create(s, l.fs.clock.Boot())
	})
	if err != nil {
		return l.takeFailure(ctx, false, err)
	}
	return nil
}
