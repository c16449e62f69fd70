package agent

import (
	"os"
	"path/filepath"
	"sync"

	"pveha/internal/ha"
	"pveha/internal/process"
)

var systemCgroupRoot = sync.OnceValue(func() string {
	mounts, _ := process.Table{}.Mounts(os.Getpid()) // without them, the usual place is assumed
	return cgroupRoot(mounts)
})

// cgroupRoot returns the mount point of cgroup v2. In the hybrid layout, which Proxmox VE 8 supports for old
// containers, it is a subdirectory of the usual place (pve-common, CGroup.pm, cgroupv2_base_path).
func cgroupRoot(mounts process.Mounts) string {
	const usual, hybrid = "/sys/fs/cgroup", "/sys/fs/cgroup/unified"
	if mount := mounts.Containing(hybrid); mount.Point == hybrid && mount.Type == "cgroup2" {
		return hybrid
	}
	return usual
}

// controlGroup returns the directory of the control group in which Proxmox VE runs a guest.
func (p Paths) controlGroup(sid ha.SID) string {
	if sid.Type() == "ct" {
		return filepath.Join(p.Cgroup, "lxc", sid.Name())
	}
	return filepath.Join(p.Cgroup, "qemu.slice", sid.Name()+".scope")
}
