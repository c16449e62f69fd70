package crm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// settledServices returns a service in each state that a disarm does not wait for.
func settledServices() map[ha.SID]*ha.ServiceStatus {
	services := map[ha.SID]*ha.ServiceStatus{}
	for _, state := range []ha.ServiceState{
		ha.Stopped, ha.RequestStop, ha.RequestStart, ha.RequestStartBalance, ha.Started, ha.Freeze, ha.Error,
	} {
		services[ha.SID("vm:"+string(state))] = &ha.ServiceStatus{
			State: state, Node: "node2", UID: "old", Running: true, Cmd: []string{"stop", "1"},
			FailedNodes: []string{"node1"}, MaintenanceNode: "node3",
		}
	}
	services["vm:request_start_balance"].Target = "node1"
	services["vm:request_stop"].Timeout = "9"
	return services
}

func TestDisarmFreezesServices(t *testing.T) {
	services := settledServices()
	f, m := managing(t, services)
	f.commands = "disarm-ha freeze"
	require.Equal(t, []string{
		"info: got crm command: disarm-ha freeze",
		"info: disarm: freezing service 'vm:request_start' (was 'request_start')",
		"info: disarm: freezing service 'vm:request_start_balance' (was 'request_start_balance')",
		"info: disarm: freezing service 'vm:request_stop' (was 'request_stop')",
		"info: disarm: freezing service 'vm:started' (was 'started')",
		"info: disarm: freezing service 'vm:stopped' (was 'stopped')",
	}, f.rounds(t, m, 1))
	require.Equal(t, &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarming}, f.manager.Disarm)
	for sid, s := range f.manager.ServiceStatus {
		if sid == "vm:freeze" || sid == "vm:error" {
			require.Equal(t, services[sid], s, "is as it was")
			continue
		}
		require.NotEqual(t, "old", s.UID)
		require.Equal(t, &ha.ServiceStatus{State: ha.Freeze, Node: "node2", UID: s.UID, MaintenanceNode: "node3"}, s)
	}
	require.Empty(t, f.rounds(t, m, 3))
}

func TestDisarmIgnoreLeavesServicesAsTheyAreButForgetsWhatWentOn(t *testing.T) {
	f, m := managing(t, settledServices())
	f.commands = "disarm-ha ignore"
	log := f.rounds(t, m, 1)
	require.Equal(t, "info: got crm command: disarm-ha ignore", log[0])
	require.Equal(t, "info: disarm: suspending HA tracking for service 'vm:error'", log[1])
	require.Len(t, log, 8)
	for _, s := range f.manager.ServiceStatus {
		uid := "old"
		if n := slices.Index([]ha.ServiceState{ha.RequestStartBalance, ha.RequestStop}, s.State); n >= 0 { // see below
			uid = fmt.Sprintf("%s-%d", s.State, n+1)
		}
		require.Equal(t, &ha.ServiceStatus{State: s.State, Node: "node2", UID: uid, MaintenanceNode: "node3"}, s)
	}
}

// The order to move before the start loses its target, so it gets a new UID. In
// the Perl stack, the UID stays the same, and a report on the old command moves
// the service to a node without a name.
func TestDisarmIgnoreMakesAnOrderWithoutItsTargetAnother(t *testing.T) {
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{
		"vm:1": {State: ha.RequestStartBalance, Node: "node2", Target: "node1", UID: "moved"},
	})
	f.report("node2", "moved", ha.ExitSuccess)
	f.guest("vm:1", "node1", ha.RequestStarted)
	f.commands = "disarm-ha ignore"
	f.rounds(t, m, 1)
	require.NotEqual(t, "moved", f.manager.ServiceStatus["vm:1"].UID)
	f.commands = "arm-ha"
	require.Equal(t, []string{
		"info: got crm command: arm-ha",
		"info: service 'vm:1': updating node 'node2' => 'node1' (changed while disarmed)",
		"info: service 'vm:1': state changed from 'request_start_balance' to 'started'  (node = node1)",
	}, f.rounds(t, m, 1))
	s := f.manager.ServiceStatus["vm:1"]
	require.Equal(t, &ha.ServiceStatus{State: ha.Started, Node: "node1", UID: s.UID}, s)
}

