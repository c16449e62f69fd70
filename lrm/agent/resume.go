package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"pveha/internal/guest"
	"pveha/internal/guestconf"
	"pveha/internal/ha"
)

const (
	// resumeLimit is for how long a failed resume is repeated. qemu-server allows as much, because a VM may be slow to
	// answer after a migration (RunState.pm, vm_resume).
	resumeLimit = time.Minute
	resumePause = 2 * time.Second
)

// UnsafeResumeError means that the source of a migration must not be resumed. Its QEMU is unchanged, and another try
// will not help. The guest has to be started anew.
type UnsafeResumeError struct{ Reason string }

func (e UnsafeResumeError) Error() string {
	return "it is not safe to resume the source of the migration: " + e.Reason
}

// Resume lets a VM go on that an interrupted migration has left stopped: on the target ("paused") or on the source
// ("postmigrate"). It leaves the lock in the configuration.
//
// The memory of a source matches the disks only as long as no other copy of the guest has run. QEMU does not check
// that, and Proxmox VE builds it without image locks. So for a source the caller must know that
//
//   - the task of the migration has ended,
//   - the QEMU on the target has never run, and will not be resumed, and
//   - the VM was not paused before the migration.
//
// Resume checks what can be seen on this node, and returns an [UnsafeResumeError] if that speaks against it.
// It tries again after other errors, because the caller kills a VM that cannot be resumed.
func (a *Agent) Resume(sid ha.SID) error {
	for began := time.Now(); ; time.Sleep(resumePause) {
		err := a.resumeOnce(sid)
		final := err == nil || errors.As(err, &UnsafeResumeError{})
		callerRepeats := errors.Is(err, ha.ErrNoResult)
		if final || callerRepeats || time.Since(began) >= a.resumeLimit {
			return err
		}
		a.log(ha.LevelWarning, sid, "unable to resume service %s, trying again - %v", sid, err)
	}
}

func (a *Agent) resumeOnce(sid ha.SID) error {
	state, err := a.RunState(sid)
	if err != nil {
		return err
	}
	switch state {
	case ha.RunStateRunning:
		return nil
	case ha.RunStatePaused:
		// As qemu-server does in QemuMigrate.pm, phase3_cleanup. There is a server only if local disks were copied.
		_, _ = a.cfg.Paths.monitor(sid).execute("nbd-server-stop")
		return a.resumeFrom(sid, state)
	case ha.RunStateHanded:
		return a.resumeSource(sid)
	default:
		// QEMU refuses in "finish-migrate". In "inmigrate" it would agree, and run the guest as soon as it arrives.
		return fmt.Errorf("a VM in the state '%s' cannot be resumed", state)
	}
}

// resumeFrom resumes through the API, which also registers the VM's addresses with the bridges. The API does not
// report a failure of its task, so the run state afterwards determines the result.
func (a *Agent) resumeFrom(sid ha.SID, before string) error {
	refused := a.act(sid, "resume", "skiplock=1")
	state, err := a.RunState(sid)
	if err != nil || state != before {
		return err
	}
	return errors.Join(refused, fmt.Errorf("it is still %s", state))
}

// resumeSource takes the steps of qemu-server after a failed migration (QemuMigrate.pm, phase2_cleanup).
func (a *Agent) resumeSource(sid ha.SID) error {
	monitor := a.cfg.Paths.monitor(sid)
	config, err := a.localConfig(sid)
	if err != nil {
		return err
	}
	if err := checkNoBlockJob(monitor); err != nil {
		return err
	}
	images, err := openImages(monitor)
	if err != nil {
		return err
	}
	if err := checkVolumes(config, images); err != nil {
		return err
	}
	if err := a.resumeFrom(sid, ha.RunStateHanded); err != nil {
		return err
	}
	// The next migration would fail to add the bitmap of a replicated disk. Other disks have none.
	for drive := range images {
		_, _ = monitor.executeWith("block-dirty-bitmap-remove", map[string]string{"node": "drive-" + drive, "name": "repl_" + drive})
	}
	return nil
}

// localConfig returns the configuration, which must be on this node. The task resumes the target
// only after it has moved the configuration.
func (a *Agent) localConfig(sid ha.SID) (string, error) {
	here, err := a.Here(sid)
	if err != nil {
		return "", err
	}
	if !here {
		return "", UnsafeResumeError{"its configuration has left this node, so the guest may have run elsewhere"}
	}
	name, err := guest.ConfigName(sid, a.cfg.Node)
	if err != nil {
		return "", err
	}
	text, err := a.cfg.Files.Read(context.Background(), name)
	return string(text), err
}

// checkNoBlockJob refuses a VM whose local disks are still mirrored to the target. Such a mirror makes each write of
// the guest wait for the target (BlockJob.pm, qemu_drive_mirror_switch_to_active_mode). The task cancels it after the
// transfer, which leaves the source on its own, complete disks.
func checkNoBlockJob(monitor vmMonitor) error {
	answer, err := monitor.execute("query-block-jobs")
	if err != nil {
		return err
	}
	var jobs []struct {
		Device string `json:"device"`
	}
	if err := json.Unmarshal(answer, &jobs); err != nil {
		return err
	}
	if len(jobs) > 0 {
		return UnsafeResumeError{fmt.Sprintf("the block job '%s' was not finished", jobs[0].Device)}
	}
	return nil
}

// openImages returns the image that QEMU has open for each drive, such as "scsi0". qemu-server gives the name of the
// drive to the device with -drive, and to the top block node with -blockdev.
func openImages(monitor vmMonitor) (map[string]string, error) {
	answer, err := monitor.execute("query-block")
	if err != nil {
		return nil, err
	}
	var devices []struct {
		Device   string `json:"device"`
		Inserted struct {
			Node string `json:"node-name"`
			File string `json:"file"`
		} `json:"inserted"`
	}
	if err := json.Unmarshal(answer, &devices); err != nil {
		return nil, err
	}
	images := map[string]string{}
	for _, d := range devices {
		for _, name := range []string{d.Device, d.Inserted.Node} {
			if drive, found := strings.CutPrefix(name, "drive-"); found {
				images[drive] = d.Inserted.File
			}
		}
	}
	return images, nil
}

// allocatedName matches the name that a storage gives to a new volume.
var allocatedName = regexp.MustCompile(`vm-\d+-disk-\d+`)

// checkVolumes refuses a VM whose configuration names other volumes than QEMU has open. Just before the migration
// task moves the configuration, it writes the names of the disk copies on the target into it, which may differ
// (phase3_cleanup). A resumed guest would then write to volumes that its next start does not use.
func checkVolumes(config string, images map[string]string) error {
	for drive, value := range guestconf.Current(config) {
		image, open := images[drive]
		volume := allocatedName.FindString(value)
		if open && volume != "" && !slices.Contains(allocatedName.FindAllString(image, -1), volume) {
			return UnsafeResumeError{fmt.Sprintf("its configuration has the volume '%s' as %s, which QEMU is not known to use", volume, drive)}
		}
	}
	return nil
}
