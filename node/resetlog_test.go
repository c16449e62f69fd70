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
	"pveha/testbed/cfsemu"
	"pveha/testbed/kit/await"
	"pveha/testbed/nodes"
)

func TestNotificationNamesTheDeviceThatSwitchedTheNodeOff(t *testing.T) {
	w := nodes.New(t)
	cfg := w.Config("node1")
	env, err := pve.New(pve.Config{Config: cfg})
	require.NoError(t, err)
	t.Cleanup(env.Close)
	const state = `{"off_reports":[{"device":"bmc","node":"node1","time":1790000000,"boot":"0a1b2c3d","switched":true}]}`
	require.NoError(t, env.Files.Write(t.Context(), store.FenceStateFile, []byte(state)))
	require.NoError(t, os.WriteFile(filepath.Join(cfg.StateDir, "lrm-fence.json"), []byte(`{"boot":"0a1b2c3d-4e5f"}`), 0o600))

	sent := make(chan string, 1)
	env.ReportResetTo(func(_, text string) error {
		sent <- text
		return nil
	})
	require.Contains(t, <-sent, "its fence device 'bmc' switched it off at ")
	env.WaitForDisk(await.Limit)
}

func TestLRMProblemsAreReportedAfterReset(t *testing.T) {
	slow := func(w *nodes.World, op cfsemu.Op) {
		_, err := w.Cluster.Inject(cfsemu.Fault{Node: "node1", Op: op, Kind: cfsemu.FaultDelay, Delay: 4 * time.Second})
		require.NoError(t, err)
	}
	for want, meet := range map[string]func(*nodes.World, *pve.LRM){
		"the master asked for this node to be fenced at ": func(_ *nodes.World, env *pve.LRM) {
			status := ha.ManagerStatus{MasterNode: "node2", NodeStatus: map[string]ha.NodeState{"node1": ha.NodeFence}}
			require.NoError(t, env.Files.Write(t.Context(), store.ManagerStatusFile, status.Encode()))
			_, err := env.ReadManagerStatus()
			require.NoError(t, err)
		},
		"the update of lock 'ha_agent_node1_lock' began to hang at ": func(w *nodes.World, env *pve.LRM) {
			slow(w, cfsemu.OpUtime)
			require.True(t, env.TakeAgentLock())
		},
		"the write of the LRM's status began to hang at ": func(w *nodes.World, env *pve.LRM) {
			slow(w, cfsemu.OpRename)
			require.NoError(t, env.WriteLRMStatus(&ha.LRMStatus{}))
		},
	} {
		w := nodes.New(t)
		cfg := w.Config("node1")
		env, err := pve.New(pve.Config{Config: cfg})
		require.NoError(t, err)
		t.Cleanup(env.Close)
		require.True(t, env.TakeAgentLock())
		wd, err := env.OpenWatchdog()
		require.NoError(t, err)
		meet(w, env)
		env.WaitForDisk(await.Limit)

		file := filepath.Join(cfg.StateDir, "lrm-fence.json")
		record, err := os.ReadFile(file)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, bytes.Replace(record, []byte(`"boot":"`), []byte(`"boot":"another `), 1), 0o600))
		env.Node.ReportReset()
		env.WaitForDisk(await.Limit)
		require.True(t, w.Log.Has(want), "%q is not in %q", want, w.Log.Texts())
		require.NoError(t, wd.Close())
	}
}