// The Perl stack freezes the service on its old node, and finds it on the wrong
// node after arming.
func TestDisarmFreezesAServiceWhereItHasMovedTo(t *testing.T) {
	for node, want := range map[string]string{"node1": "node1", "node2": "node2"} {
		f, m := managing(t, map[ha.SID]*ha.ServiceStatus{
			"vm:1": {State: ha.RequestStartBalance, Node: "node2", Target: "node1", UID: "moved"},
		})
		f.guest("vm:1", node, ha.RequestStarted)
		f.commands = "disarm-ha freeze"
		f.rounds(t, m, 1)
		require.Equal(t, &ha.ServiceStatus{State: ha.Freeze, Node: want, UID: "freeze-1"}, f.manager.ServiceStatus["vm:1"])
	}
}

func TestDisarmWaitsForWhatMustNotBeLeftHalfWay(t *testing.T) {
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{
		"vm:1": {State: ha.Fence, Node: "node3"}, "vm:2": {State: ha.Recovery, Node: "node3"},
		"vm:3": {State: ha.Migrate, Node: "node1", Target: "node2", UID: "move"}, "vm:4": {State: ha.Relocate, Node: "node1", Target: "node2"},
		"vm:5": {State: ha.RequestStart, Node: "node1"},
	})
	f.trustLocks(m)
	f.rules = "node-affinity: home\n\tresources vm:2\n\tnodes node3\n\tstrict 1\n"
	f.members["node3"] = false
	f.commands = "disarm-ha freeze"
	deferred := []string{
		"warning: deferring disarm - service 'vm:1' is in 'fence' state",
		"warning: deferring disarm - service 'vm:2' is in 'recovery' state",
		"info: deferring disarm - service 'vm:3' is in 'migrate' state",
		"info: deferring disarm - service 'vm:4' is in 'relocate' state",
	}
	require.Subset(t, f.rounds(t, m, 1), append(deferred,
		"info: disarm: freezing service 'vm:5' (was 'request_start')"), "services that are not being moved do not wait")
	require.Equal(t, ha.Disarming, f.manager.Disarm.State)

	f.guest("vm:6", "node1", ha.RequestStarted)
	delete(f.services, "vm:5")
	f.report("node1", "move", ha.ExitSuccess)
	deferred = slices.Delete(deferred, 1, 2) // no node may have it, so it is stopped
	require.Subset(t, f.rounds(t, m, 1), append(deferred,
		"info: service 'vm:3': state changed from 'migrate' to 'started'  (node = node2)"))
	require.NotContains(t, f.manager.ServiceStatus, ha.SID("vm:6"), "services come and go when it is armed")
	require.Contains(t, f.manager.ServiceStatus, ha.SID("vm:5"))

	f.agentLock = func(string) bool { return true }
	f.report("node1", "", ha.ExitSuccess)
	f.rules = ""
	m.entries()["vm:4"].UID = "moved"
	f.report("node1", "moved", ha.ExitError)
	f.rounds(t, m, 1)
	f.rounds(t, m, 1)
	for _, sid := range []ha.SID{"vm:1", "vm:3", "vm:4", "vm:5"} {
		require.Equal(t, ha.Freeze, f.manager.ServiceStatus[sid].State)
	}
	require.Equal(t, ha.Stopped, f.manager.ServiceStatus["vm:2"].State, "it is parked while its node is away")
	require.False(t, m.FullyDisarmed())
	for _, node := range []string{"node1", "node2"} { // node3 does not count
		f.setMode(node, ha.ModeDisarm)
	}
	require.Equal(t, []string{"info: all LRMs disarmed, HA stack is now fully disarmed"}, f.rounds(t, m, 1))
	require.True(t, m.FullyDisarmed())
}

