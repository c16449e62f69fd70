package agent

import (
	"path/filepath"
	"strconv"
	"sync"

	"pveha/internal/ha"
)

// Snapshot reports which guests run and which have a task. It reads the list of containers only once, so it suits
// many queries within a short time. It is safe for concurrent use.
type Snapshot struct {
	paths      Paths
	containers func() (map[string]string, error)
}

// NewSnapshot returns a snapshot that has read nothing yet.
func NewSnapshot(p Paths) *Snapshot {
	p = p.withDefaults()
	return &Snapshot{paths: p, containers: sync.OnceValues(p.containers)}
}

// Paths returns the directories, with their defaults.
func (c *Snapshot) Paths() Paths { return c.paths }

// Socket returns the socket of a VM for its monitor ("qmp") or its agent ("qga").
func (c *Snapshot) Socket(sid ha.SID, kind string) string { return c.paths.vmFile(sid, kind) }

// Life returns an identifier of the guest's current run, or "" if it does not run. For a VM it is the PID.
func (c *Snapshot) Life(sid ha.SID) (string, error) {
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

// Task describes a task that works on a guest without a lock in its configuration, or returns "". A replication,
// for example, freezes the guest that way.
//
// It probes the two flocks instead of reading /proc/locks, which any container can make very long. A task that
// wants a lock at that moment simply waits (pve-common, lock_file_full).
func (c *Snapshot) Task(sid ha.SID) (string, error) {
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

// Life returns what [Snapshot.Life] and [Snapshot.Task] say now.
func (a *Agent) Life(sid ha.SID) (life, task string, err error) {
	c := NewSnapshot(a.cfg.Paths)
	if life, err = c.Life(sid); err == nil {
		task, err = c.Task(sid)
	}
	return life, task, err
}
