package node_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/lrm/pve"
	"pveha/node"
	"pveha/testbed/cfsemu"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
	"pveha/testbed/nodes"
)

func TestEvents(t *testing.T) {
	// A status that is replaced without a rename is empty for a moment.
	t.Run("empty status is read again", func(t *testing.T) {
		status := (&ha.ManagerStatus{MasterNode: "node2", Timestamp: 5}).Encode()
		w := nodes.New(t)
		n := w.Cluster.Node("node1")
		require.NoError(t, n.Replace(store.ManagerStatusFile, status))
		for _, c := range []struct {
			node string
			skip int
			want string
		}{
			{"node1", 2, "node2"},
			{"node2", node.EmptyRereads + 1, ""},      // as if HA had never run
			{"node1", node.EmptyRereads + 1, "node2"}, // except for a node that has read it before
		} {
			_, err := w.Cluster.Inject(cfsemu.Fault{
				Node: c.node, Op: cfsemu.OpIPC, Path: "get_config/ha/manager_status", Kind: cfsemu.FaultTruncate, Count: c.skip,
			})
			require.NoError(t, err)
			s, err := w.LRM(c.node).ReadManagerStatus()
			require.NoError(t, err)
			require.Equal(t, c.want, s.MasterNode)
			w.Cluster.ClearFaults()
		}
	})

	// The loss of quorum is logged with its possible reason, and kept for the next start.
	t.Run("loss of quorum is reported with its reason", func(t *testing.T) {
		w := nodes.New(t)
		cfg := w.Config("node1")
		env, err := pve.New(pve.Config{Config: cfg})
		require.NoError(t, err)
		t.Cleanup(env.Close)
		require.True(t, env.Quorate())
		require.True(t, env.TakeAgentLock())
		wd, err := env.OpenWatchdog()
		require.NoError(t, err)
		env.SetLinksDown(map[string]time.Time{"eno1": w.Clock.Now()})
		require.NoError(t, w.Cluster.Partition("node1"))
		require.True(t, env.Refresh())
		require.False(t, env.Quorate())
		require.False(t, env.Quorate())
		require.False(t, env.TakeAgentLock())
		require.Equal(t, []string{
			"successfully acquired lock 'ha_agent_node1_lock'", "watchdog active",
			"this node has no quorum, network link 'eno1' is down",
			"lost lock 'ha_agent_node1_lock - cfs lock update failed - Permission denied",
		}, w.Log.Texts())
		env.WaitForDisk(await.Limit)

		var lines fake.Journal
		cfg.Log = lines.Log
		next, err := pve.New(pve.Config{Config: cfg})
		require.NoError(t, err)
		t.Cleanup(next.Close)
		next.Node.ReportReset()
		next.WaitForDisk(await.Limit)
		require.Empty(t, lines.Texts(), "the machine was not reset")
		file := filepath.Join(cfg.StateDir, "lrm-fence.json")
		record, err := os.ReadFile(file)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, bytes.Replace(record, []byte(`"boot":"`), []byte(`"boot":"another `), 1), 0o600))
		next.Node.ReportReset()
		next.WaitForDisk(await.Limit)
		require.Len(t, lines.Texts(), 1)
		for _, part := range []string{"link 'eno1' down at ", "quorum lost at ", "lock 'ha_agent_node1_lock' lost at "} {
			require.Contains(t, lines.Texts()[0], part)
		}
		require.NoError(t, wd.Close())
	})

	// A lost watchdog is opened again, and this is logged.
	t.Run("lost watchdog is reported", func(t *testing.T) {
		w := nodes.New(t)
		m := w.Machines["node1"]
		wd, err := m.LRM.OpenWatchdog()
		require.NoError(t, err)
		m.Mux.Look()
		m.Mux.Stop()
		w.Advance(10)
		require.Error(t, wd.Update())
		m.Mux.Start()
		require.NoError(t, wd.Update())
		require.True(t, w.Log.Has("connection to watchdog-mux was lost ("), w.Log.Texts())
		w.Advance(10)
		require.NoError(t, wd.Close())
		require.True(t, w.Log.Has("watchdog closed (disabled)"))
	})

	t.Run("environment needs a node and files", func(t *testing.T) {
		_, err := node.New(node.Config{}, node.CRM)
		require.ErrorContains(t, err, "name of the local node")
		_, err = node.New(node.Config{Node: "node1"}, node.LRM)
		require.ErrorContains(t, err, "cluster file system")
	})
}
