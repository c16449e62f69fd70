package cfsemu

import (
	"errors"
	"syscall"
	"time"
)

// exists does the lookup that the kernel does before it asks pmxcfs for a change.
func (v *vfs) exists(name string) (Attr, bool) {
	a, errno := v.attr(name)
	return a, errno == 0
}

// Create creates an empty file, like open(O_CREAT|O_EXCL).
func (n *Node) Create(name string) error {
	return n.do(OpCreate, name, func(name string, _ faultHit) syscall.Errno {
		if _, there := n.pmxcfs.vfs.exists(name); there {
			return syscall.EEXIST
		}
		return n.pmxcfs.change(&message{kind: msgCreate, path: name})
	})
}

// WriteAt writes a part of a file, at most [WriteSize] bytes, because the kernel splits
// larger writes. It returns the number of bytes written.
func (n *Node) WriteAt(name string, data []byte, offset int64) (int, error) {
	written := 0
	err := n.do(OpWrite, name, func(name string, hit faultHit) syscall.Errno {
		if _, ok := virtualModes[name]; ok {
			var errno syscall.Errno
			written, errno = n.pmxcfs.vfs.writeVirtual(name, data, offset)
			return errno
		}
		if hit.limit >= 0 && hit.limit < int64(len(data)) {
			data = data[:hit.limit]
		}
		if len(data) == 0 {
			return 0 // the kernel never sends such a write
		}
		stored := append([]byte(nil), data[:min(len(data), WriteSize)]...)
		errno := n.pmxcfs.change(&message{kind: msgWrite, path: name, data: stored, offset: uint32(offset)})
		if errno == 0 {
			written = len(stored)
		}
		return errno
	})
	return written, err
}

// Truncate sets the size of a file. The size has 32 bits.
func (n *Node) Truncate(name string, size int64) error {
	return n.do(OpTruncate, name, func(name string, _ faultHit) syscall.Errno {
		if _, ok := virtualModes[name]; ok {
			if name == DebugFile {
				return 0
			}
			return syscall.EIO
		}
		a, there := n.pmxcfs.vfs.exists(name)
		if !there {
			return syscall.ENOENT
		}
		if a.IsDir() {
			return syscall.EISDIR
		}
		return n.pmxcfs.change(&message{kind: msgWrite, path: name, offset: uint32(size), cut: true})
	})
}

// Write creates or truncates a file and writes it, like open(O_CREAT|O_TRUNC), write
// and close. This is not atomic.
func (n *Node) Write(name string, data []byte) error {
	_, err := n.Stat(name)
	switch {
	case err == nil:
		err = n.Truncate(name, 0)
	case errors.Is(err, syscall.ENOENT):
		err = n.Create(name)
	}
	for offset := 0; err == nil && offset < len(data); {
		var written int
		written, err = n.WriteAt(name, data[offset:], int64(offset))
		if err == nil && written == 0 {
			err = syscall.EIO
		}
		offset += written
	}
	return err
}

// Replace writes a new file beside name and renames it to name.
func (n *Node) Replace(name string, data []byte) error {
	temporary := name + ".tmp.1"
	if err := n.Write(temporary, data); err != nil {
		return err
	}
	return n.Rename(temporary, name)
}

// Mkdir creates a directory. Directly below priv/lock this takes a lock.
func (n *Node) Mkdir(name string) error {
	return n.do(OpMkdir, name, func(name string, _ faultHit) syscall.Errno {
		if _, there := n.pmxcfs.vfs.exists(name); there {
			return syscall.EEXIST
		}
		return n.pmxcfs.change(&message{kind: msgMkdir, path: name})
	})
}

// Rmdir removes an empty directory. Any node can remove a lock, not only its owner.
func (n *Node) Rmdir(name string) error {
	return n.do(OpRmdir, name, func(name string, _ faultHit) syscall.Errno {
		a, there := n.pmxcfs.vfs.exists(name)
		switch {
		case !there:
			return syscall.ENOENT
		case !a.IsDir():
			return syscall.ENOTDIR
		case name == "":
			return syscall.EBUSY
		}
		return n.pmxcfs.change(&message{kind: msgDelete, path: name})
	})
}

// Unlink removes a file.
func (n *Node) Unlink(name string) error {
	return n.do(OpUnlink, name, func(name string, _ faultHit) syscall.Errno {
		a, there := n.pmxcfs.vfs.exists(name)
		switch {
		case !there:
			return syscall.ENOENT
		case a.IsDir():
			return syscall.EISDIR
		case special(name):
			return syscall.EACCES
		}
		return n.pmxcfs.change(&message{kind: msgDelete, path: name})
	})
}

// Rename moves a file or an empty directory.
func (n *Node) Rename(from, to string) error {
	return n.do(OpRename, to, func(to string, _ faultHit) syscall.Errno {
		from := n.pmxcfs.vfs.resolve(from)
		a, there := n.pmxcfs.vfs.exists(from)
		if !there {
			return syscall.ENOENT
		}
		if from == to {
			return 0
		}
		if b, there := n.pmxcfs.vfs.exists(to); there {
			switch {
			case a.IsDir() && !b.IsDir():
				return syscall.ENOTDIR
			case !a.IsDir() && b.IsDir():
				return syscall.EISDIR
			}
		}
		if special(from) || special(to) || from == "" {
			return syscall.EACCES
		}
		return n.pmxcfs.change(&message{kind: msgRename, path: from, to: to})
	})
}

// Utime sets the time of a file or directory, in seconds with 32 bits. For a lock this is
// the refresh; the time 0 requests that an expired lock is removed.
func (n *Node) Utime(name string, mtime time.Time) error {
	return n.do(OpUtime, name, func(name string, _ faultHit) syscall.Errno {
		return n.pmxcfs.vfs.setTime(name, uint32(mtime.Unix()))
	})
}

// Touch is Utime with the current time of the node.
func (n *Node) Touch(name string) error {
	return n.do(OpUtime, name, func(name string, _ faultHit) syscall.Errno {
		return n.pmxcfs.vfs.setTime(name, n.wall())
	})
}

func (v *vfs) setTime(name string, mtime uint32) syscall.Errno {
	if _, there := v.exists(name); !there {
		return syscall.ENOENT
	}
	if special(name) || name == "" {
		return syscall.EACCES
	}
	return v.pmxcfs.utime(name, mtime)
}
