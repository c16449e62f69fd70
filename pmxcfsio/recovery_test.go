package pmxcfsio_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
	"pveha/testbed/cfsemu"
)

// countedMount counts the names that a mount is asked for or lists.
type countedMount struct {
	pmxcfsio.Mount
	names *atomic.Int64
}

func (m countedMount) Fresh(name string) (pmxcfsio.Info, error) {
	m.names.Add(1)
	return m.Mount.Fresh(name)
}

func (m countedMount) ReadDir(name string) ([]string, error) {
	names, err := m.Mount.ReadDir(name)
	m.names.Add(int64(len(names)))
	return names, err
}

// withGuests returns a cluster in which node3 has some guests to recover, and node1 the others.
func withGuests(t testing.TB, lost, others int) *bed {
	b := newBed(t, cfsemu.NewManualClock(time.Unix(1_800_000_000, 0)), time.Second)
	node := b.Node("node2")
	for _, dir := range []string{"nodes", "nodes/node1", "nodes/node3", "nodes/node1/qemu-server", "nodes/node3/qemu-server"} {
		_ = node.Mkdir(dir) // it may exist
	}
	for i := range lost + others {
		on := "node1"
		if i < lost {
			on = "node3"
		}
		require.NoError(t, node.Write(fmt.Sprintf("nodes/%s/qemu-server/%d.conf", on, 100+i), []byte("cores: 1\n")))
	}
	return b
}

func recoverGuests(t testing.TB, f *pmxcfsio.FS, lost int, from, to string) {
	for i := range lost {
		sid := ha.SID(fmt.Sprint("vm:", 100+i))
		_, err := guest.RemoveLocks(t.Context(), f, sid, []string{"backup"}, from)
		require.NoError(t, err)
		require.NoError(t, guest.Steal(t.Context(), f, sid, from, to))
	}
}

func TestRecoveryCostsTheSameAmongManyGuests(t *testing.T) {
	const lost = 10
	for name, withIPC := range map[string]bool{"IPC": true, "mount": false} {
		t.Run(name, func(t *testing.T) {
			b := withGuests(t, lost, 300)
			var names atomic.Int64
			cfg := pmxcfsio.Config{Root: b.mounts.Path("node2"), Clock: bedClock{b.clock}, Mount: countedMount{b.gated("node2"), &names}}
			if withIPC {
				cfg.IPC = b.client(t, "node2")
			}
			f, err := pmxcfsio.New(cfg)
			require.NoError(t, err)
			recoverGuests(t, f, lost, "node3", "node1")
			require.LessOrEqual(t, names.Load(), int64(2*lost))

			// The kernel still has the names of both directories when another node moves the guest back.
			require.NoError(t, b.Node("node1").Rename("nodes/node1/qemu-server/100.conf", "nodes/node3/qemu-server/100.conf"))
			for on, want := range map[string]bool{"node1": false, "node3": true} {
				there, err := f.Exists(t.Context(), "nodes/"+on+"/qemu-server/100.conf")
				require.NoError(t, err)
				require.Equal(t, want, there, on)
			}
			require.ErrorContains(t, guest.Steal(t.Context(), f, "vm:100", "node1", "node3"), "No such file")
		})
	}
}

// The configurations of 100 guests are moved, on the emulated pmxcfs behind FUSE.
func BenchmarkRecovery(b *testing.B) {
	for _, guests := range []int{1000, 10_000} {
		b.Run(fmt.Sprint("guests=", guests), func(b *testing.B) {
			const lost = 100
			bed := withGuests(b, lost, guests-lost)
			f := bed.fs(b, "node2", bed.client(b, "node2"))
			for b.Loop() {
				recoverGuests(b, f, lost, "node3", "node1")
				b.StopTimer()
				recoverGuests(b, f, lost, "node1", "node3")
				b.StartTimer()
			}
		})
	}
}
