package storage

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/node/storageprobe"
	"pveha/lrm/internal/storagecfg"
)

// inactive ends the fault of a storage that Proxmox VE has not activated, or cannot find any more.
const inactive = " is not active"

// conclusiveTypes are the unmounted types whose status query takes the same path as the guests' data. Others ask a
// management interface, which can fail while the disks work.
var conclusiveTypes = []string{"iscsi", "iscsidirect", "lvm", "lvmthin", "rbd", "zfspool"}

// probed is a storage for which pvestatd has no fresh figures.
type probed struct {
	*storageprobe.Probe
	definition storagecfg.Definition
	viaAPI     bool

	polledAt     time.Time
	failingSince time.Time // zero while it has no fault
}

func (m *Monitor) newProbe(id string, d storagecfg.Definition) *probed {
	p := &probed{definition: d}
	dir := cmp.Or(d.Settings["path"], "/mnt/pve/"+id)
	switch mountPoint := d.Settings["is_mountpoint"]; {
	case slices.Contains([]string{"cephfs", "cifs", "glusterfs", "nfs"}, d.Kind),
		slices.Contains([]string{"1", "on", "yes", "true"}, strings.ToLower(mountPoint)):
		p.Probe = storageprobe.MountPoint(m.cfg.Probe, id, dir)
	case path.IsAbs(mountPoint):
		p.Probe = storageprobe.MountPoint(m.cfg.Probe, id, mountPoint)
	case d.Kind == "dir", d.Kind == "btrfs":
		p.Probe = storageprobe.Directory(m.cfg.Probe, id, dir)
	default:
		p.viaAPI = true
		p.Probe = storageprobe.Command(m.cfg.Probe, id, slices.Concat(m.cfg.Action, []string{"storage-status", id}), judgeStatus)
	}
	return p
}

// judgeStatus interprets the output of "guest-action storage-status".
func judgeStatus(output string, _ bool) storageprobe.Result {
	switch lines := strings.Split(output, "\n"); {
	case slices.Contains(lines, "done active"):
		return storageprobe.Result{Known: true}
	case slices.Contains(lines, "done inactive"):
		return storageprobe.Result{Known: true, Fault: "it" + inactive}
	case slices.Contains(lines, "done failed"):
		return storageprobe.Result{Known: true, Fault: "its status query fails"}
	}
	return storageprobe.Result{}
}

// poll returns the condition of the storage, if it is known. activated means that the storage has been in use on
// this node. Otherwise it may be absent only because pvestatd has not run, and the start of a guest would activate it.
func (p *probed) poll(now time.Time, activated bool) (condition ha.Condition, known bool) {
	result := p.Latest()
	interval := checkInterval
	if result.Fault != "" {
		interval = faultInterval
	}
	if now.Sub(p.polledAt) >= interval {
		p.polledAt = now
		result = p.Poll()
	}
	if result.Fault == "" {
		p.failingSince = time.Time{}
		return ha.Condition{}, result.Known
	}
	if p.failingSince.IsZero() {
		p.failingSince = now
	}
	absent := strings.HasSuffix(result.Fault, inactive) || strings.HasSuffix(result.Fault, storageprobe.NotMounted)
	switch {
	case absent && !activated:
		return ha.Condition{}, false
	case p.viaAPI && !slices.Contains(conclusiveTypes, p.definition.Kind):
		return ha.Condition{}, false
	case p.viaAPI && now.Sub(p.failingSince) < storageprobe.DefaultTimeout: // the plugins give up on a slow storage early
		return ha.Condition{}, false
	}
	return ha.Condition{Fault: result.Fault, Since: ha.Epoch(p.failingSince.Unix())}, true
}
