package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
)

// Census tells which guests run and which of them a task works on. It reads each list of the kernel
// once, so it is for one moment and for many guests. It is safe for concurrent use.
type Census struct {
	paths      Paths
	containers func() (map[string]string, error)
	flocks     func() (map[string]bool, error)
}

// NewCensus returns a census that has read nothing yet.
func NewCensus(p Paths) *Census {
	p = p.withDefaults()
	return &Census{paths: p, containers: sync.OnceValues(p.containers), flocks: sync.OnceValues(p.flocks)}
}

// Paths returns the folders, with their defaults.
func (c *Census) Paths() Paths { return c.paths }

// Socket returns the socket of a VM for its monitor ("qmp") or its agent ("qga").
func (c *Census) Socket(sid ha.SID, kind string) string { return c.paths.vmFile(sid, kind) }

// Life names the time from the start of a guest to its end. For a VM that is the ID of its process. It
// is "" if the guest does not run.
func (c *Census) Life(sid ha.SID) (string, error) {
	if sid.Type() == "ct" {
		running, err := c.containers()
		return running[sid.Name()], err
	}
	pid, err := c.paths.vmProcess(sid)
	if pid == 0 {
		return "", err
	}
	return strconv.Itoa(pid), nil
}

// Task returns as a clause what works on a guest without a lock in its configuration, or "". A
// replication freezes the guest so. No flock is taken to find out, so none is kept from its owner.
func (c *Census) Task(sid ha.SID) (string, error) {
	for _, f := range []struct{ name, task string }{
		{filepath.Join(c.paths.Lock, "pve-manager", "pve-migrate-"+sid.Name()), "it is replicated or migrated"},
		{c.paths.configLock(sid), "a task works on it"},
	} {
		var stat unix.Stat_t
		if err := unix.Stat(f.name, &stat); errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return "", fmt.Errorf("%s: %w", f.name, err)
		}
		held, err := c.flocks()
		if err != nil {
			return "", err
		}
		if held[fmt.Sprintf("%02x:%02x:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev), stat.Ino)] {
			return f.task, nil
		}
	}
	return "", nil
}

// flocks returns the files with an exclusive flock, by device and inode. See proc_locks(5).
func (p Paths) flocks() (map[string]bool, error) {
	data, err := os.ReadFile(filepath.Join(p.Proc, "locks"))
	held := map[string]bool{}
	for line := range strings.Lines(string(data)) {
		const kind, mode, file = 1, 3, 5
		if f := strings.Fields(line); len(f) > file && f[kind] == "FLOCK" && f[mode] == "WRITE" {
			held[f[file]] = true
		}
	}
	return held, err
}

// Life returns what [Census.Life] and [Census.Task] say now.
func (a *Agent) Life(sid ha.SID) (life, task string, err error) {
	c := NewCensus(a.cfg.Paths)
	if life, err = c.Life(sid); err == nil {
		task, err = c.Task(sid)
	}
	return life, task, err
}
