package storm

import (
	"errors"
	"io/fs"
	"syscall"
	"time"

	"pveha/pmxcfsio"
)

var errDead = errors.New("the process is dead")

// mount is the cluster file system as a process of a node uses it, with system calls.
type mount struct{ *process }

var _ pmxcfsio.Mount = mount{}

// client returns the same client of the cluster file system that real daemons use.
func (p *process) client() *pmxcfsio.FS {
	client, err := pmxcfsio.New(pmxcfsio.Config{
		Root: "/etc/pve", Mount: mount{p}, IPC: ipc{p}, Clock: p.clock(), Journal: "/none",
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
	if m.node.stalledUntil > m.node.c.loop.Now() {
		m.node.hangsUntil = m.node.stalledUntil
		m.Wait(m.node.stalledUntil, nil)
	}
	err := do()
	m.point()
	return err
}

// Lstat returns attributes that the kernel may have cached for up to a second.
func (m mount) Lstat(name string) (info pmxcfsio.Info, err error) {
	now := m.node.c.loop.Now()
	if kept, ok := m.node.attributes[name]; ok && now < kept.until && !m.Dead() {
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

func fileMode(mode uint32) fs.FileMode {
	info := fs.FileMode(mode & 0o777)
	switch mode & syscall.S_IFMT {
	case syscall.S_IFDIR:
		info |= fs.ModeDir
	case syscall.S_IFLNK:
		info |= fs.ModeSymlink
	}
	return info
}

// Fresh implements [pmxcfsio.Mount].
func (m mount) Fresh(name string) (info pmxcfsio.Info, err error) {
	err = m.call(func() error {
		a, err := m.node.emu.Stat(name)
		if err != nil {
			delete(m.node.attributes, name)
			return err
		}
		info = pmxcfsio.Info{Mode: fileMode(a.Mode), Size: a.Size, ModTime: a.Mtime.Unix()}
		m.node.attributes[name] = attributes{info, m.node.c.loop.Now() + attributesAge}
		return nil
	})
	return info, err
}

// ReadFile implements [pmxcfsio.Mount].
func (m mount) ReadFile(name string) (data []byte, err error) {
	err = m.call(func() error {
		data, err = m.node.emu.Read(name)
		return err
	})
	return data, err
}

// ReadDir implements [pmxcfsio.Mount].
func (m mount) ReadDir(name string) (names []string, err error) {
	err = m.call(func() error {
		if name == "." {
			name = ""
		}
		names, err = m.node.emu.List(name)
		return err
	})
	return names, err
}

// Create implements [pmxcfsio.Mount].
func (m mount) Create(name string, data []byte) error {
	return m.call(func() error {
		if m.node.c.loop.Now() < m.node.writesFailUntil {
			return syscall.ENOSPC // pmxcfs has reached the limit of its size, or of its number of files
		}
		if err := m.node.emu.Create(name); err != nil {
			return err
		}
		for offset := 0; offset < len(data); {
			n, err := m.node.emu.WriteAt(name, data[offset:], int64(offset))
			if err != nil {
				return err
			}
			offset += n
		}
		return nil
	})
}

// Rename implements [pmxcfsio.Mount].
func (m mount) Rename(from, to string) error {
	return m.call(func() error {
		m.node.c.renames++
		defer func() { m.node.c.renames-- }()
		err := m.node.emu.Rename(from, to)
		if err == nil {
			m.node.c.renamed(m.process, from, to)
		}
		return err
	})
}

// Unlink implements [pmxcfsio.Mount].
func (m mount) Unlink(name string) error {
	return m.call(func() error { return m.node.emu.Unlink(name) })
}

// Mkdir implements [pmxcfsio.Mount].
func (m mount) Mkdir(name string) error {
	return m.call(func() error {
		err := m.node.emu.Mkdir(name)
		if err == nil {
			m.node.c.locks.taken(m.process, name)
		}
		return err
	})
}

// Rmdir implements [pmxcfsio.Mount].
func (m mount) Rmdir(name string) error {
	return m.call(func() error {
		lock := m.node.c.locks.held[name]
		if lock != nil && m.node.emu.Quorate() {
			m.node.c.observer.RemovesLock(m.process, name, lock)
		}
		err := m.node.emu.Rmdir(name)
		if err == nil {
			m.node.c.locks.removed(m.process, name, lock)
		}
		return err
	})
}

// Utime implements [pmxcfsio.Mount].
func (m mount) Utime(name string, mtime int64) error {
	return m.call(func() error {
		if mtime != 0 && name == m.node.muting.lock {
			m.node.mute(m.node.muting.unseen)
		}
		err := m.node.emu.Utime(name, time.Unix(mtime, 0))
		delete(m.node.attributes, name)
		if err == nil && mtime != 0 {
			m.node.c.locks.refreshed(m.process, name)
			m.node.c.cue.noteEffect()
		}
		return err
	})
}
