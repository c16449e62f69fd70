package pve

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/ownfile"
	"pveha/internal/store"
	"pveha/internal/supervise"
	"pveha/lrm/isolation"
)

// Quiescer stops the services of the node without using the cluster store. quiesce.Quiescer implements it.
type Quiescer interface {
	// Killed and Quiesce are described at [isolation.Env].
	Killed(sid ha.SID) bool
	Quiesce(ctx context.Context, services []ha.SID) (ended []ha.SID, err error)
}

// Isolation implements [isolation.Env].
type Isolation struct {
	*LRM
	Quiescer Quiescer
	File     string // [ha.IsolationFile]
	// Deactivate is [Services.Deactivate].
	Deactivate func(stopped []ha.SID)
}

var _ isolation.Env = Isolation{}

// IsolationPolicy implements [isolation.Env].
func (i Isolation) IsolationPolicy() (policy ha.IsolationPolicy, hang time.Duration, err error) {
	text, err := i.Read(store.FenceOptionsFile)
	options, _ := hacfg.ParseFenceOptions(store.FenceOptionsFile, text) // the master logs the problems
	if err != nil || !options.Isolation.Stop {
		return policy, 0, err
	}
	corosync, err := i.Corosync()
	return options.Isolation, corosync.Hang(0), err
}

// Killed implements [isolation.Env].
func (i Isolation) Killed(sid ha.SID) bool { return i.Quiescer.Killed(sid) }

// Quiesce implements [isolation.Env]. It returns slightly early, so that the reason for a reset can still be
// recorded.
func (i Isolation) Quiesce(guests []ha.SID, by ha.Instant, giveUp func() bool) (ended []ha.SID, err error) {
	const early = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(by)*time.Second-i.Boot()-early)
	defer cancel()
	done := make(chan struct{})
	supervise.Go(supervise.Isolation, func() {
		ended, err = i.Quiescer.Quiesce(ctx, guests)
		close(done) // not deferred, because a panic must not look like a success
	})
	for {
		select {
		case <-done:
			return ended, err
		case <-time.After(time.Second):
			if ctx.Err() == nil && giveUp() {
				cancel()
			}
		}
	}
}

// Rejoin implements [isolation.Env].
func (i Isolation) Rejoin() {
	i.ReapWorkers()
	i.Invalidate()
	i.hadLock = false
}

// LoadIsolation implements [isolation.Env].
func (i Isolation) LoadIsolation() *ha.Isolation {
	text, err := ownfile.Read(i.File)
	var record *ha.Isolation
	if err == nil {
		record, err = ha.ParseIsolation(i.File, text)
	}
	i.warnOfFile(err)
	return record
}

// SaveIsolation implements [isolation.Env].
func (i Isolation) SaveIsolation(record *ha.Isolation) {
	if record == nil {
		i.warnOfFile(os.Remove(i.File))
		return
	}
	text, _ := json.Marshal(record) // it has only strings and numbers
	i.warnOfFile(ownfile.WriteSynced(i.File, append(text, '\n')))
}

func (i Isolation) warnOfFile(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		i.Logf(ha.LevelWarning, "the record of the stop without a reset is lost - %v", err)
	}
}

// RemoveLock implements [isolation.Env].
func (i Isolation) RemoveLock(sid ha.SID, locks []string) (string, error) {
	services, _, err := i.Services()
	if err != nil || services[sid].Node != i.NodeName() || guest.CheckType(sid.Type()) != nil {
		return "", err
	}
	return guest.RemoveLocks(i.Context(), i.Files, sid, locks, i.NodeName())
}

// AlertIsolation implements [isolation.Env].
func (i Isolation) AlertIsolation(subject, text string) { i.alert("fencing", subject, text) }

// CleanUp implements [isolation.Cleaner].
func (i Isolation) CleanUp(stopped []ha.SID) {
	if i.Deactivate != nil {
		i.Deactivate(stopped)
	}
}
