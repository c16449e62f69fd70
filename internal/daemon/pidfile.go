package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/ownfile"
)

// pidFile is the file with the process ID of a daemon. The daemon holds the lock on a
// second file beside it for as long as it lives. Only the lock shows whether the daemon
// runs, because the process ID may have been reused.
type pidFile string

func (p pidFile) lockName() string { return string(p) + ".lock" }

// lockTries is how often a start tries to get the lock, once a second: the previous
// daemon may be about to exit.
const lockTries = 6

// lockMode keeps other users from opening the file: whoever can read it can hold its lock.
const lockMode = 0o600

// exposed reports whether the lock file is one of the Perl stack or an older release, which anybody may have open.
func (p pidFile) exposed() bool {
	info, err := os.Stat(p.lockName())
	return err == nil && info.Mode().Perm()&^lockMode != 0
}

// lock takes the lock. The file must stay open.
func (p pidFile) lock(pause time.Duration) (*os.File, error) {
	for try := 1; ; try++ {
		file, err := p.tryLock()
		if err == nil {
			return file, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return nil, err
		}
		if try == lockTries {
			if pid, running := p.running(); running {
				return nil, fmt.Errorf("can't acquire lock '%s' - daemon already started (pid = %d)", p.lockName(), pid)
			}
			if p.exposed() && os.Remove(p.lockName()) == nil { // no daemon holds it
				return p.tryLock()
			}
			return nil, fmt.Errorf("can't acquire lock '%s' - %w", p.lockName(), unix.EWOULDBLOCK)
		}
		time.Sleep(pause)
	}
}

// tryLock takes the lock if it is free. An exiting daemon removes the lock file, so a
// lock on a removed file is worthless.
func (p pidFile) tryLock() (*os.File, error) {
	for replaced := false; ; {
		ownfile.Clear(p.lockName())
		file, err := os.OpenFile(p.lockName(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, lockMode)
		if err != nil {
			return nil, fmt.Errorf("can't open lock '%s' - %w", p.lockName(), cause(err))
		}
		if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
			return nil, errors.Join(err, file.Close())
		}
		mine, err := file.Stat()
		if there, errThere := os.Stat(p.lockName()); err == nil && errThere == nil && os.SameFile(mine, there) {
			if replaced || !p.exposed() {
				return file, nil
			}
			replaced, _ = true, os.Remove(p.lockName()) // or else the next try takes the old one
		}
		if err := file.Close(); err != nil {
			return nil, err
		}
	}
}

// locked reports whether a process holds the lock.
func (p pidFile) locked() bool {
	file, err := os.OpenFile(p.lockName(), os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer file.Close()
	return errors.Is(unix.Flock(int(file.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK)
}

// write writes the ID of this process.
func (p pidFile) write() error {
	ownfile.Clear(string(p))
	if err := os.WriteFile(string(p), fmt.Appendf(nil, "%d\n", os.Getpid()), 0o644); err != nil {
		return fmt.Errorf("can't open pid file '%s' - %w", p, cause(err))
	}
	return nil
}

// remove removes both files when the daemon ends. The caller must hold the lock.
func (p pidFile) remove() {
	// An error is harmless, because neither file counts without the lock.
	_ = os.Remove(p.lockName())
	_ = os.Remove(string(p))
}

// read returns the process ID in the file, or 0.
func (p pidFile) read() int {
	content, err := ownfile.Read(string(p))
	if err != nil {
		return 0
	}
	line, _, _ := strings.Cut(string(content), "\n")
	pid, err := strconv.Atoi(line)
	if err != nil || pid < 0 {
		return 0
	}
	return pid
}

// running reports whether the daemon runs, and its process ID.
func (p pidFile) running() (pid int, running bool) {
	pid = p.read()
	return pid, pid != 0 && alive(pid) && p.locked()
}

// alive reports whether the process exists. A zombie does not count.
func alive(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false
	}
	_, rest, found := strings.Cut(string(stat), ") ")
	return found && !strings.HasPrefix(rest, "Z")
}

// cause returns the text of the kernel error, without the file name.
func cause(err error) error {
	var path *fs.PathError
	if errors.As(err, &path) {
		return path.Err
	}
	return err
}
