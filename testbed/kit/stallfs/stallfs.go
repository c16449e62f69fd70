// Package stallfs mounts a directory through FUSE, and lets a test stall it like a storage that is unreachable.
//
// The kernel waits uninterruptibly for a request that the server has read (fs/fuse/dev.c, request_wait_answer), so
// processes on a stalled mount really cannot be killed. The test process itself must not open files in the mount.
package stallfs

import (
	"os"
	"sync"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"github.com/stretchr/testify/require"
)

// Mount is a mounted directory.
type Mount struct {
	Path string

	mu      sync.Mutex
	stalled chan struct{} // closed at the end of the stall; nil without one
	all     bool          // not only writes are stalled
	failure syscall.Errno
	waiting int
	evicted bool

	writeFailure syscall.Errno
}

// New mounts a directory until the end of the test.
func New(t *testing.T, backing string) *Mount {
	if _, err := os.Stat("/dev/fuse"); err != nil || os.Geteuid() != 0 {
		t.Skip("mounting needs root and /dev/fuse")
	}
	m := &Mount{Path: t.TempDir()}
	require.NoError(t, m.mount(backing, func(g gated) fuse.RawFileSystem { return g }))
	t.Cleanup(func() { _ = m.Close() }) // the test may have unmounted it
	return m
}

func (m *Mount) mount(backing string, wrap func(gated) fuse.RawFileSystem) error {
	root, err := fs.NewLoopbackRoot(backing)
	if err != nil {
		return err
	}
	server, err := fuse.NewServer(wrap(gated{fs.NewNodeFS(root, &fs.Options{}), m}), m.Path, &fuse.MountOptions{
		DirectMountStrict: true, AllowOther: true, DisableXAttrs: true,
		DisabledCapabilities: fuse.CAP_PASSTHROUGH, ExtraCapabilities: fuse.CAP_ASYNC_DIO,
	})
	if err != nil {
		return err
	}
	go server.Serve()
	return nil
}

// Close ends a stall and unmounts the directory.
func (m *Mount) Close() error {
	m.Resume()
	return syscall.Unmount(m.Path, syscall.MNT_DETACH|syscall.MNT_FORCE)
}

// Stall makes calls of open, read, write, fsync and statfs wait.
func (m *Mount) Stall() { m.stall(true) }

// StallWrites makes only writes wait, so that later requests overtake them.
func (m *Mount) StallWrites() { m.stall(false) }

func (m *Mount) stall(all bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = all
	if m.stalled == nil {
		m.stalled = make(chan struct{})
	}
}

// Resume executes the waiting requests and all later ones.
func (m *Mount) Resume() { m.Fail(0) }

// Fail answers the waiting requests and all later ones with an error.
func (m *Mount) Fail(failure syscall.Errno) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failure = failure
	m.evicted = false
	if m.stalled != nil {
		close(m.stalled)
		m.stalled = nil
	}
}

// Evict makes every request fail with ESHUTDOWN, except for statfs. That is how ceph-fuse 16.2 behaves after the
// metadata server has evicted it.
func (m *Mount) Evict() {
	m.Fail(syscall.ESHUTDOWN)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.evicted = true
}

func (m *Mount) isEvicted() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.evicted
}

// Waiting returns the number of requests that were stalled and are not complete.
func (m *Mount) Waiting() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.waiting
}

func (m *Mount) serve(isWrite bool, request func() fuse.Status) fuse.Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	if stalled := m.stalled; stalled != nil && (isWrite || m.all) {
		m.waiting++
		m.mu.Unlock()
		<-stalled
		m.mu.Lock()
		m.waiting--
	}
	if m.failure != 0 {
		return fuse.Status(m.failure)
	}
	if isWrite && m.writeFailure != 0 {
		return fuse.Status(m.writeFailure)
	}
	return request()
}

// gated passes requests through [Mount.serve], and ignores interrupts.
type gated struct {
	fuse.RawFileSystem
	mount *Mount
}

func (g gated) Open(_ <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	in.Flags &^= syscall.O_DIRECT // the buffers of the server are not aligned
	return g.mount.serve(false, func() fuse.Status { return g.RawFileSystem.Open(nil, in, out) })
}

func (g gated) OpenDir(_ <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	return g.mount.serve(false, func() fuse.Status { return g.RawFileSystem.OpenDir(nil, in, out) })
}

func (g gated) Read(_ <-chan struct{}, in *fuse.ReadIn, buffer []byte) (result fuse.ReadResult, status fuse.Status) {
	status = g.mount.serve(false, func() fuse.Status {
		result, status = g.RawFileSystem.Read(nil, in, buffer)
		return status
	})
	return result, status
}

func (g gated) Writev(_ <-chan struct{}, in *fuse.WriteIn, data [][]byte) (written uint32, status fuse.Status) {
	status = g.mount.serve(true, func() fuse.Status {
		written, status = g.RawFileSystem.Writev(nil, in, data)
		return status
	})
	return written, status
}

func (g gated) Fsync(<-chan struct{}, *fuse.FsyncIn) fuse.Status {
	return g.mount.serve(false, func() fuse.Status { return fuse.OK })
}

func (g gated) StatFs(_ <-chan struct{}, in *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	if g.mount.isEvicted() {
		return g.RawFileSystem.StatFs(nil, in, out)
	}
	return g.mount.serve(false, func() fuse.Status { return g.RawFileSystem.StatFs(nil, in, out) })
}
