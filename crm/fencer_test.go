package crm

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/internal/ha"
)

// fenceNode3 takes node3 offline and waits until the CRM has fenced it.
func fenceNode3(t *testing.T, f *fake, c *CRM) {
	t.Helper()
	f.managerLock = func() bool { return true }
	f.agentLock = func(string) bool { return !f.members["node3"] }
	f.members["node3"] = false
	for f.manager.ServiceStatus["vm:1"].Node == "node3" {
		mustIterate(t, c)
	}
	f.taken()
}

const lockReturned = "return agent lock of node3: yes"

func TestAgentLockOfFencedNode(t *testing.T) {
	// However long a fenced node was offline, its LRM finds its lock free when it returns.
	t.Run("lock of a fenced node is given back when the node returns", func(t *testing.T) {
		for _, master := range []bool{true, false} {
			f, c := following(t)
			fenceNode3(t, f, c)
			if !master {
				f.managerLock = func() bool { return false }
			}
			for range 100 {
				mustIterate(t, c)
			}
			require.NotContains(t, f.taken(), lockReturned, "it is away")
			f.members["node3"] = true
			mustIterate(t, c)
			require.Equal(t, master, c.State() == ha.CRMMaster)
			require.Contains(t, f.taken(), lockReturned)
			for range 10 {
				mustIterate(t, c)
			}
			require.NotContains(t, f.taken(), lockReturned)
		}
	})

	// A node may come back before the master gets its lock.
	t.Run("lock is given back though the node had returned", func(t *testing.T) {
		f, c := following(t)
		f.managerLock = func() bool { return true }
		f.agentLock = func(string) bool { return false }
		f.members["node3"] = false
		for f.manager.NodeStatus["node3"] != ha.NodeFence {
			mustIterate(t, c)
		}
		f.members["node3"] = true
		for range 5 {
			mustIterate(t, c)
		}
		f.taken()
		f.agentLock = func(string) bool { return true }
		for f.manager.ServiceStatus["vm:1"].Node == "node3" {
			mustIterate(t, c)
		}
		mustIterate(t, c)
		require.Contains(t, f.taken(), lockReturned)
	})

	// The LRM of a returning node relies on the manager status. It must not find services there
	// that the master has already recovered elsewhere.
	t.Run("lock is given back after the status was written", func(t *testing.T) {
		f, c := following(t)
		f.managerLock = func() bool { return true }
		f.agentLock = func(string) bool { return !f.members["node3"] }
		f.members["node3"] = false
		for f.manager.NodeStatus["node3"] != ha.NodeFence {
			mustIterate(t, c)
		}
		f.fault = f.failing("WriteManagerStatus")
		for !slices.Contains(f.taken(), "agent lock of node3: yes") {
			mustIterate(t, c)
		}
		f.members["node3"] = true
		for range 5 {
			mustIterate(t, c)
		}
		require.Equal(t, "node3", f.manager.ServiceStatus["vm:1"].Node)
		require.NotContains(t, f.taken(), lockReturned)
		f.fault = nil
		mustIterate(t, c)
		mustIterate(t, c)
		require.NotEqual(t, "node3", f.manager.ServiceStatus["vm:1"].Node)
		require.Contains(t, f.taken(), lockReturned)
	})

	// If the status says that a node is online, its LRM takes its lock back. The last master
	// may have left such a status, although the next one knows immediately that the node is
	// dead.
	t.Run("master writes that a node is away before it takes its lock", func(t *testing.T) {
		f, c := following(t)
		f.managerLock = func() bool { return false }
		f.members["node3"] = false
		for range 100 {
			mustIterate(t, c)
		}
		require.Equal(t, ha.NodeOnline, f.manager.NodeStatus["node3"])
		f.managerLock = func() bool { return true }
		f.agentLock = func(string) bool {
			require.NotEqual(t, ha.NodeOnline, f.manager.NodeStatus["node3"])
			return true
		}
		for f.manager.ServiceStatus["vm:1"].Node == "node3" {
			mustIterate(t, c)
		}
	})

	// A master that finds a node in state fence has not seen when the node went offline. It
	// must trust a free lock no more than a master that starts the fencing itself.
	t.Run("next master does not believe a free lock at once", func(t *testing.T) {
		f, c := following(t)
		f.manager.NodeStatus["node3"] = ha.NodeFence
		f.manager.ServiceStatus["vm:1"].State = ha.Fence
		f.managerLock = func() bool { return true }
		f.agentLock = func(string) bool { return true }
		f.members["node3"] = false
		gone := f.now
		for f.manager.ServiceStatus["vm:1"].Node == "node3" {
			mustIterate(t, c)
		}
		require.InDelta(t, int64(gone+fence.MinAbsence), int64(f.now), masterRoundTime)
		require.GreaterOrEqual(t, f.now.Sub(gone)+masterRoundTime, ha.Seconds(fence.MinAbsence))
	})
}
