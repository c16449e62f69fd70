package storage

import (
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/ha"
	"pveha/testbed/kit/await"
)

var hungDisk = ha.Disk{Storage: "a", Fault: "requests to its disk scsi0 hang"}

func TestDiskTests(t *testing.T) {
	t.Run("disks of guests decide about a failing probe", func(t *testing.T) {
		const fault = "its status query fails"
		n := newTestNode(t, "lvm: a", "done failed")
		n.running = []ha.SID{"vm:100", "vm:999"}
		await.True(t, "the fault", func() bool { return n.tick() == fault })
		require.Empty(t, n.Conditions().Disks, "the probe is no evidence about a guest")

		n.disk.Store(&ha.Disk{Storage: "a"})
		await.True(t, "the withdrawal", func() bool { return n.tick() == "unknown" })
		require.Empty(t, n.Conditions().Disks)

		n.disk.Store(&hungDisk)
		await.True(t, "the confirmation", func() bool { return n.tick() == fault })
		require.Equal(t, map[ha.SID]ha.Disk{"vm:100": hungDisk}, n.Conditions().Disks)
		require.EqualValues(t, 1, n.watches.Load())

		n.fresh = true
		require.Equal(t, "unknown", n.tick())
		require.Empty(t, n.Conditions().Disks)
		await.True(t, "the end of the test", func() bool { return n.watches.Load() == 0 })
	})

	t.Run("only move-after allows requests", func(t *testing.T) {
		n := newTestNode(t, "rbd: a", "done failed")
		n.running = []ha.SID{"vm:100"}
		for _, step := range []struct {
			name    string
			policy  *hacfg.Policy
			testing int32
		}{
			{"no policy", nil, 0},
			{"move-after 30", &hacfg.Policy{MoveAfter: new(ha.Seconds(30))}, 1},
			{"move-after 0", &hacfg.Policy{MoveAfter: new(ha.Seconds(0))}, 0},
			{"move-after 1", &hacfg.Policy{MoveAfter: new(ha.Seconds(1))}, 1},
			{"a policy without it", &hacfg.Policy{}, 0},
		} {
			n.SetPolicies(&policy.Applied{Health: map[ha.SID]*hacfg.Policy{"vm:100": step.policy}})
			await.True(t, step.name, func() bool {
				n.tick()
				return n.watches.Load() == 1 && n.testing.Load() == step.testing
			})
		}
	})

	t.Run("confirmed fault outlasts checks without a result", func(t *testing.T) {
		const fault = "its status query fails"
		answer := filepath.Join(t.TempDir(), "answer")
		require.NoError(t, os.WriteFile(answer, []byte("done failed"), 0o600))
		n := newTestNode(t, "rbd: a", "$(cat "+answer+")")
		n.running = []ha.SID{"vm:100"}
		n.disk.Store(&hungDisk)
		await.True(t, "the confirmation", func() bool { return n.tick() == fault && len(n.Conditions().Disks) > 0 })

		require.NoError(t, os.Remove(answer))
		await.True(t, "a check without a result", func() bool {
			require.Equal(t, fault, n.tick())
			return !n.probes["a"].Latest().Known
		})
		require.Equal(t, fault, n.tick())
		n.usageErr = os.ErrDeadlineExceeded
		require.Equal(t, fault, n.tick())

		n.disk.Store(nil)
		await.True(t, "the end of the fault", func() bool { return n.tick() == "unknown" })
	})

	t.Run("hung disk is no fault of a node that reaches the storage", func(t *testing.T) {
		n := newTestNode(t, "rbd: a", "done active")
		n.running = []ha.SID{"vm:100"}
		n.disk.Store(&hungDisk)
		await.True(t, "the probe", func() bool {
			require.Empty(t, n.Conditions().Disks)
			return n.tick() == "works"
		})
	})

	t.Run("portal of ISCSI direct is probed despite fresh figures", func(t *testing.T) {
		portal, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer portal.Close()
		n := newTestNode(t, "iscsidirect: a\n\tportal "+portal.Addr().String(), "done active")
		n.fresh = true
		await.True(t, "the probe", func() bool { return n.tick() == "works" })
		require.NoError(t, portal.Close())
		await.True(t, "the fault", func() bool { return n.tick() == "its portal "+portal.Addr().String()+" is not reachable" })
	})

	t.Run("next check is due when the figures become stale", func(t *testing.T) {
		n := newTestNode(t, "rbd: a", "done active")
		const age = 100 * time.Second // of the figures of a test node
		sent := n.now.Add(-age)
		n.step(t.Context(), sent.Add(freshAge-time.Second))
		require.Empty(t, n.probes)
		n.step(t.Context(), sent.Add(freshAge))
		require.Len(t, n.probes, 1)
	})
}

func TestPortalAddresses(t *testing.T) {
	for portal, want := range map[string]string{
		"san": "san:3260", "192.0.2.1:3261": "192.0.2.1:3261", "2001:db8::1": "[2001:db8::1]:3260",
		"[2001:db8::1]": "[2001:db8::1]:3260", "[2001:db8::1]:3261": "[2001:db8::1]:3261",
	} {
		require.Equal(t, want, newPortalProbe(portal).address)
	}
	require.False(t, isUnreachable(&net.OpError{Err: &net.DNSError{IsTimeout: true}}))
}
