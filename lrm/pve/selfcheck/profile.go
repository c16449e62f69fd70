package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
	"pveha/internal/store"
	"pveha/watchdogmux/wdconfig"
)

// copyTimeout limits the calls to the cluster file system for one copy.
const copyTimeout = 3 * time.Second

// ProfileSource is the part of the cluster file system that a [ProfileCopy] reads.
type ProfileSource interface {
	Quorate(ctx context.Context) (bool, error)
	Read(ctx context.Context, name string) ([]byte, error)
}

// ProfileCopy keeps the cluster's watchdog profile in a local file, for the next start of the multiplexer.
//
// No safety rule depends on the copy being current: a master relies only on the timeouts that a daemon has published, and the
// daemon gets those from the multiplexer that runs.
type ProfileCopy struct {
	Cluster ProfileSource
	Path    string
	Log     func(ha.Entry)

	mu      sync.Mutex
	failure atomic.Pointer[string] // of the last update; nil if that has succeeded
}

// Update copies the profile if it has changed. The copy stays as it is while the profile cannot be read or is not understood.
// Update does nothing while another call is under way.
func (c *ProfileCopy) Update(ctx context.Context) {
	if !c.mu.TryLock() {
		return
	}
	defer c.mu.Unlock()
	profile, isKnown := c.read(ctx)
	if !isKnown {
		return
	}
	if profile == wdconfig.ReadInherited(c.Path) {
		c.failure.Store(nil)
		return
	}
	err := c.write(profile)
	switch {
	case err == nil:
		c.failure.Store(nil)
		c.Log(ha.Entry{Level: ha.LevelInfo, Text: fmt.Sprintf("stored the cluster's watchdog profile '%s' for the next boot", profile)})
	case err.Error() != c.Failure():
		c.failure.Store(new(err.Error()))
		c.Log(ha.Entry{Level: ha.LevelWarning, Text: "unable to store the cluster's watchdog profile - " + err.Error()})
	}
}

// Failure returns why the copy is out of date, or "". It does not wait for an update.
func (c *ProfileCopy) Failure() string {
	if failure := c.failure.Load(); failure != nil {
		return *failure
	}
	return ""
}

// write removes the copy for the default, so that the way back to long timeouts also works on a full disk.
func (c *ProfileCopy) write(profile string) error {
	if profile == wdconfig.DefaultProfile {
		return os.Remove(c.Path)
	}
	return ownfile.WriteSynced(c.Path, []byte(profile+"\n"))
}

// read asks for quorum after the read, because every file is missing while pmxcfs is not mounted.
func (c *ProfileCopy) read(ctx context.Context) (profile string, isKnown bool) {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	data, err := c.Cluster.Read(ctx, store.WatchdogProfileFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", false
	}
	profile, err = wdconfig.ParseProfile(data) // doctor reports the error
	if err != nil {
		return "", false
	}
	isQuorate, err := c.Cluster.Quorate(ctx)
	return profile, err == nil && isQuorate
}
