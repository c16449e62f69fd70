package remains

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// Containers that mount the same block device share one file system. When one of them has ended, the device stays busy,
// but its pending writes end with a flush of that file system. That is enough to start it again on this node. It is not
// enough to move it, because a second node must not mount the device.

// foreignMount is the mount of a device in another container.
type foreignMount struct {
	pid   int
	point string
}

// containerGroup matches the control group of a container or its monitor in /proc/PID/cgroup, and captures the ID.
var containerGroup = regexp.MustCompile(`(?m)^0::.*?/lxc(?:\.monitor)?/(\d+)(?:/|$)`)

// containerOf returns the ID of the container to which a process belongs, or "".
func containerOf(pid int) string {
	text, _ := proc.Read(pid, "cgroup") // after an error it belongs to none
	if match := containerGroup.FindSubmatch(text); match != nil {
		return string(match[1])
	}
	return ""
}

// foreignMounts returns the mounts of a device in containers other than the given one. onlyThese is false if the device
// is or may be mounted anywhere else.
func foreignMounts(number, container string) (mounts []foreignMount, onlyThese bool) {
	pids, err := proc.List()
	onlyThese = err == nil
	seen := map[string]bool{}
	for _, pid := range pids {
		owner, namespace := containerOf(pid), proc.Link(pid, "ns/mnt")
		if namespace == "" || seen[owner+namespace] { // a process that has exited has no namespace
			continue
		}
		seen[owner+namespace] = true
		table, err := proc.Mounts(pid)
		if unlessGone(err) != nil {
			onlyThese = false
		}
		for _, m := range table {
			switch {
			case m.Device != number:
			case owner == "" || owner == container:
				onlyThese = false
			default:
				mounts = append(mounts, foreignMount{pid, m.Point})
			}
		}
	}
	return mounts, onlyThese
}

// flushShared reports whether only other containers have the volume of a container mounted, and its file system is flushed.
func (v Volume) flushShared() bool {
	if v.Container == "" {
		return false
	}
	mounts, onlyThese := foreignMounts(v.Number, v.Container)
	if !onlyThese {
		return false
	}
	for _, m := range mounts {
		if m.flush(v.Number) == nil {
			return true
		}
	}
	return false
}

// flush flushes the file system of a device through this mount. The container controls the path, so no symbolic link is
// followed, and the device is compared.
func (m foreignMount) flush(number string) error {
	root, err := openCloseOnExec("/proc/"+strconv.Itoa(m.pid)+"/root", unix.O_PATH, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(root) }() // nothing was written to it
	how := unix.OpenHow{Flags: unix.O_RDONLY | unix.O_DIRECTORY | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_SYMLINKS}
	fd, err := unix.Openat2(root, m.point, &how)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written to it
	var stat unix.Stat_t
	if err := unix.Fstat(fd, &stat); err != nil {
		return err
	}
	if fmt.Sprintf("%d:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev)) != number {
		return errors.New("another mount hides it")
	}
	return unix.Syncfs(fd)
}

// SharedDevice returns the path of a block device of a container that another container has mounted, or "".
func (in *Instance) SharedDevice() string {
	for _, v := range in.ownedVolumes() {
		if v.Container == "" {
			continue
		}
		if mounts, _ := foreignMounts(v.Number, v.Container); len(mounts) > 0 {
			return v.Path
		}
	}
	return ""
}

// ownedVolumes returns the volumes, with [Volume.Container] set where it applies.
func (in *Instance) ownedVolumes() []Volume {
	volumes := slices.Clone(in.Volumes)
	for i, v := range volumes {
		if v.Kind == MountedDevice && in.Group != "" {
			volumes[i].Container = filepath.Base(in.Group)
		}
	}
	return volumes
}
