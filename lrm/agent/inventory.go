package agent

import (
	"path/filepath"
	"strconv"
	"sync"

	"pveha/internal/ha"
)

// Census tells which guests run and which of them a task works on. It reads the list of containers
// once, so it is for one moment and for many guests. It is safe for concurrent use.
type Census struct {
	paths      Paths
	containers func() (map[string]string, error)
}

// NewCensus returns a census that has read nothing yet.
func NewCensus(p Paths) *Census {
	p = p.withDefaults()
	return &Census{paths: p, containers: sync.OnceValues(p.containers)}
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
// replication freezes the guest so. It tries the two flocks, since any container can make /proc/locks long.
// A task that comes in that moment waits (pve-common, lock_file_full).
func (c *Census) Task(sid ha.SID) (string, error) {
	for _, f := range []struct{ name, task string }{
		{c.paths.migrationLock(sid), "it is replicated or migrated"},
		{c.paths.configLock(sid), "a task works on it"},
	} {
		if held, err := locked(f.name); err != nil {
			return "", err
		} else if held {
			return f.task, nil
		}
	}
	return "", nil
}

// migrationLock returns the file that is locked while a guest is replicated or migrated.
func (p Paths) migrationLock(sid ha.SID) string {
	return filepath.Join(p.Lock, "pve-manager", "pve-migrate-"+sid.Name())
}

// Life returns what [Census.Life] and [Census.Task] say now.
func (a *Agent) Life(sid ha.SID) (life, task string, err error) {
	c := NewCensus(a.cfg.Paths)
	if life, err = c.Life(sid); err == nil {
		task, err = c.Task(sid)
	}
	return life, task, err
}
