package agent

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/supervise"
)

// The operations in this file must work for a guest whose configuration is on another node, so they cannot use the
// Proxmox VE API.

// Processes returns the guests that may have a process on this node, sorted: the VMs that have a pid file,
// the containers that have a monitor, and the guests whose stop is unverified. It reads no file that can hang.
func (w *Watcher) Processes() ([]ha.SID, error) {
	paths := w.agent.cfg.Paths
	files, err := os.ReadDir(filepath.Join(paths.Run, "qemu-server"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	containers, err := paths.containers()
	if err != nil {
		return nil, err
	}
	var sids []ha.SID
	for _, f := range files {
		if id, isPid := strings.CutSuffix(f.Name(), ".pid"); isPid {
			sids = append(sids, ha.SID("vm:"+id))
		}
	}
	for id := range containers {
		sids = append(sids, ha.SID("ct:"+id))
	}
	if tracker := w.agent.cfg.Remains; tracker != nil {
		sids = append(sids, tracker.AllUnverified()...)
	}
	slices.Sort(sids)
	return slices.Compact(sids), nil
}

const (
	// runStateAge is the minimum time between two queries to QEMU, which leaves the monitor free for a migration.
	runStateAge = 2 * time.Second
	// runStateLife is how long an answer stays valid. It is longer than a round of the LRM.
	runStateLife = 30 * time.Second
)

// runState is the cached run state of a VM.
type runState struct {
	state  string
	at     time.Time
	asking bool
}

// RunState returns the cached run state of a guest that has a process, or "" if there is no recent one. It
// refreshes the cache in the background, and a new state makes Changed readable.
func (w *Watcher) RunState(sid ha.SID) string {
	if w.unverified(sid) {
		return ha.RunStateUnknown
	}
	if sid.Type() != "vm" {
		return ha.RunStateRunning
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.want(sid)
	if g == nil {
		return ""
	}
	return w.lastRunState(sid, g)
}

// lastRunState is RunState for a VM that is watched. The caller holds w.mu.
func (w *Watcher) lastRunState(sid ha.SID, g *watched) string {
	if time.Since(g.run.at) >= runStateLife {
		g.run.state = ""
	}
	if time.Since(g.run.at) >= runStateAge && !g.run.asking {
		g.run.asking = true
		w.loops.Go(supervise.Guests, func() { w.askRunState(sid, g) })
	}
	return g.run.state
}

func (w *Watcher) askRunState(sid ha.SID, g *watched) {
	state := w.agent.cfg.Paths.runState(sid)
	w.mu.Lock()
	defer w.mu.Unlock()
	if state != g.run.state {
		notify(w.changed)
	}
	g.run = runState{state: state, at: time.Now()}
}

// runState asks the QEMU of a VM. It returns "" if there is none, so that the pid file of a killed VM is not mistaken for a
// QEMU that hangs while [Watcher.Alive] has no result.
func (p Paths) runState(sid ha.SID) string {
	state, err := p.monitor(sid).status()
	if err == nil {
		return state
	}
	if pid, err := p.vmProcess(sid); err == nil && pid == 0 {
		return ""
	}
	return ha.RunStateUnknown
}

// Kill kills a guest whose configuration is on another node. It does not wait.
func (w *Watcher) Kill(sid ha.SID) error {
	paths := w.agent.cfg.Paths
	if err := paths.kill(sid); err != nil || sid.Type() != "vm" {
		return err
	}
	w.Recheck(sid) // it may be gone already
	// Without the configuration `qm cleanup` does nothing, and the next start would wait for it.
	if err := os.Remove(paths.vmFile(sid, "cleanup")); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
