package quiesce

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/process"
)

// volumes records the block devices that containers had mounted, as MAJOR:MINOR. A file system can keep writing to
// its device without any process, for as long as it is mounted anywhere.
type volumes struct {
	devices    map[string]ha.SID // "" if it is not known whose volume a task had mounted
	namespaces map[string]bool   // whose mounts were read
}

// mount is a line of proc_pid_mountinfo(5).
type mount struct{ device, point string }

// mounts returns the mounts of block devices that a process sees.
func mounts(proc process.Table, pid int) ([]mount, error) {
	text, err := proc.Read(pid, "mountinfo")
	if errors.Is(err, unix.EINVAL) { // it is ending, and has left its namespace
		return nil, nil
	}
	var all []mount
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 4 && !strings.HasPrefix(f[2], "0:") {
			all = append(all, mount{f[2], f[4]})
		}
	}
	return all, err
}

func (v *volumes) init() {
	if v.devices == nil {
		v.devices, v.namespaces = map[string]ha.SID{}, map[string]bool{}
	}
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
		v.devices[m.device], v.namespaces[namespace] = sid, true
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
			if mountedByTask.MatchString(mount.point) {
				v.devices[mount.device] = cmp.Or(v.devices[mount.device], m.sid)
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

// mounted describes a volume that is still mounted, or returns "". The node's own file systems do not count.
func (v *volumes) mounted(proc process.Table, dev string, guests []ha.SID) (string, error) {
	own, err := mounts(proc, 1)
	if err != nil {
		return "", err
	}
	devices := maps.Clone(v.devices)
	for _, m := range own {
		if id := mountedByHand.FindStringSubmatch(m.point); len(id) == 2 && slices.Contains(guests, ha.SID("ct:"+id[1])) {
			return fmt.Sprintf("ct:%s is mounted on %s", id[1], m.point), nil
		} else if id == nil && !mountedByTask.MatchString(m.point) {
			delete(devices, m.device)
		}
	}
	for _, device := range slices.Sorted(maps.Keys(devices)) {
		if claimed, err := claimed(cmp.Or(dev, "/dev"), device); claimed || err != nil {
			return fmt.Sprintf("a volume of %s, device %s, is still mounted", cmp.Or(devices[device], "a container"), device), err
		}
	}
	return "", nil
}

// claimed reports whether a block device is in use by a file system. The kernel then refuses O_EXCL, see open(2).
func claimed(dev, device string) (bool, error) {
	f, err := os.OpenFile(filepath.Join(dev, "block", device), os.O_RDONLY|os.O_EXCL, 0)
	switch {
	case err == nil:
		return false, f.Close()
	case errors.Is(err, unix.EBUSY):
		return true, nil
	case errors.Is(err, unix.ENXIO), errors.Is(err, fs.ErrNotExist):
		_, err := os.Stat("/sys/dev/block/" + device) // a device that cannot be opened counts as free only if it is gone
		return err == nil, nil
	}
	return false, err
}
