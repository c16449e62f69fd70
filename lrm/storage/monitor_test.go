package storage

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/lrm/internal/diskstate"
	"pveha/node/storageprobe"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
	"pveha/testbed/kit/stallfs"
)

// testNode is node1. The HA guest vm:100 has its disk on the storage "a", and only a CD on "iso".
type testNode struct {
	*Monitor
	t        *testing.T
	now      time.Time
	fresh    bool // pvestatd reports "a"
	running  []ha.SID
	usageErr error
	version  int64                   // of the configuration of vm:100
	disk     atomic.Pointer[ha.Disk] // what the test of the disk of vm:100 finds; nil for nothing
	watches  atomic.Int32            // how many such tests run
	testing  atomic.Int32            // how many of them may send requests
}

func newTestNode(t *testing.T, section, answer string) *testNode {
	n := &testNode{t: t, now: time.Unix(1e9, 0)}
	n.Monitor = NewMonitor(MonitorConfig{
		Node: "node1", Cluster: n, Action: []string{"sh", "-c", "echo " + answer},
		WatchDisks: n.watchDisks,
		Probe:      storageprobe.Config{LockDir: t.TempDir()},
		Processes:  func() ([]ha.SID, error) { return n.running, nil },
		Files: &fake.Files{Text: map[string]string{
			"storage.cfg":                      section + "\n\nnfs: iso\n",
			store.ResourcesFile:                "vm: 100\n",
			"nodes/node2/qemu-server/100.conf": "scsi0: a:vm-100-disk-0,size=1G\nide2: iso:iso/x.iso,media=cdrom\n",
		}},
	})
	t.Cleanup(func() { n.setProbes(nil) })
	return n
}

func (n *testNode) watchDisks(ctx context.Context, _ ha.SID, _ string, access diskstate.Access, report func(ha.Disk, bool)) {
	if access == diskstate.MayTest {
		n.testing.Add(1)
		defer n.testing.Add(-1)
	}
	n.watches.Add(1)
	defer n.watches.Add(-1)
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		disk := n.disk.Load()
		report(*cmp.Or(disk, &ha.Disk{}), disk != nil)
	}
}

func (n *testNode) Guests(context.Context) (store.Guests, error) {
	return store.Guests{ByID: map[uint32]store.Guest{100: {Node: "node2", Version: n.version}}}, nil
}

func (n *testNode) Usage(context.Context) (map[string]store.UsageRow, error) {
	if n.usageErr != nil {
		return nil, n.usageErr
	}
	sent := n.now.Unix() - 100
	if n.fresh {
		sent = n.now.Unix()
	}
	return map[string]store.UsageRow{"pve-storage-9.0/node1/a": {strconv.FormatInt(sent, 10)}}, nil
}

// tick advances the clock, and returns the fault of "a", "works" or "unknown".
func (n *testNode) tick() string {
	n.now = n.now.Add(checkInterval)
	n.step(n.t.Context(), n.now)
	if condition, known := n.Conditions().Storages["a"]; known {
		return cmp.Or(condition.Fault, "works")
	}
	return "unknown"
}

func TestMountIsProbedOnlyWithoutFreshFigures(t *testing.T) {
	mount := stallfs.New(t, t.TempDir())
	n := newTestNode(t, "nfs: a\n\tpath "+mount.Path, "")
	n.cfg.Probe.Timeout = 50 * time.Millisecond
	await.True(t, "the probe", func() bool { return n.tick() == "works" })
	require.Len(t, n.probes, 1)
	mount.Stall()
	await.True(t, "the fault", func() bool { return n.tick() == mount.Path+" does not answer" })
	require.Len(t, n.Changed(), 1)
	mount.Resume()
	await.True(t, "the answer", func() bool { return n.tick() == "works" })
	n.fresh = true
	require.Equal(t, "unknown", n.tick())
	require.Empty(t, n.probes)
}

func TestMonitorFaults(t *testing.T) {
	for _, c := range []struct{ section, answer, unused, inUse string }{
		{"rbd: a", "done active", "works", "works"},
		{"rbd: a", "done failed", "its status query fails", "its status query fails"},
		{"lvm: a", "done inactive", "unknown", "it is not active"},
		{"nfs: a", "", "unknown", "/mnt/pve/a is not mounted"},
		{"nvmeof: a", "done inactive", "unknown", "it is not active"},
		{"dir: a\n\tpath /etc", "", "works", "works"},
	} {
		n := newTestNode(t, c.section, c.answer)
		require.Equal(t, "unknown", n.tick())
		await.True(t, "the probe", func() bool { return n.probes["a"].Latest().Known })
		require.Contains(t, []string{"works", "unknown"}, n.tick(), "one failure is not enough")
		n.tick()
		require.Equal(t, c.unused, n.tick(), c)
		n.running = []ha.SID{"vm:100"}
		require.Equal(t, c.inUse, n.tick(), c)
	}
	require.Zero(t, judgeStatus("error Can't locate PVE/Storage.pm\n", false))
}

func TestReplicasArePublished(t *testing.T) {
	n := newTestNode(t, "", "")
	n.cfg.ReplicationState = filepath.Join(t.TempDir(), "state")
	require.NoError(t, os.WriteFile(n.cfg.ReplicationState, []byte(`{"100":{"local/node3":{"last_sync":7}}}`), 0o600))
	n.tick()
	require.Equal(t, ha.Replica{LastSync: 7}, n.Conditions().Replicas["100"]["node3"])

	require.NoError(t, os.WriteFile(n.cfg.ReplicationState, []byte(`{"100":`), 0o600))
	n.nextCheck = time.Time{}
	n.tick()
	require.Contains(t, n.Conditions().ReplicationFault, "is damaged")
}
