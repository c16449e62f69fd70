package remains

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"pveha/internal/process"
)

// The functions in this file read only /proc and /sys, so a hung storage does not block them.

// Kind determines how a volume is flushed.
type Kind string

// The kinds of volumes.
const (
	File          Kind = "file"
	FileSystem    Kind = "file-system"
	Device        Kind = "device"
	MountedDevice Kind = "mounted-device" // it must also be unmounted
)

// Volume is something that a service writes to through the kernel.
type Volume struct {
	Kind     Kind
	Path     string
	Number   string // MAJOR:MINOR of the device, or of the file system
	Sequence string // the diskseq of a device, which changes when its number is reused
	Direct   bool   // it was opened with O_DIRECT
	OfHelper bool   `json:",omitempty"` // a helper process had it open
	// InUse means that the service still runs, so the flush only shows that the storage answers.
	InUse bool `json:",omitempty"`
	// Container is the ID of the container that had the device mounted, if other containers may keep it mounted.
	Container string `json:",omitempty"`
}

// localTypes are the file systems that no other node can access except through this node's page cache.
var localTypes = strings.Fields(`autofs binfmt_misc bpf btrfs cgroup cgroup2 configfs debugfs devpts devtmpfs efivarfs
	ext2 ext3 ext4 f2fs fuse.lxcfs fusectl hugetlbfs mqueue nsfs overlay proc pstore ramfs rpc_pipefs securityfs sysfs
	tmpfs tracefs vfat xfs zfs`)

func mayBeShared(m process.Mount) bool { return m.Type != "" && !slices.Contains(localTypes, m.Type) }

func wholeFileSystem(m process.Mount) Volume {
	return Volume{Kind: FileSystem, Path: m.Point, Number: m.Device}
}

func deviceAttribute(number, name string) string {
	return readAttribute("/sys/dev/block/" + number + "/" + name)
}

func readAttribute(path string) string {
	text, _ := os.ReadFile(path) // the device may not exist
	return strings.TrimSpace(string(text))
}

func sequenceOf(number string) string {
	return cmp.Or(deviceAttribute(number, "diskseq"), deviceAttribute(number, "../diskseq")) // a partition has none
}

// deviceVolumes returns a block device, followed by its backing file if it is a loop device.
func deviceVolumes(kind Kind, number string, direct bool, host process.Mounts) []Volume {
	target, err := os.Readlink("/sys/dev/block/" + number)
	if err != nil {
		return nil
	}
	device := Volume{Kind: kind, Path: "/dev/" + filepath.Base(target), Number: number, Sequence: sequenceOf(number), Direct: direct}
	file := deviceAttribute(number, "loop/backing_file")
	if mount := host.Containing(file); file != "" && mayBeShared(mount) {
		return []Volume{device, {Kind: File, Path: file, Number: mount.Device}}
	}
	return []Volume{device}
}

// OfVM returns what QEMU and the other processes of its control group use.
func OfVM(qemu Process, group string) (Instance, error) {
	members, err := GroupMembers(group)
	if err != nil {
		return Instance{}, err
	}
	in := Instance{Main: qemu, Helpers: slices.DeleteFunc(members, func(p Process) bool { return p == qemu })}
	for _, p := range append([]Process{qemu}, in.Helpers...) {
		volumes, err1 := openVolumes(p.PID)
		peers, err2 := peersOf(p.PID)
		if err := errors.Join(err1, err2); err != nil {
			return Instance{}, err
		}
		for i := range volumes {
			volumes[i].OfHelper = p != qemu
		}
		in.Volumes = union(in.Volumes, volumes)
		in.Peers = union(in.Peers, peers)
	}
	return in, nil
}

// maxFiles is the number of files of one process beyond which their file systems are flushed as a whole.
const maxFiles = 100

