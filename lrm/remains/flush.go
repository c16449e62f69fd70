package remains

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/supervise"
)

// The flush process holds the flock of a progress file, so there is one for each service. It sets the size of that
// file to the number of volumes that it has flushed, which also works in a full /run. It exits if the file is removed.

// FlushVerb is the subcommand with which a [Tracker] executes its own program. The program must pass the remaining
// arguments to [FlushMain].
const FlushVerb = "flush-volumes"

const (
	progressDescriptor = 3
	maxFlushPause      = time.Second
)

func (t *Tracker) cancelFlush(sid ha.SID) error { return os.RemoveAll(t.file(sid, flushSuffix)) }

// flush starts the flush process if necessary, and describes the first volume that is not flushed yet.
func (t *Tracker) flush(sid ha.SID, volumes []Volume) (remains string, err error) {
	if len(volumes) == 0 {
		return "", nil
	}
	progress, err := os.OpenFile(t.file(sid, flushSuffix), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return "", err
	}
	defer progress.Close()
	running := unix.Flock(int(progress.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil
	info, err := progress.Stat()
	if err != nil || info.Size() >= int64(len(volumes)) {
		return "", err
	}
	if !running {
		err = startFlush(progress, volumes)
	}
	return volumes[info.Size()].pendingText(), err
}

func (v Volume) pendingText() string { return fmt.Sprintf("writes may be pending on %q", v.Path) }

func startFlush(progress *os.File, volumes []Volume) error {
	args := []string{os.Args[0], FlushVerb}
	for _, v := range volumes {
		text, _ := json.Marshal(v) // it has only strings and booleans
		args = append(args, string(text))
	}
	cmd := &exec.Cmd{
		Path: "/proc/self/exe", Args: args, Dir: "/", ExtraFiles: []*os.File{progress},
		SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	if err := process.Start(cmd); err != nil {
		return err
	}
	supervise.Go(supervise.Workers, func() { _ = cmd.Wait() }) // the result is in the progress file
	return nil
}

// FlushMain is the main function of the flush process. It returns the exit code.
func FlushMain(args []string) int {
	for i, arg := range args {
		var v Volume
		if err := json.Unmarshal([]byte(arg), &v); err != nil {
			fmt.Fprintf(os.Stderr, "usage: %s VOLUME... (the daemon calls it)\n", FlushVerb)
			return 2
		}
		for pause := pollInterval; !v.flush() && !v.flushShared(); pause = min(2*pause, maxFlushPause) {
			var progress unix.Stat_t
			if unix.Fstat(progressDescriptor, &progress) != nil || progress.Nlink == 0 {
				return 1
			}
			time.Sleep(pause)
		}
		if unix.Ftruncate(progressDescriptor, int64(i+1)) != nil {
			return 1
		}
	}
	return 0
}

// flush reports whether the kernel has no more writes for a volume. It may block for as long as the storage hangs.
func (v Volume) flush() bool {
	if v.Kind == Device || v.Kind == MountedDevice {
		return v.flushDevice(openCloseOnExec)
	}
	mounts, err := proc.Mounts(os.Getpid())
	if err != nil {
		return false
	}
	mount, mounted := mounts.OfDevice(v.Number)
	if !mounted { // after a lazy unmount, a file system keeps its backing device info while it has writes
		_, err := os.Stat("/sys/class/bdi/" + v.Number)
		return errors.Is(err, fs.ErrNotExist)
	}
	if v.InUse {
		// The cache may answer the requests below, but the end of the service would need the server.
		_ = unix.Statfs(v.Path, &unix.Statfs_t{}) // an error is an answer too
	}
	isFUSE := strings.HasPrefix(mount.Type, "fuse")
	switch err := v.flushPath(isFUSE); {
	case err == nil, errors.Is(err, fs.ErrNotExist):
		return true
	case isFinal(err, isFUSE):
		unix.Sync() // the file cannot be opened, but its dirty pages are written or rejected for good
		return true
	default: // a soft mount has failed the earlier requests too, but may keep dirty pages
		return v.Direct && (errors.Is(err, unix.EIO) || errors.Is(err, unix.ETIMEDOUT) || errors.Is(err, unix.EHOSTDOWN))
	}
}

// isFinal reports whether an error means that the server has withdrawn the access of this client.
func isFinal(err error, isFUSE bool) bool {
	evicted := errors.Is(err, unix.ESHUTDOWN) // Ceph has blocklisted the client
	disconnected := isFUSE && errors.Is(err, unix.ENOTCONN)
	return errors.Is(err, unix.ESTALE) || errors.Is(err, fs.ErrPermission) || evicted || disconnected
}

// flushPath avoids package os, which would send a poll request to a FUSE server.
func (v Volume) flushPath(isFUSE bool) (err error) {
	fd, err := openCloseOnExec(v.Path, unix.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written to it
	if v.Kind == FileSystem {
		return unix.Syncfs(fd)
	}
	// fsync does not wait for direct writes of io_uring. On NFS and CephFS, a buffered read does (io.c in their
	// directories of Linux). On FUSE, such a write keeps the file open, which prevents a read lease.
	if isFUSE && v.Direct {
		_, err := unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_RDLCK)
		_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_UNLCK)
		if errors.Is(err, unix.EAGAIN) && !isOpenForWriting(v.Path) {
			return err
		}
	}
	if _, err := unix.Pread(fd, make([]byte, 1), 0); err != nil {
		return err
	}
	return unix.Fsync(fd)
}

// isOpenForWriting reports whether a process writes to a file, as another VM does to a shared disk.
func isOpenForWriting(path string) bool {
	pids, _ := proc.List() // after an error the flush is repeated
	for _, pid := range pids {
		links, _ := descriptors(pid)
		for fd, link := range links {
			if link != path {
				continue
			}
			if flags, _ := descriptorInfo(pid, fd); flags&unix.O_ACCMODE != unix.O_RDONLY {
				return true
			}
		}
	}
	return false
}

// openFunc is open(2).
type openFunc func(path string, flags int, mode uint32) (fd int, err error)

// openCloseOnExec opens a volume. A program that is started meanwhile must not inherit the descriptor. It would keep
// the volume busy for as long as it runs, and a device that was opened exclusively would look mounted.
func openCloseOnExec(path string, flags int, mode uint32) (fd int, err error) {
	return unix.Open(path, flags|unix.O_CLOEXEC, mode)
}

func (v Volume) flushDevice(open openFunc) bool {
	if deviceAttribute(v.Number, "dev") == "" || sequenceOf(v.Number) != v.Sequence {
		return true // a device cannot be removed with requests in flight
	}
	flags := unix.O_RDONLY | unix.O_DIRECT
	if v.Kind == MountedDevice && !v.InUse {
		flags |= unix.O_EXCL // refused while it is mounted in any namespace
	}
	fd, err := open(v.Path, flags, 0)
	if isRefusal(err) {
		return !v.InUse && v.isReleased(open)
	}
	if err == nil {
		// Errors do not matter, because a block device does not repeat a failed write. The read waits behind the
		// requests that multipath has queued, which do not count as in flight.
		_ = unix.Fsync(fd)
		err = readFirstPage(fd)
		_ = unix.Close(fd)
	}
	if err != nil && !errors.Is(err, unix.ENXIO) && !errors.Is(err, unix.ENOMEDIUM) {
		return false
	}
	return v.InUse || strings.HasSuffix(deviceAttribute(v.Number, "inflight"), " 0") // reads, then writes
}

// readFirstPage returns an error only if the read could not be attempted.
func readFirstPage(fd int) error {
	aligned, err := unix.Mmap(-1, 0, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		return err
	}
	_, _ = unix.Pread(fd, aligned, 0)
	return unix.Munmap(aligned)
}