func TestArmThawsServicesAndTakesInWhatChanged(t *testing.T) {
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node1"), "vm:2": started("node1")})
	f.commands = "disarm-ha freeze\ndisarm-ha ignore"
	require.Contains(t, f.rounds(t, m, 1), "notice: ignoring disarm-ha command - already in disarm state (disarming)")
	for node := range f.lrms {
		f.setMode(node, ha.ModeDisarm)
	}
	f.rounds(t, m, 1)
	f.commands = "enable-node-maintenance node1\ndisarm-ha freeze"
	require.Equal(t, []string{
		"warning: ignoring maintenance mode request for node 'node1' - HA stack is disarmed",
		"notice: ignoring disarm-ha command - already in disarm state (disarmed)",
	}, f.rounds(t, m, 1))

	delete(f.services, "vm:2")
	f.guest("vm:3", "node2", ha.RequestStarted)
	f.commands = "arm-ha\narm-ha"
	require.Equal(t, []string{
		"info: got crm command: arm-ha",
		"notice: ignoring arm-ha command - HA stack is not disarmed",
	}, f.rounds(t, m, 1), "the services stay frozen until their LRMs are active")
	require.Nil(t, f.manager.Disarm)
	require.False(t, m.FullyDisarmed())
	for node := range f.lrms {
		f.setMode(node, ha.ModeActive)
	}
	require.Equal(t, []string{
		"info: adding new service 'vm:3' on node 'node2'",
		"info: removing stale service 'vm:2' (no config)",
		"info: service 'vm:1': state changed from 'freeze' to 'started'",
		"info: service 'vm:3': state changed from 'request_start' to 'started'  (node = node2)",
	}, f.rounds(t, m, 1))
}

func TestArmAfterIgnoreFollowsTheGuests(t *testing.T) {
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node1"), "vm:2": started("node1"), "vm:3": started("node1")})
	f.commands = "disarm-ha ignore"
	f.rounds(t, m, 1)
	f.guest("vm:1", "node2", ha.RequestStarted)
	delete(f.services, "vm:3")
	f.commands = "arm-ha"
	require.Equal(t, []string{
		"info: got crm command: arm-ha",
		"info: service 'vm:1': updating node 'node1' => 'node2' (changed while disarmed)",
		"info: service 'vm:3': state changed from 'started' to 'request_stop'", // it counts as disabled for one round
	}, f.rounds(t, m, 1))
	require.Equal(t, "node2", f.manager.ServiceStatus["vm:1"].Node)
	require.Equal(t, "node1", f.manager.ServiceStatus["vm:2"].Node)
	require.Equal(t, []string{"info: removing stale service 'vm:3' (no config)"}, f.rounds(t, m, 1))
}

// An administrator moves a guest away from a dead node before the node is
// fenced, and starts it. The Perl stack then fences the new node, or takes the
// guest away from it.
func TestArmAfterIgnoreLeavesTheNewNodeOfAFencedServiceAlone(t *testing.T) {
	for _, state := range []ha.ServiceState{ha.Fence, ha.Recovery} {
		t.Run(string(state), func(t *testing.T) {
			f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: state, Node: "node3"}})
			f.trustLocks(m)
			f.rules = "node-affinity: home\n\tresources vm:1\n\tnodes node1,node3\n\tstrict 1\n"
			f.members["node3"] = false
			f.guest("vm:1", "node2", ha.RequestStarted)
			f.commands = "disarm-ha ignore\narm-ha"
			f.onSteal = func(ha.SID, string) { t.Error("it is taken away") }
			f.rounds(t, m, 1)
			f.agentLock = func(node string) bool { return node != "node2" }
			f.rounds(t, m, 1)
			require.Equal(t, "node2", f.manager.ServiceStatus["vm:1"].Node)
			require.Equal(t, ha.NodeOnline, f.manager.NodeStatus["node2"])
			require.Contains(t, []ha.ServiceState{ha.Started, ha.Migrate}, f.manager.ServiceStatus["vm:1"].State)
		})
	}
}

