package pmxcfsio

import (
	"errors"
	"io/fs"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"
)

// Mount has the file operations that an [FS] needs. Names are relative to the root, and
// errors wrap the errno. A call may hang for ever, and several may be made at once.
type Mount interface {
	// Lstat does not follow a symlink.
	Lstat(name string) (Info, error)
	// Fresh is Lstat without the kernel's cache.
	Fresh(name string) (Info, error)
	// ReadFile opens a file, asks for its attributes, and reads it: pmxcfs makes the
	// content of a virtual file when it is asked for the attributes. If the file is
	// replaced meanwhile, the data may be parts of both, but the first 124 KiB are from
	// one.
	ReadFile(name string) ([]byte, error)
	// ReadDir returns the names in a directory, in any order.
	ReadDir(name string) ([]string, error)
	// Create makes and writes a new file. After an error it may exist incompletely.
	Create(name string, data []byte) error
	Rename(from, to string) error
	// Unlink removes a file, Rmdir an empty directory.
	Unlink(name string) error
	Mkdir(name string) error
	Rmdir(name string) error
	// Utime sets the times to whole seconds since 1970.
	Utime(name string, mtime int64) error
}

// Info has attributes of a file. The kernel caches them for up to a second, so changes by
// other nodes show late.
type Info struct {
	Mode    fs.FileMode
	Size    int64
	ModTime int64 // seconds since 1970
}

// fileMode and dirMode are the modes that pmxcfs gives to all files and directories.
const (
	fileMode = 0o640
	dirMode  = 0o755
)

// systemMount makes system calls below a root. It does not use package os, which asks the
// kernel for each file whether it can be polled, and so costs a request to pmxcfs.
type systemMount struct{ root string }

func (m systemMount) path(name string) string { return filepath.Join(m.root, name) }

// again makes a call, and repeats it if a signal interrupted it.
func again[T any](call func() (T, error)) (T, error) {
	for {
		value, err := call()
		if !errors.Is(err, unix.EINTR) {
			return value, err
		}
	}
}

func againOnly(call func() error) error {
	_, err := again(func() (struct{}, error) { return struct{}{}, call() })
	return err
}

func (m systemMount) Lstat(name string) (Info, error) {
	var st unix.Stat_t
	if err := againOnly(func() error { return unix.Lstat(m.path(name), &st) }); err != nil {
		return Info{}, err
	}
	return Info{Mode: fileModeOf(st.Mode), Size: st.Size, ModTime: st.Mtim.Sec}, nil
}

func (m systemMount) Fresh(name string) (Info, error) {
	const flags, mask = unix.AT_SYMLINK_NOFOLLOW | unix.AT_STATX_FORCE_SYNC, unix.STATX_TYPE | unix.STATX_MODE | unix.STATX_SIZE | unix.STATX_MTIME
	var st unix.Statx_t
	if err := againOnly(func() error { return unix.Statx(unix.AT_FDCWD, m.path(name), flags, mask, &st) }); err != nil {
		return Info{}, err
	}
	return Info{Mode: fileModeOf(uint32(st.Mode)), Size: int64(st.Size), ModTime: st.Mtime.Sec}, nil
}

// fileModeOf converts a mode of the kernel to one of package fs.
func fileModeOf(raw uint32) fs.FileMode {
	mode := fs.FileMode(raw & 0o777)
	switch raw & unix.S_IFMT {
	case unix.S_IFREG:
	case unix.S_IFDIR:
		mode |= fs.ModeDir
	case unix.S_IFLNK:
		mode |= fs.ModeSymlink
	default:
		mode |= fs.ModeIrregular
	}
	return mode
}

func (m systemMount) open(name string, flags int) (int, error) {
	return again(func() (int, error) { return unix.Open(m.path(name), flags|unix.O_CLOEXEC, fileMode) })
}

// pieceSize is how many bytes of a file are surely read in one request: FUSE asks pmxcfs
// for 32 pages at a time, and the buffer may begin inside of one. pmxcfs looks up the path
// for every request, so the next may read another file.
const pieceSize = 31 * 4096

var readBuffers = sync.Pool{New: func() any { return new([pieceSize + 4096]byte) }}

// closeReader closes a file that was only read, so that an error does not matter.
func closeReader(fd int) { _ = unix.Close(fd) }

func (m systemMount) ReadFile(name string) ([]byte, error) {
	fd, err := m.open(name, unix.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer closeReader(fd)
	var st unix.Stat_t
	if err := againOnly(func() error { return unix.Fstat(fd, &st) }); err != nil {
		return nil, err
	}
	buffer, _ := readBuffers.Get().(*[pieceSize + 4096]byte)
	defer readBuffers.Put(buffer)
	var data []byte
	for {
		n, err := again(func() (int, error) { return unix.Read(fd, buffer[:]) })
		if err != nil {
			return nil, err
		}
		data = append(data, buffer[:n]...)
		if n < len(buffer) { // a short read is the end of the file
			return data, nil
		}
	}
}

func (m systemMount) ReadDir(name string) (names []string, err error) {
	fd, err := m.open(name, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return nil, err
	}
	defer closeReader(fd)
	for buffer := make([]byte, 16<<10); ; {
		n, err := again(func() (int, error) { return unix.ReadDirent(fd, buffer) })
		if err != nil || n == 0 {
			return names, err
		}
		_, _, names = unix.ParseDirent(buffer[:n], -1, names)
	}
}

func (m systemMount) Create(name string, data []byte) error {
	fd, err := m.open(name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL)
	if err != nil {
		return err
	}
	for rest := data; len(rest) > 0; {
		n, err := again(func() (int, error) { return unix.Write(fd, rest) })
		if err != nil {
			_ = unix.Close(fd) // the error of the write is the cause
			return &stageError{stageWrite, err}
		}
		rest = rest[n:]
	}
	if err := unix.Close(fd); err != nil {
		return &stageError{stageClose, err}
	}
	return nil
}

func (m systemMount) Rename(from, to string) error {
	return againOnly(func() error { return unix.Rename(m.path(from), m.path(to)) })
}

func (m systemMount) Unlink(name string) error {
	return againOnly(func() error { return unix.Unlink(m.path(name)) })
}

// Mkdir is not repeated after a signal, as the interrupted call may have taken the lock.
func (m systemMount) Mkdir(name string) error { return unix.Mkdir(m.path(name), dirMode) }

func (m systemMount) Rmdir(name string) error {
	return againOnly(func() error { return unix.Rmdir(m.path(name)) })
}

func (m systemMount) Utime(name string, mtime int64) error {
	times := []unix.Timespec{{}, {Sec: mtime}}
	return againOnly(func() error {
		return unix.UtimesNanoAt(unix.AT_FDCWD, m.path(name), times, unix.AT_SYMLINK_NOFOLLOW)
	})
}
