package pmxcfsio_test

import (
	"context"
	"errors"
	"path"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/pmxcfsio"
	"pveha/pmxcfsio/ipcc"
	"pveha/testbed/cfsemu"
)

const guestFile = "nodes/node1/qemu-server/100.conf"

// emuIPC reads the files of an emulated node.
type emuIPC struct {
	pmxcfsio.IPC
	n *cfsemu.Node
}

func (i emuIPC) ReadFile(_ context.Context, name string) ([]byte, error) {
	data, err := i.n.IPC().Config(name)
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return nil, &ipcc.RequestError{Errno: errno}
	}
	return data, err
}

func (i emuIPC) GuestList(context.Context) ([]byte, error) { return i.n.IPC().GuestList() }

// listedMount counts listings, and lets them fail.
type listedMount struct {
	pmxcfsio.Mount
	listings int
	err      error
}

func (m *listedMount) ReadDir(name string) ([]string, error) {
	m.listings++
	if m.err != nil {
		return nil, m.err
	}
	return m.Mount.ReadDir(name)
}

// reader is a process with an IPC, whose files are replaced by another.
type reader struct {
	*pmxcfsio.FS
	t     *testing.T
	node  *cfsemu.Node
	mount *listedMount
	clock *emuClock
	// finds reports whether a file is there.
	finds func(name string) (bool, error)
}

// eachMethod runs a test with Read, and with Exists.
func eachMethod(t *testing.T, test func(*testing.T, *reader)) {
	t.Helper()
	for _, look := range []string{"Read", "Exists"} {
		t.Run(look, func(t *testing.T) {
			e := newEmu(t, "node1", "node2")
			r := &reader{t: t, node: e.Node("node1"), mount: &listedMount{Mount: emuMount(e.Node("node1"))}}
			r.FS, r.clock = e.processOn(r.mount, emuIPC{n: r.node})
			r.finds = func(name string) (bool, error) {
				if look == "Exists" {
					return r.Exists(ctx, name)
				}
				_, err := r.Read(ctx, name)
				if errors.Is(err, pmxcfsio.ErrAbsent) {
					return false, nil
				}
				return err == nil, err
			}
			test(t, r)
		})
	}
}

// beginReplacing makes the first rename of a replacement. The second comes after so many pauses of
// the reader.
func (r *reader) beginReplacing(name string, pauses int) {
	r.t.Helper()
	tmp, hidden := name+".tmp.17", path.Join(path.Dir(name), ".fuse_hidden0000000400000001")
	require.NoError(r.t, r.node.Write(tmp, []byte("new")))
	require.NoError(r.t, r.node.Rename(name, hidden))
	r.clock.sleep = func(d time.Duration) {
		r.clock.manual.Advance(d)
		pauses--
		if pauses == 0 {
			require.NoError(r.t, r.node.Rename(tmp, name))
			require.NoError(r.t, r.node.Unlink(hidden))
		}
	}
}

func (r *reader) requireFound(name string, want bool) {
	r.t.Helper()
	found, err := r.finds(name)
	require.NoError(r.t, err)
	require.Equal(r.t, want, found, name)
}

func TestIPCDoesNotCallAReplacedFileAbsent(t *testing.T) {
	eachMethod(t, func(t *testing.T, r *reader) {
		for _, name := range []string{statusFile, guestFile} {
			require.NoError(t, r.node.Write(name, []byte("old")))
			for _, pauses := range []int{1, 150} { // the first poll, and one that has found the file before
				r.beginReplacing(name, pauses)
				r.requireFound(name, true)
			}
			r.beginReplacing(name, -1)
			for range 2 {
				_, err := r.finds(name)
				require.ErrorIs(t, err, pmxcfsio.ErrTimeout)
			}
		}
	})
}

func TestFileThatStaysAbsentIsListedOnce(t *testing.T) {
	eachMethod(t, func(t *testing.T, r *reader) {
		for range 5 {
			r.requireFound(statusFile, false)
		}
		require.Equal(t, 1, r.mount.listings)
	})
}

func TestAbsenceEndsWhenTheFileIsSeenOrMade(t *testing.T) {
	eachMethod(t, func(t *testing.T, r *reader) {
		for name, appear := range map[string]func(name string){
			"ha/seen": func(name string) {
				require.NoError(t, r.node.Write(name, []byte("old")))
				r.requireFound(name, true)
			},
			"ha/written": func(name string) { require.NoError(t, r.Write(ctx, name, []byte("old"))) },
			"ha/moved": func(name string) {
				require.NoError(t, r.node.Write("ha/other", []byte("old")))
				require.NoError(t, r.Rename(ctx, "ha/other", name))
			},
		} {
			r.requireFound(name, false)
			appear(name)
			r.beginReplacing(name, 1)
			r.requireFound(name, true)
		}
	})
}

func TestReplacedConfiguration(t *testing.T) {
	// Writes that hang make a replacement long, and can keep a listing from being made.
	t.Run("no absence begins without a listing", func(t *testing.T) {
		eachMethod(t, func(t *testing.T, r *reader) {
			r.requireFound(pmxcfsio.GroupsFile, false)
			r.mount.err = pmxcfsio.ErrTimeout
			for range 2 {
				_, err := r.finds(statusFile)
				require.ErrorIs(t, err, pmxcfsio.ErrTimeout)
			}
			r.requireFound(pmxcfsio.GroupsFile, false)
		})
	})

	t.Run("guest stays in the list while its configuration is replaced", func(t *testing.T) {
		eachMethod(t, func(t *testing.T, r *reader) {
			listed := func() bool {
				guests, err := r.Guests(ctx)
				require.NoError(t, err)
				return guests.ByID[100].Node == "node1"
			}
			require.NoError(t, r.node.Write(guestFile, []byte("old")))
			require.True(t, listed())
			r.beginReplacing(guestFile, 3)
			require.True(t, listed())
			require.NoError(t, r.node.Unlink(guestFile))
			require.False(t, listed())
		})
	})
}

func TestGuestThatWasFoundElsewhereMayHaveMoved(t *testing.T) {
	const before = "nodes/node2/qemu-server/100.conf"
	eachMethod(t, func(t *testing.T, r *reader) {
		require.NoError(t, r.node.Write(before, []byte("old")))
		r.requireFound(before, true)
		require.NoError(t, r.node.Rename(before, guestFile))
		r.beginReplacing(guestFile, 1)
		r.requireFound(guestFile, true)
	})
}
