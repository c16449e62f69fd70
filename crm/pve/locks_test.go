package pve_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/nodes"
)

// When a fenced node is back, its LRM must get the lock at once, because guests
// may be moved to the node immediately.
func TestLockOfAFencedNodeIsGivenBackWhenTheNodeIsBack(t *testing.T) {
	w := nodes.New(t)
	master, fenced := w.CRM("node1"), w.LRM("node3")
	require.True(t, fenced.TakeAgentLock())
	require.NoError(t, w.Cluster.PowerOff("node3"))
	require.False(t, master.AgentLock("node3"))
	w.Advance(125)
	for !master.AgentLock("node3") {
		w.Advance(1)
	}

	require.NoError(t, w.Cluster.PowerOn("node3"))
	require.True(t, master.ReturnAgentLock("node3"))
	require.Contains(t, w.Log.Entries(), ha.Entry{
		Level: ha.LevelInfo, Text: "node 'node3' is back, released lock 'ha_agent_node3_lock'",
	})
	again := w.NewLRM("node3", nil, nil)
	for range 2 {
		require.True(t, again.TakeAgentLock(), "at once")
		require.True(t, master.ReturnAgentLock("node3"))
	}
	require.False(t, master.AgentLock("node3"))
}

func TestLocksLogTheirChanges(t *testing.T) {
	w := nodes.New(t)
	require.True(t, w.CRM("node1").ManagerLock())
	require.True(t, w.CRM("node1").ManagerLock())
	require.True(t, w.LRM("node1").TakeAgentLock())
	require.False(t, w.CRM("node2").ManagerLock())
	require.NoError(t, w.Cluster.Partition("node1"))
	require.False(t, w.CRM("node1").ManagerLock())
	require.False(t, w.CRM("node1").ManagerLock())
	require.NoError(t, w.Cluster.Heal("node1"))
	require.True(t, w.CRM("node1").ManagerLock())
	require.True(t, w.CRM("node1").ReleaseManagerLock())
	require.Equal(t, []ha.Entry{
		{Level: ha.LevelInfo, Text: "successfully acquired lock 'ha_manager_lock'"},
		{Level: ha.LevelInfo, Text: "successfully acquired lock 'ha_agent_node1_lock'"},
		{Level: ha.LevelErr, Text: "lost lock 'ha_manager_lock - cfs lock update failed - Permission denied"},
		{Level: ha.LevelInfo, Text: "successfully acquired lock 'ha_manager_lock'"},
	}, w.Log.Entries())
}
