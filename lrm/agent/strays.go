package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
)

// What is done here needs no configuration of a guest, and so no API of Proxmox VE.

// Processes returns the guests that may have a process on this node, sorted: the VMs that have a pid file,
// and the containers that have a monitor. It reads no file that can hang.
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
	slices.Sort(sids)
	return sids, nil
}

// runStateAge is for how long an answer of QEMU counts. A migration needs its monitor too.
const runStateAge = 2 * time.Second

// runState is what QEMU has said of a VM.
type runState struct {
	state  string
	at     time.Time
	asking bool
}

// RunState returns the run state of a guest that has a process, or "" if QEMU has not said it just now. It
// is then asked in the background, and Changed becomes readable.
func (w *Watcher) RunState(sid ha.SID) string {
	if sid.Type() != "vm" {
		return ha.RunStateRunning
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.want(sid)
	if g == nil {
		return ""
	}
	if time.Since(g.run.at) >= runStateAge && !g.run.asking {
		g.run.asking = true
		w.loops.Go(func() { w.askRunState(sid, g) })
	}
	return g.run.state
}

func (w *Watcher) askRunState(sid ha.SID, g *watched) {
	state, err := qmp{vmid: sid.Name(), socket: w.agent.cfg.Paths.vmFile(sid, "qmp"), wait: qmpWait}.status()
	if err != nil {
		state = ha.RunStateUnknown
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if state != g.run.state {
		notify(w.changed)
	}
	g.run = runState{state: state, at: time.Now()}
}

// Kill ends a guest at once, so that it writes nothing more. It does not wait.
func (w *Watcher) Kill(sid ha.SID) error {
	paths := w.agent.cfg.Paths
	if sid.Type() == "ct" {
		// Its monitor is outside of this group, and cleans up. See cgroup-v2.rst of Linux.
		return os.WriteFile(filepath.Join(paths.Cgroup, "lxc", sid.Name(), "cgroup.kill"), []byte("1"), 0)
	}
	pid, err := paths.vmProcess(sid)
	if err != nil || pid == 0 {
		return err
	}
	if err := unix.Kill(pid, unix.SIGKILL); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("kill %d: %w", pid, err)
	}
	return nil
}