// openVolumes returns the volumes that a process has open for writing.
func openVolumes(pid int) (volumes []Volume, err error) {
	host, err1 := proc.Mounts(os.Getpid())
	own, err2 := proc.Mounts(pid)
	links, err3 := descriptors(pid)
	if err := errors.Join(err1, unlessGone(err2), err3); err != nil {
		return nil, err
	}
	for _, fd := range slices.Sorted(maps.Keys(links)) {
		path := links[fd]
		if !filepath.IsAbs(path) {
			continue
		}
		flags, mountID := descriptorInfo(pid, fd)
		if flags&unix.O_ACCMODE == unix.O_RDONLY {
			continue
		}
		direct := flags&unix.O_DIRECT != 0
		if name, isDevice := strings.CutPrefix(path, "/dev/"); isDevice {
			volumes = union(volumes, deviceVolumes(Device, readAttribute("/sys/class/block/"+name+"/dev"), direct, host))
			continue
		}
		i := slices.IndexFunc(own, func(m process.Mount) bool { return m.ID == mountID })
		if i < 0 || !mayBeShared(own[i]) {
			continue
		}
		if host.Containing(path).Device == own[i].Device && len(volumes) < maxFiles {
			volumes = union(volumes, []Volume{{Kind: File, Path: path, Number: own[i].Device, Direct: direct}})
		} else if mount, found := host.OfDevice(own[i].Device); found { // virtiofsd has its own root
			volumes = union(volumes, []Volume{wholeFileSystem(mount)})
		}
	}
	return volumes, nil
}

func descriptorInfo(pid, fd int) (flags int, mountID string) {
	var position int64
	text, _ := proc.Read(pid, "fdinfo/"+strconv.Itoa(fd)) // it may have been closed, and then looks read-only
	_, _ = fmt.Sscanf(string(text), "pos: %d\nflags: %o\nmnt_id: %s", &position, &flags, &mountID)
	return flags, mountID
}

// OfContainer returns what the container in a control group uses. Main is zero if it has no process.
func OfContainer(group string) (Instance, error) {
	members, err := GroupMembers(group)
	if err != nil || len(members) == 0 {
		return Instance{}, err
	}
	in := Instance{Main: members[0], Group: group}
	host, err1 := proc.Mounts(os.Getpid())
	own, err2 := proc.Mounts(in.Main.PID)
	if own.Containing("/proc").Device == host.Containing("/proc").Device {
		own = nil // it is starting, and still sees all mounts of the node
	}
	for _, m := range own {
		switch onHost, found := host.OfDevice(m.Device); {
		case m.ReadOnly:
		case !found || strings.HasPrefix(onHost.Point, "/var/lib/lxc/"+filepath.Base(group)+"/"):
			in.Volumes = union(in.Volumes, deviceVolumes(MountedDevice, m.Device, false, host))
		case mayBeShared(onHost):
			in.Volumes = union(in.Volumes, []Volume{wholeFileSystem(onHost)})
		}
	}
	return in, errors.Join(err1, unlessGone(err2))
}

// OfMountPoints returns the shared file systems that are mounted at the paths.
func OfMountPoints(paths []string) (in Instance, err error) {
	host, err := proc.Mounts(os.Getpid())
	for _, path := range paths {
		mount := host.Containing(filepath.Clean(path))
		if mount.Point != filepath.Clean(path) { // it may be a symbolic link, which only the flush can follow
			in.Volumes = append(in.Volumes, Volume{Kind: FileSystem, Path: path, Number: mount.Device})
		} else if mayBeShared(mount) && !mount.ReadOnly {
			in.Volumes = append(in.Volumes, wholeFileSystem(mount))
		}
	}
	return in, err
}

// OfMountedDevice returns a block device that must be unmounted, given as MAJOR:MINOR. Call it while the device is
// mounted, because a loop device forgets its backing file.
func OfMountedDevice(number string) (Instance, error) {
	host, err := proc.Mounts(os.Getpid())
	return Instance{Volumes: deviceVolumes(MountedDevice, number, false, host)}, err
}

// MountSource returns the path that holds the data of one of the mounts of a process: its block device, or the backing
// file of a loop device on shared storage. It returns "" for any other mount.
func MountSource(p Process, mountPoint string) string {
	host, _ := proc.Mounts(os.Getpid()) // without it, a loop device is its own source
	own, _ := proc.Mounts(p.PID)        // the process may be gone
	mount := own.Containing(mountPoint)
	volumes := deviceVolumes(Device, mount.Device, false, host)
	if mount.Point != mountPoint || len(volumes) == 0 {
		return ""
	}
	return volumes[len(volumes)-1].Path
}
