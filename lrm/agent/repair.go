package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/supervise"
)

// This file and resume.go implement action.Repairer, which cleans up after an interrupted migration.

func (p Paths) monitor(sid ha.SID) vmMonitor {
	return vmMonitor{vmid: sid.Name(), socket: p.vmFile(sid, "qmp"), wait: qmpWait}
}

// RunState returns the run state of a guest that has a process, as QEMU names it.
func (a *Agent) RunState(sid ha.SID) (string, error) {
	if sid.Type() != "vm" {
		return ha.RunStateRunning, nil
	}
	return a.cfg.Paths.monitor(sid).status()
}

// killWait is how long a process may take to end after SIGKILL. It frees its memory, and waits for its disks.
const killWait = time.Minute

// Kill kills a guest and waits for it to exit.
func (a *Agent) Kill(sid ha.SID) error {
	ended := func() bool { return a.cfg.Paths.life(sid) == "" }
	if pid, _ := a.cfg.Paths.vmProcess(sid); pid != 0 && sid.Type() == "vm" {
		// Wait on a process handle, because a dying QEMU loses its command line before it releases its images.
		if vm, err := process.Open(pid); err == nil {
			defer vm.Close()
			var over atomic.Bool
			supervise.Go(supervise.Workers, func() { over.Store(vm.Wait() == nil) })
			ended = over.Load
		}
	}
	if err := a.cfg.Paths.kill(sid); err != nil {
		return err
	}
	for began := time.Now(); !ended(); time.Sleep(pollInterval) {
		if time.Since(began) > killWait {
			return fmt.Errorf("service %s was killed, and has not ended for %v", sid, killWait)
		}
	}
	return nil
}

// kill sends SIGKILL to the processes of a guest. It does not wait.
func (p Paths) kill(sid ha.SID) error {
	if sid.Type() == "ct" {
		// Its monitor is outside of this group, and cleans up. See cgroup-v2.rst of Linux.
		return os.WriteFile(filepath.Join(p.controlGroup(sid), "cgroup.kill"), []byte("1"), 0)
	}
	pid, err := p.vmProcess(sid)
	if err != nil || pid == 0 {
		return err
	}
	if err := unix.Kill(pid, unix.SIGKILL); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("kill %d: %w", pid, err)
	}
	return nil
}

// Unlock removes the lock of a migration from a configuration on this node.
func (a *Agent) Unlock(sid ha.SID) error {
	_, err := guest.RemoveLocks(context.Background(), a.cfg.Files, sid, []string{ha.LockMigrate}, a.cfg.Node)
	return err
}
