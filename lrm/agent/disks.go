package agent

import (
	"context"
	"errors"
	"time"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/diskstate"
	"pveha/lrm/internal/storagecfg"
)

const (
	// diskInterval is the time between two observations of the disks of a guest.
	diskInterval = 2 * time.Second
	// progressWait is how long TestDisks gives a pending request to complete.
	progressWait = 2 * time.Second
)

// diskProbe watches the disks of one run of a guest on one storage, on the path that the guest's own requests take.
type diskProbe interface {
	// observe updates the state, and begins the tests that are due. It does not wait for a storage.
	observe()
	finding() diskstate.Finding
	// progressed reports whether requests were seen to complete.
	progressed() bool
	// suspect reports whether a request is pending or has just failed.
	suspect() bool
	close()
}

func (a *Agent) newDiskProbe(sid ha.SID, disks []storagecfg.Volume, access diskstate.Access) diskProbe {
	if sid.Type() == "ct" {
		return a.newContainerProbe(sid, disks, access)
	}
	return a.newVMProbe(sid, disks, access)
}

// WatchDisks watches the disks of a local guest on a storage until the context is done. After each observation it calls
// report, with known set to false if there is no evidence either way.
func (a *Agent) WatchDisks(ctx context.Context, sid ha.SID, storage string, access diskstate.Access, report func(disk ha.Disk, known bool)) {
	for ctx.Err() == nil {
		disks, err := a.disksOn(sid, []string{storage})
		if life := a.cfg.Paths.life(sid); err == nil && life != "" {
			a.watchRun(ctx, sid, life, disks, access, report)
		}
		report(ha.Disk{}, false)
		pause(ctx, diskInterval)
	}
}

// watchRun is WatchDisks for one run of a guest. All disks are on the same storage.
func (a *Agent) watchRun(ctx context.Context, sid ha.SID, life string, disks []storagecfg.Volume, access diskstate.Access, report func(ha.Disk, bool)) {
	if len(disks) == 0 {
		return
	}
	probe := a.newDiskProbe(sid, disks, access)
	defer probe.close()
	for ; ctx.Err() == nil && a.cfg.Paths.life(sid) == life; pause(ctx, diskInterval) {
		probe.observe()
		found := probe.finding()
		disk := ha.Disk{Storage: disks[0].Storage, Fault: found.Fault}
		if found.Fault != "" {
			disk.Since = ha.Epoch(found.Since.Unix())
			if err := a.obstacle(sid, disk.Storage, access); err != nil {
				disk.Obstacle = err.Error()
			}
		}
		report(disk, found.Works || found.Fault != "")
	}
}

// obstacle returns why a guest could not leave the node while a storage is lost. That also matters for a guest without
// move-after, which may have to follow its group.
func (a *Agent) obstacle(sid ha.SID, storage string, access diskstate.Access) error {
	if err := a.CheckHandOver(sid, "", []string{storage}); err != nil {
		return err
	}
	if access == diskstate.MayTest {
		return a.CheckStop(sid)
	}
	instance, err := a.inspect(sid)
	if len(instance.Volumes) > 0 {
		return errors.New("it has no 'move-after', so it is not checked whether its stop could be verified")
	}
	return err
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// TestDisks implements [action.Evacuator].
func (a *Agent) TestDisks(sid ha.SID, storages []string) action.DiskResult {
	disks, err := a.disksOn(sid, storages)
	if err != nil {
		return action.DisksUnknown
	}
	probe := a.newDiskProbe(sid, disks, diskstate.MayTest)
	defer probe.close()
	probe.observe()
	began := time.Now()
	lastUnsuspected := began
	for {
		time.Sleep(progressWait / 10)
		probe.observe()
		switch {
		case probe.progressed():
			return action.DisksWork
		case probe.suspect():
			if time.Since(lastUnsuspected) >= progressWait {
				return action.DisksFail
			}
		case time.Since(began) >= diskstate.FaultTime:
			return action.DisksUnknown
		default:
			lastUnsuspected = time.Now()
		}
	}
}
