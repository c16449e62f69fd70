package pve_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/nodes"
)

func TestWake(t *testing.T) {
	t.Run("what wakes a CRM", func(t *testing.T) {
		w := nodes.New(t)
		env := w.Machines["node2"].CRM
		_, err := env.Members()
		require.NoError(t, err)
		require.True(t, env.ManagerLock())
		nodes.Run(t, env.Run)
		n, wakes := w.Cluster.Node("node1"), w.Wakes("node2", env.Waker)
		wakes.Settle(t, func() { require.NoError(t, n.Touch(store.ResourcesFile)) })

		w.Queue("arm-ha")
		wakes.RequireWoken(t, "a command")
		wakes.Quiet(t)
		require.Equal(t, "arm-ha\n", take(t, env))
		status := &ha.LRMStatus{State: ha.LRMActive, Timestamp: 100}
		require.NoError(t, n.Replace(store.LRMStatusFile("node1"), status.Encode()))
		wakes.RequireWoken(t, "the status of an LRM")
		wakes.Quiet(t)

		require.NoError(t, n.Rename("nodes/node1/qemu-server/101.conf", "nodes/node3/qemu-server/101.conf"))
		wakes.RequireWoken(t, "a guest that moved")
		wakes.Quiet(t)

		// Changes without news.
		require.NoError(t, n.Replace("nodes/node3/qemu-server/101.conf", []byte("cores: 8\n")))
		status.Timestamp = 110
		require.NoError(t, n.Replace(store.LRMStatusFile("node1"), status.Encode()))
		require.NoError(t, n.Replace(store.ManagerStatusFile, (&ha.ManagerStatus{Timestamp: 5}).Encode()))
		require.NoError(t, n.Replace(store.CommandsFile, nil))
		wakes.RequireQuiet(t, "a status that was only written again, its own status, an empty queue, a guest's configuration")

		status.Mode = ha.ModeMaintenance
		require.NoError(t, n.Replace(store.LRMStatusFile("node1"), status.Encode()))
		wakes.RequireWoken(t, "another mode of an LRM")
		require.NoError(t, w.Cluster.Partition("node3"))
		wakes.RequireWoken(t, "a node that is lost")
	})

	t.Run("lock that is given back wakes the slaves", func(t *testing.T) {
		w := nodes.New(t)
		master, standby := w.CRM("node1"), w.Machines["node2"].CRM
		for range 2 {
			require.True(t, master.ManagerLock())
			require.False(t, standby.ManagerLock())
			w.Advance(10)
		}
		require.True(t, standby.ManagerLockKept())
		nodes.Run(t, standby.Run)
		wakes := w.Wakes("node2", standby.Waker)
		wakes.Settle(t, func() { require.NoError(t, w.Cluster.Node("node1").Touch(store.ResourcesFile)) })
		require.True(t, master.ReleaseManagerLock())
		wakes.RequireWoken(t, "a lock that is free")
		require.True(t, standby.ManagerLock())
		require.False(t, standby.ManagerLockKept())
	})
}
