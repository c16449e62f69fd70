package recorder

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"pveha/internal/history"
	"pveha/internal/ownfile"
)

// DefaultDir is the directory of the history on a node.
const DefaultDir = "/var/lib/pve-ha/history"

const (
	segmentSuffix = ".rec"
	lockSuffix    = ".lock"
)

// segment is a file of a stream.
type segment struct {
	name    string
	program history.Program
	first   uint64 // Seq of its first event
	size    int64
	changed time.Time
}

func segmentName(p history.Program, first uint64) string {
	return fmt.Sprintf("%s-%012d%s", p, first, segmentSuffix)
}

// listing lists the history files in a directory. Other files are ignored.
type listing struct {
	segments []segment // each stream in its order
	programs []history.Program
	size     int64
}

func list(dir string) (listing, error) {
	var f listing
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		program, recognized := strings.CutSuffix(entry.Name(), lockSuffix)
		if stem, ok := strings.CutSuffix(entry.Name(), segmentSuffix); ok {
			dash := strings.LastIndexByte(stem, '-')
			if first, err := strconv.ParseUint(stem[dash+1:], 10, 63); err == nil && dash > 0 && first > 0 {
				program, recognized = stem[:dash], true
				f.segments = append(f.segments, segment{entry.Name(), history.Program(program), first, info.Size(), info.ModTime()})
			}
		}
		if recognized {
			f.programs = append(f.programs, history.Program(program))
			f.size += info.Size()
		}
	}
	slices.SortFunc(f.segments, func(a, b segment) int { return cmp.Compare(a.first, b.first) })
	slices.Sort(f.programs)
	f.programs = slices.Compact(f.programs)
	return f, err
}

func (f listing) of(p history.Program) []segment {
	return slices.DeleteFunc(slices.Clone(f.segments), func(s segment) bool { return s.program != p })
}

// prune deletes the oldest segments until the directory has at most limit bytes. The last segment of a stream is
// deleted only if nothing else is left.
func prune(dir string, limit int64) error {
	f, err := list(dir)
	for err == nil && f.size > limit && len(f.segments) > 0 {
		var oldest, last []segment // only the first segment of a stream is a candidate, even if the clock was set back
		for _, p := range f.programs {
			if stream := f.of(p); len(stream) > 1 {
				oldest = append(oldest, stream[0])
			} else {
				last = append(last, stream...)
			}
		}
		var victim segment
		if len(oldest) > 0 {
			victim = slices.MinFunc(oldest, func(a, b segment) int { return a.changed.Compare(b.changed) })
		} else {
			victim = slices.MaxFunc(last, func(a, b segment) int { return cmp.Compare(a.size, b.size) })
		}
		if err = os.Remove(filepath.Join(dir, victim.name)); errors.Is(err, fs.ErrNotExist) {
			err = nil // another writer was faster
		}
		f.size -= victim.size
		f.segments = slices.DeleteFunc(f.segments, func(s segment) bool { return s.name == victim.name })
	}
	return err
}

// Stamp returns a text that changes whenever the record in a directory does.
func Stamp(dir string) string {
	f, _ := list(dir) // Read reports the error
	var stamp strings.Builder
	for _, s := range f.segments {
		fmt.Fprintln(&stamp, s.name, s.size)
	}
	for _, p := range f.programs {
		fmt.Fprintln(&stamp, readLock(dir, p).held)
	}
	return stamp.String()
}

// openFile opens a file without following a symbolic link or blocking on a named pipe.
func openFile(path string, flags int) (*os.File, error) {
	if flags&os.O_CREATE != 0 {
		ownfile.Clear(path)
	}
	return os.OpenFile(path, flags|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o600)
}

// F_OFD_GETLK and F_OFD_SETLKW of fcntl(2). A reader can ask for such a lock without taking it.
const (
	askLock     = 36
	waitForLock = 38
)

// lockState is what the lock file of a stream says.
type lockState struct {
	label      // zero if it cannot be read
	held  bool // by a writer
}

func readLock(dir string, p history.Program) lockState {
	file, err := openFile(filepath.Join(dir, string(p)+lockSuffix), os.O_RDONLY)
	if err != nil {
		return lockState{}
	}
	defer file.Close()
	lock := syscall.Flock_t{Type: syscall.F_RDLCK}
	state := lockState{held: syscall.FcntlFlock(file.Fd(), askLock, &lock) == nil && lock.Type != syscall.F_UNLCK}
	_ = scan(io.LimitReader(file, 4096), func(f *frame) bool { // after an error the segments provide nearly the same information
		if f.label != nil {
			state.label = *f.label
		}
		return false
	})
	return state
}

// takeLock waits for the lock of a stream.
func takeLock(dir string, p history.Program) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return nil, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	file, err := openFile(filepath.Join(dir, string(p)+lockSuffix), os.O_RDWR|os.O_CREATE)
	if err != nil {
		return nil, err
	}
	for err = syscall.EINTR; errors.Is(err, syscall.EINTR); {
		err = syscall.FcntlFlock(file.Fd(), waitForLock, &syscall.Flock_t{Type: syscall.F_WRLCK})
	}
	if err != nil {
		return nil, errors.Join(&fs.PathError{Op: "lock", Path: file.Name(), Err: err}, file.Close())
	}
	return file, nil
}

// deleted reports whether an open file has been unlinked.
func deleted(file *os.File) bool {
	var info syscall.Stat_t
	return syscall.Fstat(int(file.Fd()), &info) != nil || info.Nlink == 0
}
