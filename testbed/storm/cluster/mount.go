package cluster

import (
	"errors"
	"syscall"
	"time"

	"pveha/internal/store"
	"pveha/pmxcfsio"
	"pveha/testbed/cfsemu/direct"
)

var errDead = errors.New("the process is dead")

// mount is the cluster file system as a process of a node uses it, with system calls.
type mount struct{ *Process }

var _ pmxcfsio.Mount = mount{}

// Client returns the same client of the cluster file system that real daemons use.
func (p *Process) Client() *pmxcfsio.FS {
	client, err := pmxcfsio.New(pmxcfsio.Config{
		Root: "/etc/pve", Mount: mount{p}, IPC: ipc{p}, Clock: p.Clock(), Journal: "/none",
	})
	if err != nil {
		panic(err) // the configuration is correct
	}
	return client
}

// call makes a call to the mount. While pmxcfs stalls, the call hangs, and takes effect
// afterwards.
func (m mount) call(do func() error) error {
	if m.Dead() {
		return errDead
	}
	m.enter()
	if m.Host.StalledUntil > m.Host.Cluster.Loop.Now() {
		m.Host.HangsUntil = m.Host.StalledUntil
		m.Wait(m.Host.StalledUntil, nil)
	}
	err := do()
	m.point()
	return err
}

// Lstat returns attributes that the kernel may have cached for up to a second.
func (m mount) Lstat(name string) (info pmxcfsio.Info, err error) {
	now := m.Host.Cluster.Loop.Now()
	if kept, ok := m.Host.attributes[name]; ok && now < kept.until && !m.Dead() {
		return kept.info, nil
	}
	return m.Fresh(name)
}

// attributesAge is how long the kernel caches attributes (measured with FUSE).
const attributesAge = time.Second

type attributes struct {
	info  pmxcfsio.Info
	until time.Duration
}

// emulated returns the file system of the node without delays, faults or cached attributes.
func (m mount) emulated() direct.Mount { return direct.Mount{Node: m.Host.Emu} }

// Fresh implements [pmxcfsio.Mount].
func (m mount) Fresh(name string) (info pmxcfsio.Info, err error) {
	err = m.call(func() error {
		found, err := m.emulated().Fresh(name)
		if err != nil {
			delete(m.Host.attributes, name)
			return err
		}
		info = found
		m.Host.attributes[name] = attributes{info, m.Host.Cluster.Loop.Now() + attributesAge}
		return nil
	})
	return info, err
}

// ReadFile implements [pmxcfsio.Mount].
func (m mount) ReadFile(name string) (data []byte, err error) {
	err = m.call(func() error {
		data, err = m.Host.Emu.Read(name)
		return err
	})
	return data, err
}

// ReadDir implements [pmxcfsio.Mount].
func (m mount) ReadDir(name string) (names []string, err error) {
	err = m.call(func() error {
		names, err = m.emulated().ReadDir(name)
		return err
	})
	return names, err
}

// Create implements [pmxcfsio.Mount].
func (m mount) Create(name string, data []byte) error {
	return m.call(func() error {
		if m.Host.Cluster.Loop.Now() < m.Host.WritesFailUntil {
			return syscall.ENOSPC // pmxcfs has reached the limit of its size, or of its number of files
		}
		return m.emulated().Create(name, data)
	})
}

// Rename implements [pmxcfsio.Mount].
func (m mount) Rename(from, to string) error {
	return m.call(func() error {
		m.Host.Cluster.Renames++
		defer func() { m.Host.Cluster.Renames-- }()
		err := m.Host.Emu.Rename(from, to)
		if err == nil {
			m.Host.Cluster.renamed(m.Process, from, to)
		}
		if err == nil && (to == store.ManagerStatusFile || to == store.LRMStatusFile(m.Host.Name)) {
			m.reach(AfterStatus)
		}
		return err
	})
}

// Unlink implements [pmxcfsio.Mount].
func (m mount) Unlink(name string) error {
	return m.call(func() error { return m.Host.Emu.Unlink(name) })
}

// Mkdir implements [pmxcfsio.Mount].
func (m mount) Mkdir(name string) error {
	return m.call(func() error {
		err := m.Host.Emu.Mkdir(name)
		if err == nil {
			m.Host.Cluster.Locks.taken(m.Process, name)
		}
		return err
	})
}

// Rmdir implements [pmxcfsio.Mount].
func (m mount) Rmdir(name string) error {
	return m.call(func() error {
		lock := m.Host.Cluster.Locks.Held[name]
		if lock != nil && m.Host.Emu.Quorate() {
			m.Host.Cluster.Observer.RemovesLock(m.Process, name, lock)
		}
		err := m.Host.Emu.Rmdir(name)
		if err == nil {
			m.Host.Cluster.Locks.removed(m.Process, name, lock)
		}
		return err
	})
}

// Utime implements [pmxcfsio.Mount].
func (m mount) Utime(name string, mtime int64) error {
	return m.call(func() error {
		if mtime != 0 && name == m.Host.muting.lock {
			m.Host.Mute(m.Host.muting.unseen)
		}
		err := m.emulated().Utime(name, mtime)
		delete(m.Host.attributes, name)
		if err == nil && mtime != 0 {
			m.Host.Cluster.Locks.refreshed(m.Process, name)
			m.Host.Cluster.trigger.noteEffect()
		}
		return err
	})
}
