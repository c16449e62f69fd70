package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// ordered returns a master and a service that has a command on node1 in the written status.
func ordered(t *testing.T, s *ha.ServiceStatus) (*fake, *CRM) {
	t.Helper()
	f := newFake("node1", "node2", "node3")
	f.guest("vm:1", "node1", ha.RequestStarted)
	f.manager = &ha.ManagerStatus{ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:1": s}}
	cfg := f.config()
	c := New(f, cfg)
	for c.State() != ha.CRMMaster {
		mustIterate(t, c)
	}
	return f, c
}

func TestServiceLocation(t *testing.T) {
	t.Run("service is where its configuration is", func(t *testing.T) {
		for _, state := range []ha.ServiceState{ha.Started, ha.Migrate, ha.Relocate} {
			for _, place := range []string{"node1", "node2", "node3"} {
				s := &ha.ServiceStatus{State: state, Node: "node1", UID: "order"}
				if state != ha.Started {
					s.Target = "node2"
				}
				f, c := ordered(t, s)
				f.guest("vm:1", place, ha.RequestStarted)
				f.lrms["node1"] = &ha.LRMStatus{Mode: ha.ModeActive, Results: map[string]ha.Result{
					f.manager.ServiceStatus["vm:1"].UID: {SID: "vm:1", State: state, ExitCode: ha.ExitWrongNode},
				}}
				mustIterate(t, c)
				now := f.manager.ServiceStatus["vm:1"]
				require.Equal(t, ha.Started, now.State, "%s, on %s", state, place)
				require.Equal(t, place, now.Node, state)
				require.Empty(t, now.FailedNodes)
			}
		}
	})

	// Its node has rebooted with it, and the command is there before the master's first round with that node.
	t.Run("move by command is not undone by a maintenance that is over", func(t *testing.T) {
		f, c := ordered(t, &ha.ServiceStatus{State: ha.Started, Node: "node1", UID: "order"})
		s := c.manager.entries()["vm:1"]
		s.MaintenanceNode, s.Cmd = "node1", []string{"relocate", "node2"}
		mustIterate(t, c)
		now := f.manager.ServiceStatus["vm:1"]
		require.Equal(t, "node2", now.Target)
		require.Empty(t, now.MaintenanceNode)
	})

	t.Run("service is frozen before it would move", func(t *testing.T) {
		f, c := ordered(t, &ha.ServiceStatus{State: ha.Started, Node: "node1", UID: "order"})
		f.lrms["node1"] = &ha.LRMStatus{Mode: ha.ModeRestart}
		c.manager.entries()["vm:1"].MaintenanceNode = "node2"
		mustIterate(t, c)
		require.Equal(t, ha.Freeze, f.manager.ServiceStatus["vm:1"].State)
	})

	// Once the Perl LRM has begun to restart, it carries out no new orders and waits until its
	// services are frozen.
	t.Run("no command moves a service whose LRM restarts", func(t *testing.T) {
		for _, state := range []ha.ServiceState{ha.Started, ha.Stopped} {
			f, c := ordered(t, &ha.ServiceStatus{State: state, Node: "node1", UID: "order"})
			f.lrms["node1"] = &ha.LRMStatus{Mode: ha.ModeRestart}
			c.manager.entries()["vm:1"].Cmd = []string{"migrate", "node2"}
			mustIterate(t, c)
			require.Equal(t, ha.Freeze, f.manager.ServiceStatus["vm:1"].State, state)
		}
	})

	t.Run("no service is balanced whose LRM restarts", func(t *testing.T) {
		f, c := ordered(t, &ha.ServiceStatus{State: ha.Started, Node: "node1", UID: "order"})
		f.guest("vm:2", "node1", ha.RequestStarted) // is new
		f.lrms["node1"] = &ha.LRMStatus{Mode: ha.ModeRestart}
		f.scheduling.RebalanceOnStart = true
		mustIterate(t, c)
		require.Equal(t, ha.Freeze, f.manager.ServiceStatus["vm:2"].State)
	})
}
