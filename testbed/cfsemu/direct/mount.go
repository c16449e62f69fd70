// Package direct connects the client of pmxcfs to an emulated node by function calls, without FUSE.
package direct

import (
	"io/fs"
	"syscall"
	"time"

	"pveha/pmxcfsio"
	"pveha/testbed/cfsemu"
)

// Mount is the file system of a node as a [pmxcfsio.Mount].
type Mount struct {
	*cfsemu.Node
	// WrapWriteError, if set, is applied to the error for a file that was created but not completely written.
	WrapWriteError func(error) error
}

// Lstat implements [pmxcfsio.Mount].
func (m Mount) Lstat(name string) (pmxcfsio.Info, error) {
	a, err := m.Stat(name)
	mode := fs.FileMode(a.Mode & uint32(fs.ModePerm))
	switch a.Mode & syscall.S_IFMT {
	case syscall.S_IFDIR:
		mode |= fs.ModeDir
	case syscall.S_IFLNK:
		mode |= fs.ModeSymlink
	}
	return pmxcfsio.Info{Mode: mode, Size: a.Size, ModTime: a.Mtime.Unix()}, err
}

// Fresh is the same as Lstat, because nothing is cached here.
func (m Mount) Fresh(name string) (pmxcfsio.Info, error) { return m.Lstat(name) }

// ReadFile implements [pmxcfsio.Mount].
func (m Mount) ReadFile(name string) ([]byte, error) {
	if _, err := m.Stat(name); err != nil {
		return nil, err
	}
	return m.Read(name)
}

// ReadDir implements [pmxcfsio.Mount].
func (m Mount) ReadDir(name string) ([]string, error) {
	if name == "." {
		name = ""
	}
	return m.List(name)
}

// Create implements [pmxcfsio.Mount].
func (m Mount) Create(name string, data []byte) error {
	if err := m.Node.Create(name); err != nil {
		return err
	}
	for offset := 0; offset < len(data); {
		n, err := m.WriteAt(name, data[offset:], int64(offset))
		if err != nil && m.WrapWriteError != nil {
			return m.WrapWriteError(err)
		}
		if err != nil {
			return err
		}
		offset += n
	}
	return nil
}

// Utime implements [pmxcfsio.Mount].
func (m Mount) Utime(name string, mtime int64) error {
	return m.Node.Utime(name, time.Unix(mtime, 0))
}
