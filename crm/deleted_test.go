package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// offInMaintenance returns the CRM of node1 in a cluster whose node3 has been switched off during its maintenance.
func offInMaintenance(t *testing.T, services map[ha.SID]*ha.ServiceStatus) (*fake, *CRM) {
	t.Helper()
	f, _ := keeping(t, services)
	f.manager.NodeStatus["node3"] = ha.NodeMaintenance
	f.manager.NodeRequest = map[string]ha.NodeRequest{"node3": {Maintenance: true}}
	f.members["node3"], f.silent = false, map[string]bool{"node3": true}
	f.lrms["node3"].Mode = ha.ModeMaintenance
	return f, New(f, f.config())
}

func iterateFor(t *testing.T, f *fake, c *CRM, seconds ha.Seconds) {
	t.Helper()
	for end := f.now.Add(seconds); f.now < end; {
		mustIterate(t, c)
	}
}

func TestNodeThatIsDeletedInMaintenance(t *testing.T) {
	evacuated := func() map[ha.SID]*ha.ServiceStatus {
		service := protectedOn("node1")
		service.MaintenanceNode = "node3"
		return map[ha.SID]*ha.ServiceStatus{"vm:1": service}
	}

	t.Run("is forgotten", func(t *testing.T) {
		f, c := offInMaintenance(t, evacuated())
		iterateFor(t, f, c, 300)
		require.Equal(t, ha.NodeMaintenance, f.manager.NodeStatus["node3"])
		require.Equal(t, "node3", f.manager.ServiceStatus["vm:1"].MaintenanceNode)

		delete(f.members, "node3")
		iterateFor(t, f, c, 30)
		require.Equal(t, ha.NodeGone, f.manager.NodeStatus["node3"])
		iterateFor(t, f, c, nodestate.ForgetDelay)
		require.NotContains(t, f.manager.NodeStatus, "node3")
		require.Empty(t, f.manager.NodeRequest)
	})

	t.Run("leaves nothing to a new machine with its name", func(t *testing.T) {
		f, c := offInMaintenance(t, evacuated())
		delete(f.members, "node3")
		iterateFor(t, f, c, 30)
		f.members["node3"] = true // the old status of the LRM is still there
		iterateFor(t, f, c, 30)
		require.False(t, f.manager.NodeRequest["node3"].Maintenance)
		f.addNode("node3")
		f.silent = nil
		iterateFor(t, f, c, 30)
		require.Equal(t, ha.NodeOnline, f.manager.NodeStatus["node3"])
		require.Equal(t, ha.Started, f.manager.ServiceStatus["vm:1"].State, "it does not move there")
	})

	t.Run("gets a master in a cluster without services", func(t *testing.T) {
		f, c := offInMaintenance(t, map[ha.SID]*ha.ServiceStatus{})
		iterateFor(t, f, c, 30)
		require.NotEqual(t, ha.CRMMaster, c.State())
		delete(f.members, "node3")
		iterateFor(t, f, c, 60)
		require.Equal(t, ha.NodeGone, f.manager.NodeStatus["node3"])
	})

	t.Run("is not thereby fenced", func(t *testing.T) {
		unprotected := protectedOn("node3")
		unprotected.Guarded = false
		f, c := offInMaintenance(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node3"), "vm:2": unprotected})
		f.agentLock = func(string) bool { return false }
		delete(f.members, "node3")
		iterateFor(t, f, c, 600)
		require.Equal(t, "node3", f.services["vm:1"].Node, "its lock is not free")

		f.agentLock = func(string) bool { return true }
		iterateFor(t, f, c, 2*nodestate.ForgetDelay)
		require.NotEqual(t, "node3", f.services["vm:1"].Node)
		require.Equal(t, "node3", f.services["vm:2"].Node, "no watchdog has covered it")
	})

	t.Run("no longer steers the guests of its drain", func(t *testing.T) {
		f, c := offInMaintenance(t, evacuated())
		f.steering = ha.Steering{Node: "node3", Services: map[ha.SID]ha.SteeredService{"vm:1": {Restart: 60}}}
		f.lrms["node1"].CleanStop = true
		delete(f.members, "node3")
		iterateFor(t, f, c, 30)
		f.commands = "migrate vm:1 node2\n"
		iterateFor(t, f, c, 10)
		require.Equal(t, ha.Migrate, f.manager.ServiceStatus["vm:1"].State)
	})
}
