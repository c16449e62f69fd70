package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/guest"
	"pveha/internal/ha"
)

const (
	// pollInterval is the time between checks whether an action on a guest has ended.
	pollInterval = 50 * time.Millisecond
	// actionLogInterval is the time between log messages about that.
	actionLogInterval = 30 * time.Second
)

// Look returns the state of a guest on this node. It first waits for any earlier action of the LRM on the guest,
// and for a rebooting container.
func (a *Agent) Look(sid ha.SID) (ha.Guest, error) {
	err := guest.CheckType(sid.Type())
	if err != nil {
		return ha.Guest{}, err
	}
	if err := a.awaitAction(sid); err != nil {
		return ha.Guest{}, err
	}
	var g ha.Guest
	if sid.Type() == "ct" {
		// A VM does not come back by itself.
		if g.Runs, err = a.awaitCleanup(sid, 0); err != nil {
			return ha.Guest{}, err
		}
	}
	if g.Here, err = a.Here(sid); err != nil {
		return ha.Guest{}, err
	}
	if g.Here {
		if g.Lock, err = a.Lock(sid); err != nil {
			return ha.Guest{}, err
		}
	}
	if sid.Type() == "vm" {
		if g.Runs, err = a.vmRuns(sid, g.Lock); err != nil {
			return ha.Guest{}, err
		}
	}
	return g, nil
}

// actionLock returns the file that an action on a guest keeps locked until it ends.
func (a *Agent) actionLock(sid ha.SID) string {
	return filepath.Join(a.cfg.LockDir, sid.Type()+"-"+sid.Name()+".action")
}

// awaitAction waits until no action on a guest runs. The task of an action continues if the
// worker is killed, or if the API call fails after it has started the task.
func (a *Agent) awaitAction(sid ha.SID) error {
	if a.cfg.LockDir == "" {
		return nil
	}
	said := time.Now().Add(-actionLogInterval)
	for ; ; time.Sleep(pollInterval) {
		held, err := locked(a.actionLock(sid))
		if err != nil || !held {
			return err
		}
		if time.Since(said) >= actionLogInterval {
			said = time.Now()
			a.log(ha.LevelInfo, sid, "an action on service %s has not ended yet, waiting", sid)
		}
	}
}

// locked reports whether a process holds the flock of a file. It takes the lock for a
// moment, shared, so that several checks do not disturb each other.
func locked(name string) (bool, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer f.Close()
	for {
		err = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.EWOULDBLOCK):
			return true, nil
		case err != nil:
			return false, fmt.Errorf("flock %s: %w", name, err)
		}
		return false, unix.Flock(int(f.Fd()), unix.LOCK_UN) // unlock explicitly, because a child that is being forked shares the descriptor
	}
}
