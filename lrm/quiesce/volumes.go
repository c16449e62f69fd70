package quiesce

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/lrm/remains"
)

// volumes records the block devices that containers had mounted. A file system can keep writing to its device without
// any process, for as long as it is mounted anywhere.
type volumes struct {
	devices    map[string]device // by MAJOR:MINOR
	namespaces map[string]bool   // whose mounts were read
}

// device is a block device that was mounted.
type device struct {
	number   string
	owner    ha.SID // "" if it is not known whose volume a task had mounted
	instance remains.Instance
}

func (d device) describe(state string) string {
	return fmt.Sprintf("a volume of %s, device %s, %s", cmp.Or(d.owner, "a container"), d.number, state)
}

// mounts returns the mounts of block devices that a process sees.
func mounts(proc process.Table, pid int) (process.Mounts, error) {
	all, err := proc.Mounts(pid)
	if errors.Is(err, unix.EINVAL) { // it is ending, and has left its namespace
		return nil, nil
	}
	return slices.DeleteFunc(all, func(m process.Mount) bool { return strings.HasPrefix(m.Device, "0:") }), err
}

func (v *volumes) init() {
	if v.devices == nil {
		v.devices, v.namespaces = map[string]device{}, map[string]bool{}
	}
}

// add records a device. The first known owner is kept.
func (v *volumes) add(number string, owner ha.SID) error {
	current, err := remains.OfMountedDevice(number)
	d := v.devices[number]
	d.number = number
	d.owner = cmp.Or(d.owner, owner)
	d.instance.Add(current)
	v.devices[number] = d
	return err
}

// note adds the devices that a process of a container sees.
func (v *volumes) note(proc process.Table, pid int, sid ha.SID) error {
	v.init()
	namespace := proc.Link(pid, "ns/mnt")
	if v.namespaces[namespace] {
		return nil
	}
	all, err := mounts(proc, pid)
	for _, m := range all {
		v.namespaces[namespace] = true
		err = errors.Join(err, v.add(m.Device, sid))
	}
	return err
}

// noteTaskMounts adds the devices that were mounted for a backup or a copy. If the container is stopped, none of
// its processes shows them. A task mounts them in its own namespace, which normally disappears with the task. Any
// other process in that namespace keeps it alive, so all namespaces are searched except those of unrelated tasks.
func (v *volumes) noteTaskMounts(proc process.Table, all map[int]*member) error {
	v.init()
	skip := map[string]bool{}
	for pid, m := range all {
		if m.role == roleUnrelated {
			skip[proc.Link(pid, "ns/mnt")] = true
		}
	}
	delete(skip, proc.Link(1, "ns/mnt"))
	for pid, m := range all {
		if m.role == roleUnrelated || m.role == roleContainer {
			continue
		}
		namespace := proc.Link(pid, "ns/mnt")
		if namespace != "" && skip[namespace] {
			continue
		}
		seen, err := mounts(proc, pid)
		if err != nil {
			return err
		}
		skip[namespace] = len(seen) > 0 // a process that is ending shows none
		for _, mount := range seen {
			if !mountedByTask.MatchString(mount.Point) {
				continue
			}
			if err := v.add(mount.Device, m.sid); err != nil {
				return err
			}
		}
	}
	return nil
}

// Where the node mounts the volumes of a container: for `pct mount`, for a backup (VZDump/LXC.pm), and for a clone or
// a move (LXC.pm, copy_volume).
var (
	mountedByHand = regexp.MustCompile(`^/var/lib/lxc/(\d+)/rootfs(?:/|$)`)
	mountedByTask = regexp.MustCompile(`^(?:/mnt/vzsnap0|/var/lib/lxc/\d+/\.copy-volume-\d)(?:/|$)`)
)

// mountedOnHost describes a container that `pct mount` has mounted, or returns "".
func mountedOnHost(host process.Mounts, guests []ha.SID) string {
	for _, m := range host {
		id := mountedByHand.FindStringSubmatch(m.Point)
		isBlockDevice := !strings.HasPrefix(m.Device, "0:")
		if len(id) == 2 && isBlockDevice && slices.Contains(guests, ha.SID("ct:"+id[1])) {
			return fmt.Sprintf("ct:%s is mounted on %s", id[1], m.Point)
		}
	}
	return ""
}

// ofContainers returns the recorded devices in order, except for the node's own file systems.
func (v *volumes) ofContainers(host process.Mounts) []device {
	devices := maps.Clone(v.devices)
	for _, m := range host {
		if !mountedByHand.MatchString(m.Point) && !mountedByTask.MatchString(m.Point) {
			delete(devices, m.Device)
		}
	}
	return slices.SortedFunc(maps.Values(devices), func(a, b device) int { return cmp.Compare(a.number, b.number) })
}
