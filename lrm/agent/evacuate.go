package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/remains"
)

// The API is of little use for a guest whose storage is lost. A shutdown waits a minute for a guest that cannot
// write. The stop then deactivates the volumes while it holds the lock that a migration needs (QemuServer.pm,
// vm_stop_cleanup), and the migration of a container fails if it cannot deactivate them (LXC/Migrate.pm, phase1).

var _ action.Evacuator = (*Agent)(nil)

// hookWait is how long an evacuation waits for the clean-up by Proxmox VE, which runs the hook script.
const hookWait = 10 * time.Second

// StopToMove implements [action.Evacuator].
func (a *Agent) StopToMove(sid ha.SID) error {
	// If the storage is behind the lost link too, the API kills the VM. After a clean shutdown there is no such data.
	if err := a.discardUnsentData(sid); err != nil {
		return err
	}
	if err := a.stopToLeave(sid, a.shutDownToMove); err != nil {
		return err
	}
	return a.completeStop(sid)
}

// KillToMove implements [action.Evacuator].
func (a *Agent) KillToMove(sid ha.SID) error {
	if _, err := a.recordInstance(sid); err != nil {
		return err
	}
	kill := a.killVM
	if sid.Type() == "ct" {
		kill = a.killContainer
	}
	if err := a.stopToLeave(sid, kill); err != nil {
		return err
	}
	return a.completeStop(sid)
}

// completeStop verifies the stop of an evacuated guest. It then gives the clean-up time to run, which it does only while
// the configuration is on this node.
func (a *Agent) completeStop(sid ha.SID) error {
	if err := a.cfg.Remains.DiscardOrphans(sid); err != nil {
		a.log(ha.LevelWarning, sid, "service %s: waiting for its closed connections to time out - %v", sid, err)
	}
	if err := a.requireStopped(sid); err != nil {
		return err
	}
	awaitHook(func() bool {
		cleanup, _ := a.findCleanup(sid) // after an error there is nothing to wait for
		return cleanup.what == ""
	})
	return nil
}

func awaitHook(done func() bool) bool {
	for began := time.Now(); time.Since(began) < hookWait; time.Sleep(pollInterval) {
		if done() {
			return true
		}
	}
	return false
}

// killVM does not ask QEMU to exit, because that would wait for the requests that hang.
func (a *Agent) killVM(sid ha.SID) error {
	if err := a.discardUnsentData(sid); err != nil {
		return err
	}
	if err := a.cfg.Paths.kill(sid); err != nil {
		return err
	}
	return a.cfg.Remains.MarkKilled(sid)
}

// discardUnsentData keeps the connections of a VM from outliving it.
func (a *Agent) discardUnsentData(sid ha.SID) error {
	if sid.Type() != "vm" {
		return nil
	}
	pid, err := a.cfg.Paths.vmProcess(sid)
	if pid != 0 {
		remains.DiscardUnsentData(pid)
	}
	return err
}

// killContainer also kills the monitor if its post-stop hook hangs.
func (a *Agent) killContainer(sid ha.SID) error {
	paths := a.cfg.Paths
	if err := paths.kill(sid); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := a.cfg.Remains.MarkKilled(sid); err != nil {
		return err
	}
	if awaitHook(func() bool { return paths.life(sid) == "" }) {
		return nil
	}
	if members, err := remains.GroupMembers(paths.controlGroup(sid)); err != nil || len(members) > 0 {
		return err // the monitor cleans up when they have exited
	}
	return os.WriteFile(filepath.Join(paths.Cgroup, "lxc.monitor", sid.Name(), "cgroup.kill"), []byte("1"), 0)
}

// HandOver implements [action.Evacuator]. It only moves the configuration. An offline migration would also deactivate
// the volumes, which is left to the [Deactivator] because it needs the storage.
func (a *Agent) HandOver(sid ha.SID, target string) error {
	if _, err := a.runsOn(sid); err != nil { // waits for a container that was just rebooting
		return err
	}
	if err := a.requireStopped(sid); err != nil {
		return err
	}
	// The flock keeps tasks from starting the guest. If the clean-up hangs with it, that has the same effect.
	name := a.cfg.Paths.configLock(sid)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	flock, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	defer flock.Close()
	if syscall.Flock(int(flock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil && a.checkIdle(sid) != nil {
		return fmt.Errorf("service %s is not moved: a task works on it", sid)
	}
	lock, err1 := a.Lock(sid)
	life, err2 := NewSnapshot(a.cfg.Paths).Life(sid)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if lock != "" || life != "" {
		return fmt.Errorf("service %s is not moved: it was locked or started again", sid)
	}
	a.requestDeactivation(sid)
	return guest.Steal(context.Background(), a.cfg.Files, sid, a.cfg.Node, target)
}
