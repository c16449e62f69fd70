package pve_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/nodes"
)

func TestMasterLeavesOutUnusableDevices(t *testing.T) {
	w := nodes.New(t)
	master := w.Machines["node1"].CRM
	agents, err := filepath.Abs("../fenceagent/testdata")
	require.NoError(t, err)
	master.UseAgentsIn(agents)
	require.NoError(t, master.Files.Write(t.Context(), store.DatacenterFile, []byte("fencing: hardware\n")))
	require.NoError(t, master.Files.Write(t.Context(), store.FenceFile,
		[]byte("device d fence_test ip=1\nconnect d node=node1 plug=on\nconnect d node=node2 plug=off\nconnect d node=node3 n=off\n")))
	_, err = master.Fencing()
	require.NoError(t, err)

	command := hacfg.FenceCommand{Agent: "fence_test", Args: []string{"ip=1", "plug=off"}}
	run := master.StartAgent(fence.Call{FenceCommand: command, Node: "node2", Action: fence.Status, Timeout: 600})
	master.WaitForAgents()
	answer, _ := run.Answer()
	require.ErrorContains(t, answer.Err, "same BMC or outlet")

	for range 2 {
		config, err := master.Fencing()
		require.NoError(t, err)
		require.Len(t, config.Levels("node1"), 1)
		require.Empty(t, config.Levels("node2"))
	}
	said := slices.DeleteFunc(w.Log.Entries(), func(e ha.Entry) bool {
		return !strings.HasPrefix(e.Text, "fence device 'd' is not used for node 'node2' - ha/fence.cfg line 3: ")
	})
	require.Len(t, said, 1)
}
