package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/storagecfg"
	"pveha/lrm/remains"
)

// The API is of little use for a guest whose storage is lost. A shutdown waits a minute for a guest that cannot
// write. The stop then deactivates the volumes while it holds the lock that a migration needs (QemuServer.pm,
// vm_stop_cleanup), and the migration of a container fails if it cannot deactivate them (LXC/Migrate.pm, phase1).

const (
	// progressWait is how long a guest is observed for completed disk requests.
	progressWait = 3 * time.Second
	// hookWait is how long an evacuation waits for the clean-up by Proxmox VE, which runs the hook script.
	hookWait = 10 * time.Second
)

// Evacuate implements [action.Evacuator]. It is an ordinary offline move unless the guest has a disk on a lost
// storage, completes no requests there, and has no lock or task.
func (a *Agent) Evacuate(cmd action.Command) error {
	ctx, sid := context.Background(), cmd.SID
	storages, err1 := storagecfg.Definitions(ctx, a.cfg.Files)
	volumes, err2 := storagecfg.Volumes(ctx, a.cfg.Files, sid, a.cfg.Node)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	var lost []storagecfg.Volume
	allShared := true
	for _, v := range volumes {
		shared := v.SharedPath || storages[v.Storage].Shared() && storages[v.Storage].EnabledOn(cmd.Target)
		allShared = allShared && shared
		if v.Attached && shared && slices.Contains(cmd.LostStorages, v.Storage) {
			lost = append(lost, v)
		}
	}
	if len(lost) > 0 && a.cfg.Remains != nil && !a.makesProgress(sid, lost) && !a.isBusy(sid) {
		if err := a.forceStop(sid, lost[0].Storage); err != nil {
			return err
		}
		if allShared {
			return a.handOver(sid, cmd.Target)
		}
	}
	_, err := a.Migrate(sid, cmd.Target, false, cmd.Options)
	return err
}

// isBusy reports whether a guest may be locked or have a task. The clean-up after its end does not count.
func (a *Agent) isBusy(sid ha.SID) bool {
	lock, err1 := a.Lock(sid)
	life, task, err2 := a.Life(sid)
	if err1 != nil || err2 != nil || lock != "" {
		return true
	}
	cleaning, _ := a.cfg.Paths.cleansUp(sid) // false after an error
	return task != "" && (life != "" || !cleaning)
}

// makesProgress reports whether a guest completes requests on every storage of the volumes.
func (a *Agent) makesProgress(sid ha.SID, volumes []storagecfg.Volume) bool {
	before := a.completedRequests(sid, volumes)
	for began := time.Now(); before != nil && time.Since(began) < progressWait; {
		time.Sleep(progressWait / 10)
		now := a.completedRequests(sid, volumes)
		if !slices.ContainsFunc(volumes, func(v storagecfg.Volume) bool { return now[v.Storage] <= before[v.Storage] }) {
			a.log(ha.LevelInfo, sid, "service %s still reaches its storage, so it is shut down normally", sid)
			return true
		}
	}
	return false
}

// blockStats is an element of the result of query-blockstats. The counters omit failed requests.
type blockStats struct {
	Device string `json:"device"`
	Node   string `json:"node-name"`
	Stats  struct {
		Reads  uint64 `json:"rd_operations"`
		Writes uint64 `json:"wr_operations"`
	} `json:"stats"`
}

// completedRequests returns a counter for each storage of the volumes, or nil if the guest does not answer.
func (a *Agent) completedRequests(sid ha.SID, volumes []storagecfg.Volume) map[string]uint64 {
	counts := map[string]uint64{}
	if sid.Type() == "ct" {
		instance, err := a.inspect(sid)
		if err != nil || instance.Main.PID == 0 {
			return nil
		}
		writes := remains.CompletedWrites(instance.Main)
		for _, v := range volumes {
			counts[v.Storage] += writes[v.MountPoint]
		}
		return counts
	}
	var drives []blockStats
	answer, err := a.cfg.Paths.monitor(sid).execute("query-blockstats")
	if err != nil || json.Unmarshal(answer, &drives) != nil {
		return nil
	}
	for _, v := range volumes {
		for _, drive := range drives {
			if cmp.Or(drive.Device, drive.Node) == "drive-"+v.Key {
				counts[v.Storage] += drive.Stats.Reads + drive.Stats.Writes
			}
		}
	}
	return counts
}

// forceStop ends a guest without the API, and returns nil if nothing remains of it.
func (a *Agent) forceStop(sid ha.SID, storage string) error {
	if a.cfg.Paths.life(sid) == "" {
		return a.requireStopped(sid)
	}
	if _, err := a.recordInstance(sid); err != nil {
		return err
	}
	a.log(ha.LevelWarning, sid, "killing service %s, because storage '%s' has failed", sid, storage)
	kill := a.killVM
	if sid.Type() == "ct" {
		kill = a.killContainer
	}
	if err := kill(sid); err != nil {
		return err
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

// killVM first asks QEMU to drain its disks and exit, see [Watcher.Quit]. That succeeds if no request hangs.
func (a *Agent) killVM(sid ha.SID) error {
	paths := a.cfg.Paths
	pid, err := paths.vmProcess(sid)
	if err != nil {
		return err
	}
	remains.DiscardUnsentData(pid)
	_, err = paths.monitor(sid).execute("stop", "quit")
	// Closing an image may write its metadata, so the disks count as drained only if QEMU exits by itself.
	drained := err == nil && awaitHook(func() bool { return paths.life(sid) == "" })
	if err := paths.kill(sid); err != nil {
		return err
	}
	return a.cfg.Remains.MarkKilled(sid, drained)
}

// killContainer also kills the monitor if its post-stop hook hangs.
func (a *Agent) killContainer(sid ha.SID) error {
	paths := a.cfg.Paths
	if err := paths.kill(sid); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := a.cfg.Remains.MarkKilled(sid, false); err != nil {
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

// handOver moves the configuration of a stopped guest, which is all that an offline migration does on shared storage.
func (a *Agent) handOver(sid ha.SID, target string) error {
	if _, err := a.runsOn(sid); err != nil { // waits for a container that was just rebooting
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
	if syscall.Flock(int(flock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil && a.isBusy(sid) {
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
	return guest.Steal(context.Background(), a.cfg.Files, sid, a.cfg.Node, target)
}