// A stopped service whose configuration was removed in the meantime keeps its
// node for the one round in which it is still known. The Perl stack forgets the
// node. If such a service came back while frozen, it would stay frozen.
func TestArmWithAStoppedServiceThatIsNotConfiguredAnyMore(t *testing.T) {
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Stopped, Node: "node2"}, "vm:2": {State: ha.RequestStart, Node: "node1"}})
	f.want("vm:1", ha.RequestStopped)
	f.commands = "disarm-ha ignore"
	f.rounds(t, m, 1)
	delete(f.services, "vm:1")
	f.commands = "arm-ha"
	require.Equal(t, []string{
		"info: got crm command: arm-ha",
		"info: fixup service 'vm:1' location (node2 => )", // once, although the round has two passes
		"info: service 'vm:2': state changed from 'request_start' to 'started'  (node = node1)",
	}, f.rounds(t, m, 1))
	require.Empty(t, f.manager.ServiceStatus["vm:1"].Node)
	f.rounds(t, m, 1)
	require.NotContains(t, f.manager.ServiceStatus, ha.SID("vm:1"))
}

// In mode freeze, guests cannot be moved by hand, so their nodes are not
// checked.
func TestArmAfterFreezeKeepsThePlaces(t *testing.T) {
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node1")})
	f.commands = "disarm-ha freeze"
	f.rounds(t, m, 1)
	f.guest("vm:1", "node2", ha.RequestStarted)
	f.commands = "arm-ha"
	f.rounds(t, m, 1)
	require.Equal(t, "node1", f.manager.ServiceStatus["vm:1"].Node)
}

func TestDisarmModeThatIsNotKnownStopsTheRound(t *testing.T) {
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.RequestStart, Node: "node1"}})
	m.file.status.Disarm = &ha.Disarm{Mode: "levitate", State: ha.Disarming}
	require.NoError(t, m.Round())
	require.Equal(t, []string{"err: unknown disarm-mode 'levitate', ignoring"}, f.taken(), "and nothing is written")
	f.commands = "arm-ha"
	require.Contains(t, f.rounds(t, m, 1), "info: service 'vm:1': state changed from 'request_start' to 'started'  (node = node1)")
}

// If a node that does not support disarming became master, it would fence nodes
// and recover services as usual, relying on locks that were released.
func TestDisarmIsRefusedWhereANodeDoesNotKnowIt(t *testing.T) {
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node1")})
	f.version["node3"] = "8.4.14"
	f.members["node3"] = false // offline, but it may come back
	f.commands = "disarm-ha ignore"
	require.Contains(t, f.rounds(t, m, 1),
		"err: crm command 'disarm-ha ignore' error - disarm-ha came with pve-manager 9.1.7, and node 'node3' has pve-manager 8.4.14")
	require.Nil(t, f.manager.Disarm)

	f.commands = "disarm-ha ignore"
	f.fault = f.failing("NodeRelease")
	require.Equal(t, []string{
		"err: crm command 'disarm-ha ignore' error - cannot tell whether every node knows it: connection refused",
	}, f.rounds(t, m, 1))

	f.fault = nil
	f.version["node3"] = ""
	f.commands = "disarm-ha ignore"
	require.Contains(t, f.rounds(t, m, 1), "info: got crm command: disarm-ha ignore", "nothing speaks against it")

	f.version["node3"] = "8.4.14"
	const warning = "warning: HA stack is disarmed, which an old node does not know: it must not become master -" +
		" disarm-ha came with pve-manager 9.1.7, and node 'node3' has pve-manager 8.4.14"
	require.Contains(t, f.rounds(t, m, 1), warning)
}

func TestDisarmSurvivesAChangeOfMaster(t *testing.T) {
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node1")})
	f.commands = "enable-node-maintenance node3\ndisarm-ha freeze"
	f.rounds(t, m, 1)
	f.node = "node2"
	f.rounds(t, f.master(t), 1)
	require.Equal(t, "node2", f.manager.MasterNode)
	require.Equal(t, &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarming}, f.manager.Disarm)
	require.Equal(t, map[string]ha.NodeRequest{"node3": {Maintenance: true}}, f.manager.NodeRequest)
	require.Equal(t, ha.Freeze, f.manager.ServiceStatus["vm:1"].State)
}
