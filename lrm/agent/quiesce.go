package agent

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"pveha/internal/ha"
)

// This file implements quiesce.Guests. Nothing in it may use the cluster file system, which can be hung at that
// point.

// Killed reports whether the last QEMU of a VM that was watched has ended without removing its pid file, or
// whether the stop of a guest is unverified.
func (w *Watcher) Killed(sid ha.SID) bool {
	if w.unverified(sid) {
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.guests[sid] != nil && w.guests[sid].killed
}

// Recheck records at once that a guest has ended, if it has. The watcher would notice that by itself, but for a
// container only after [emptyPollInterval].
func (w *Watcher) Recheck(sid ha.SID) {
	w.mu.Lock()
	w.containersAt = time.Time{}
	g := w.guests[sid]
	if g == nil || !g.armed {
		w.mu.Unlock()
		return
	}
	vm, groups := g.vm, w.groups
	w.mu.Unlock()

	if vm != nil {
		if vm.Ended() {
			w.end(sid, vm)
		}
		return
	}
	if runs, err := w.containerRuns(sid); err == nil && !runs {
		groups.Remove(sid)
		w.end(sid, nil)
	}
}

// Quit pauses a VM and makes QEMU exit. QEMU answers `stop` only when all disk requests are complete and flushed
// (do_vm_stop). It serves one connection at a time, so nobody can resume the VM between the two commands.
func (w *Watcher) Quit(sid ha.SID) error {
	_, err := w.agent.cfg.Paths.monitor(sid).execute("stop", "quit")
	return err
}

// HeldLocks returns the files that workers, actions and tasks have locked while they work on a guest.
func (w *Watcher) HeldLocks(sid ha.SID) (held []string, err error) {
	a := w.agent
	if !a.Handles(sid.Type()) {
		return nil, nil
	}
	worker := filepath.Join(a.cfg.LockDir, sid.Type()+"-"+sid.Name()+".lock")
	for _, file := range []string{worker, a.actionLock(sid), a.cfg.Paths.configLock(sid), a.cfg.Paths.migrationLock(sid)} {
		if is, err := locked(file); err != nil {
			return nil, err
		} else if is {
			held = append(held, file)
		}
	}
	return held, nil
}

// PreventReboot keeps the unit of a container from rebooting it, and reports whether that unit is still busy.
func (w *Watcher) PreventReboot(ctx context.Context, sid ha.SID) (busy bool, err error) {
	cfg := w.agent.cfg
	if err := os.Remove(filepath.Join(cfg.Paths.Containers, sid.Name(), "reboot")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if cfg.Units == nil {
		return false, nil
	}
	return cfg.Units(ctx, containerUnits(sid)...)
}
