package worker

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
	"pveha/internal/platform"
)

// lockGuest takes the lock of a guest, or returns [ErrBusy]. The lock is held while the
// file is open, here or in a child that inherits it.
func lockGuest(dir string, sid ha.SID) (*os.File, error) {
	ownfile.Clear(LockFile(dir, sid))
	f, err := os.OpenFile(LockFile(dir, sid), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := tryLock(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func tryLock(f *os.File) error {
	for {
		err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.EWOULDBLOCK):
			return ErrBusy
		case err != nil:
			return fmt.Errorf("flock %s: %w", f.Name(), err)
		}
		return nil
	}
}

// isLocked reports whether a child holds the lock of a guest.
func isLocked(dir string, sid ha.SID) (bool, error) {
	f, err := lockGuest(dir, sid)
	if errors.Is(err, ErrBusy) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	return false, f.Close()
}

// inheritLock returns the lock that a child has inherited. It checks that it is the lock of
// the guest and that it is held. Programs that the child starts do not inherit it.
func inheritLock(fd uintptr, dir string, sid ha.SID) (*os.File, error) {
	unix.CloseOnExec(int(fd))
	f := os.NewFile(fd, LockFile(dir, sid))
	given, err := f.Stat()
	if err != nil {
		return nil, platform.Errorf("lock of the {guest}: %w", err)
	}
	wanted, err := os.Stat(f.Name())
	if err != nil {
		return nil, platform.Errorf("lock of the {guest}: %w", err)
	}
	if !os.SameFile(given, wanted) {
		return nil, fmt.Errorf("was not given %s", f.Name())
	}
	return f, tryLock(f)
}
