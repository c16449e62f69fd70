package storage

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"pveha/internal/guestconf"
	"pveha/internal/ha"
	"pveha/lrm/internal/storagecfg"
	"pveha/node/storageprobe"
)

// suspicionTime is how long a probe may take before the disks of the guests on its storage are tested.
const suspicionTime = 2 * time.Second

// prober is implemented by the probes of package storageprobe, and by [portalProbe].
type prober interface {
	Poll() storageprobe.Result
	Latest() storageprobe.Result
	Waited() time.Duration
	Close()
}

// probed is a storage for which pvestatd has no fresh figures.
type probed struct {
	prober
	definition storagecfg.Definition
	// givesUpEarly means that the probe also fails on a storage that is only slow.
	givesUpEarly bool

	polledAt     time.Time
	result       storageprobe.Result
	failingSince time.Time // zero while it has no fault
}

func (m *Monitor) newProbe(id string, d storagecfg.Definition) *probed {
	p := &probed{definition: d}
	dir := cmp.Or(d.Directory(id), "/mnt/pve/"+id)
	switch mountPoint := d.Get("is_mountpoint"); {
	case d.IsMounted(), guestconf.IsTrue(mountPoint):
		p.prober = storageprobe.MountPoint(m.cfg.Probe, id, dir)
	case path.IsAbs(mountPoint):
		p.prober = storageprobe.MountPoint(m.cfg.Probe, id, mountPoint)
	case d.Kind == "dir", d.Kind == "btrfs":
		p.prober = storageprobe.Directory(m.cfg.Probe, id, dir)
	case d.Kind == "iscsidirect", d.Kind == "zfs":
		p.givesUpEarly = true
		p.prober = newPortalProbe(d.Get("portal"))
	default:
		p.givesUpEarly = true
		p.prober = storageprobe.Command(m.cfg.Probe, id, slices.Concat(m.cfg.Action, []string{"storage-status", id}), judgeStatus)
	}
	return p
}

// judgeStatus interprets the output of "guest-action storage-status".
func judgeStatus(output string, _ bool) storageprobe.Result {
	switch lines := strings.Split(output, "\n"); {
	case slices.Contains(lines, "done active"):
		return storageprobe.Result{Known: true}
	case slices.Contains(lines, "done inactive"):
		return storageprobe.Result{Known: true, Fault: "it is not active", Cause: storageprobe.Absent}
	case slices.Contains(lines, "done failed"):
		return storageprobe.Result{Known: true, Fault: "its status query fails"}
	}
	return storageprobe.Result{}
}

// poll updates the result, and begins another check if one is due. While the disk of a guest confirms a fault, a check
// without a result does not end it.
func (p *probed) poll(now time.Time, guests guestEvidence) {
	latest := p.Latest()
	interval := checkInterval
	if latest.Fault != "" {
		interval = faultInterval
	}
	if now.Sub(p.polledAt) >= interval {
		p.polledAt = now
		latest = p.Poll()
	}
	confirmed := p.result.Fault != "" && guests == someDiskFails
	if latest.Known || !confirmed {
		p.result = latest
	}
	if p.result.Fault == "" {
		p.failingSince = time.Time{}
	} else if p.failingSince.IsZero() {
		p.failingSince = now
	}
}

// isSuspect reports whether the storage fails or is slow to answer.
func (p *probed) isSuspect() bool { return p.result.Fault != "" || p.Waited() >= suspicionTime }

// condition returns the condition of the storage, if it is known. activated means that the storage has been in use on
// this node. Otherwise it may be absent only because pvestatd has not run, and the start of a guest would activate it.
func (p *probed) condition(now time.Time, activated bool, guests guestEvidence) (condition ha.Condition, known bool) {
	fault := p.result.Fault
	absent := p.result.Cause == storageprobe.Absent
	switch {
	case fault == "":
		return ha.Condition{}, p.result.Known
	case guests == someDiskFails:
	case guests == disksWork: // the probe has taken another path than their data
		return ha.Condition{}, false
	case absent && !activated:
		return ha.Condition{}, false
	case p.givesUpEarly && now.Sub(p.failingSince) < storageprobe.DefaultTimeout:
		return ha.Condition{}, false
	}
	return ha.Condition{Fault: fault, Since: ha.Epoch(p.failingSince.Unix())}, true
}
