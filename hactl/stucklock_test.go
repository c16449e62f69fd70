package hactl_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/commands"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/version"
)

// withLockedConfig returns a cluster in which the lock of the configuration was taken some time ago. The master
// on node1 has been silent since then, and the guest on node2 waits for its recovery.
func withLockedConfig(t *testing.T, age time.Duration, masterVersion string) (m *mounted, taken time.Time) {
	m = mountCluster(t)
	files := m.cluster.Node("node1")
	taken = time.Now().Add(-age)
	require.NoError(t, m.cluster.StepClock("node1", taken.Sub(m.clock.Now())))
	require.NoError(t, files.Mkdir("priv/lock"))
	require.NoError(t, files.Mkdir("priv/lock/domain-ha"))
	m.write("nodes/node2/qemu-server/100.conf", "")
	m.write(store.ResourcesFile, "vm: 100\n")
	manager := &ha.ManagerStatus{
		MasterNode: "node1", Timestamp: ha.Epoch(taken.Unix()), Proofs: &ha.Proofs{},
		NodeStatus:    map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeFence},
		ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": {State: ha.Fence, Node: "node2", UID: "u"}},
	}
	m.write(store.ManagerStatusFile, string(manager.Encode()))
	lrm := &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: ha.Epoch(time.Now().Unix()), Version: masterVersion}
	for _, node := range []string{"node1", "node2"} {
		m.write(store.LRMStatusFile(node), string(lrm.Encode()))
	}
	return m, taken
}

// printed returns the output of a command, whatever its exit status.
func (m *mounted) printed(args ...string) string {
	stdout, _, _ := m.run("node1", "", args...)
	return stdout
}

func TestStuckLockReport(t *testing.T) {
	t.Run("stuck lock is named with its time and a remedy", func(t *testing.T) {
		m, taken := withLockedConfig(t, 10*time.Minute, version.Number)
		status := m.printed("status")
		require.Regexp(t, `(?m)^lock domain-ha \(held since .*`+taken.Format(time.TimeOnly)+`.*\nremedy .*-mmin \+2 -delete`, status)
		require.NotContains(t, status, "neither fences", "this master has another reason to be silent")
		require.Contains(t, m.printed("status", "--check"), "lock is stuck: domain-ha")

		var report commands.StatusReport
		require.NoError(t, json.Unmarshal([]byte(m.printed("status", "--json")), &report))
		require.Equal(t, taken.Unix(), report.StuckLock.Since)
		require.Equal(t, ha.WaitMaster, report.Services[0].Delay.Reason)
	})

	t.Run("older master is said to wait for a stuck lock", func(t *testing.T) {
		m, _ := withLockedConfig(t, 10*time.Minute, "")
		status := m.printed("status")
		require.Contains(t, status, "the master on node1 neither fences nor recovers")
		require.Contains(t, status, "delayed vm:100 (node2, waiting for the lock 'domain-ha'")
		require.NotContains(t, status, "clocks")
	})

	t.Run("lock in use is not named", func(t *testing.T) {
		m, _ := withLockedConfig(t, -time.Hour, "") // so that a slow machine does not let it age
		require.NotContains(t, m.printed("status"), "domain-ha")
	})
}
