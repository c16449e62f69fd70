package remains

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
)

// UnflushedError is the error of [Tracker.TryFlush] for a volume that has not answered.
type UnflushedError struct{ Path string }

func (e UnflushedError) Error() string { return fmt.Sprintf("%q cannot be flushed", e.Path) }

// TryFlush finds out whether the stop of a running service could be verified now. It flushes the volumes as the
// verification would, and returns an error if one has not answered within half of [Tracker.Patience].
//
// A request that hangs in the kernel, as on a hard NFS mount, cannot be withdrawn. Stopping such a service would only
// lose its memory: it could not run anywhere before its storage is back.
func (t *Tracker) TryFlush(sid ha.SID, in Instance) error {
	if len(in.Volumes) == 0 {
		return nil
	}
	volumes := slices.Clone(in.Volumes)
	for i := range volumes {
		volumes[i].InUse = true
	}
	progress, err := t.beginTrial(sid, volumes)
	if err != nil {
		return err
	}
	defer progress.Close()
	patience := cmp.Or(t.Patience, defaultPatience) / 2
	for began := time.Now(); ; time.Sleep(max(pollInterval, time.Since(began)/50)) {
		info, err := progress.Stat()
		if err != nil || info.Size() >= int64(len(volumes)) {
			return err
		}
		if time.Since(began) >= patience {
			return UnflushedError{volumes[info.Size()].Path}
		}
	}
}

// beginTrial starts a flush process unless an earlier one still hangs, and returns its progress file.
func (t *Tracker) beginTrial(sid ha.SID, volumes []Volume) (*os.File, error) {
	lock, err := t.lock()
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	name := t.file(sid, trialSuffix)
	if info, err := os.Stat(name); err == nil && info.Size() >= int64(len(volumes)) {
		if err := os.Remove(name); err != nil { // its process may be about to exit, and its result is outdated
			return nil, err
		}
	}
	progress, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { _ = progress.Close() }() // only the flush process keeps the flock
	if unix.Flock(int(progress.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
		if err := progress.Truncate(0); err != nil {
			return nil, err
		}
		if err := startFlush(progress, volumes); err != nil {
			return nil, err
		}
	}
	return os.Open(name)
}
