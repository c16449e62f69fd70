package pmxcfsio

import (
	"context"
	"errors"
	"time"

	"pveha/pmxcfsio/ipcc"
)

// IsMute reports whether pmxcfs runs, but does not answer a read over the IPC within the limit. Such a read waits for
// the local database, but not for writes that wait for other nodes.
func (f *FS) IsMute(ctx context.Context, limit time.Duration) bool {
	if f.cfg.IPC == nil {
		return false
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, err := f.cfg.IPC.ReadFile(limited, localName)
	return errors.Is(err, ipcc.ErrTimeout) && ctx.Err() == nil
}

// AvoidMount makes reads of the mount fail at once with [ErrTimeout] for some time. It is for a command that has
// found the mount hanging, because a process cannot exit while one of its calls hangs there. Meanwhile a file that
// is being replaced may seem absent. It must not be called while another call is under way.
func (f *FS) AvoidMount(d time.Duration) {
	until := f.clock.Boot() + d
	isAvoided := func() bool { return f.clock.Boot() < until }
	f.lookupCache.trustsIPC = isAvoided
	f.mount.Mount = avoidedMount{f.mount.Mount, isAvoided}
}

// AvoidIPC treats all requests over the IPC as unanswered for some time.
func (f *FS) AvoidIPC(d time.Duration) {
	f.ipc.Lock()
	defer f.ipc.Unlock()
	f.ipc.failed = true
	f.ipc.until = f.clock.Boot() + d
}

// avoidedMount only has to refuse Lstat, with which every read checks that pmxcfs is mounted.
type avoidedMount struct {
	Mount
	isAvoided func() bool
}

func (m avoidedMount) Lstat(name string) (Info, error) {
	if m.isAvoided() {
		return Info{}, &kindError{ErrTimeout, nil}
	}
	return m.Mount.Lstat(name)
}
