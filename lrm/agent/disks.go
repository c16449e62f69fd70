package agent

import (
	"context"
	"time"

	"pveha/internal/ha"
	"pveha/lrm/internal/diskstate"
	"pveha/lrm/internal/storagecfg"
)

const (
	// diskInterval is the time between two observations of the disks of a guest.
	diskInterval = 2 * time.Second
	// progressWait is how long CompletesRequests waits for a request to complete.
	progressWait = 2 * time.Second
)

// diskProbe tests the disks of one run of a guest on one storage, on the path that the guest's own requests take.
type diskProbe interface {
	// observe updates the state, and begins the tests that are due. It does not wait for a storage.
	observe()
	finding() diskstate.Finding
	// progressed reports whether requests were seen to complete.
	progressed() bool
	close()
}

func (a *Agent) newDiskProbe(sid ha.SID, disks []storagecfg.Volume) diskProbe {
	if sid.Type() == "ct" {
		return a.newContainerProbe(sid, disks)
	}
	return a.newVMProbe(sid, disks)
}

// WatchDisks tests the disks of a local guest on a storage until the context is done. After each observation it calls
// report, with known set to false if there is no evidence either way.
func (a *Agent) WatchDisks(ctx context.Context, sid ha.SID, storage string, report func(disk ha.Disk, known bool)) {
	for ctx.Err() == nil {
		disks, err := a.disksOn(sid, []string{storage})
		if life := a.cfg.Paths.life(sid); err == nil && life != "" {
			a.watchRun(ctx, sid, life, disks, report)
		}
		report(ha.Disk{}, false)
		pause(ctx, diskInterval)
	}
}

// watchRun is WatchDisks for one run of a guest. All disks are on the same storage.
func (a *Agent) watchRun(ctx context.Context, sid ha.SID, life string, disks []storagecfg.Volume, report func(ha.Disk, bool)) {
	if len(disks) == 0 {
		return
	}
	probe := a.newDiskProbe(sid, disks)
	defer probe.close()
	for ; ctx.Err() == nil && a.cfg.Paths.life(sid) == life; pause(ctx, diskInterval) {
		probe.observe()
		found := probe.finding()
		disk := ha.Disk{Storage: disks[0].Storage, Fault: found.Fault}
		if found.Fault != "" {
			disk.Since = ha.Epoch(found.Since.Unix())
			disk.Obstacle = a.obstacle(sid, disk.Storage)
		}
		report(disk, found.Works || found.Fault != "")
	}
}

// obstacle returns why a guest could not leave the node while a storage is lost, or "".
func (a *Agent) obstacle(sid ha.SID, storage string) string {
	err := a.CheckHandOver(sid, "", []string{storage})
	if err == nil {
		err = a.CheckStop(sid)
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// CompletesRequests implements [action.Evacuator].
func (a *Agent) CompletesRequests(sid ha.SID, storages []string) bool {
	disks, err := a.disksOn(sid, storages)
	if err != nil {
		return false
	}
	probe := a.newDiskProbe(sid, disks)
	defer probe.close()
	probe.observe()
	for began := time.Now(); time.Since(began) < progressWait; {
		time.Sleep(progressWait / 10)
		probe.observe()
		if probe.progressed() {
			return true
		}
	}
	return false
}
