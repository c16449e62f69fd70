package stallfs

import (
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// NewDisk mounts a directory like a local file system with a journal, in which fsync and every change of a directory
// count as writes. The caller must close it.
func NewDisk(backing, path string) (*Mount, error) {
	m := &Mount{Path: path}
	err := m.mount(backing, func(g gated) fuse.RawFileSystem { return journaled{g} })
	return m, err
}

// FailWrites answers writes with an error until it is called with zero. [Mount.Resume] does not end that.
func (m *Mount) FailWrites(failure syscall.Errno) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.writeFailure = failure
}

// journaled passes all changes through [Mount.serve] as writes.
type journaled struct{ gated }

func (j journaled) Fsync(<-chan struct{}, *fuse.FsyncIn) fuse.Status {
	return j.mount.serve(true, func() fuse.Status { return fuse.OK })
}

func (j journaled) Create(_ <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	return j.mount.serve(true, func() fuse.Status { return j.RawFileSystem.Create(nil, in, name, out) })
}

func (j journaled) Mkdir(_ <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return j.mount.serve(true, func() fuse.Status { return j.RawFileSystem.Mkdir(nil, in, name, out) })
}

func (j journaled) Rename(_ <-chan struct{}, in *fuse.RenameIn, from, to string) fuse.Status {
	return j.mount.serve(true, func() fuse.Status { return j.RawFileSystem.Rename(nil, in, from, to) })
}

func (j journaled) Unlink(_ <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return j.mount.serve(true, func() fuse.Status { return j.RawFileSystem.Unlink(nil, in, name) })
}

func (j journaled) SetAttr(_ <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	return j.mount.serve(true, func() fuse.Status { return j.RawFileSystem.SetAttr(nil, in, out) })
}
