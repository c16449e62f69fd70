package crm

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/rationale"
	"pveha/internal/ha"
	"pveha/internal/lease"
)

// keeping is managing for a status whose flags the last master has kept.
func keeping(t *testing.T, services map[ha.SID]*ha.ServiceStatus) (*fake, *Manager) {
	t.Helper()
	f, _ := managing(t, services)
	f.manager.Proofs = &ha.Proofs{}
	f.agentLock = func(node string) bool { return !f.members[node] }
	m := f.master(t)
	return f, m
}

// protectedOn returns a started service that is protected.
func protectedOn(node string) *ha.ServiceStatus {
	return &ha.ServiceStatus{State: ha.Started, Node: node, UID: "g", Running: true, Guarded: true}
}

func TestProtection(t *testing.T) {
	t.Run("only the LRM of its node protects a service", func(t *testing.T) {
		f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Migrate, Node: "node2", Target: "node3", UID: "o"}})
		f.lrms["node3"].Guards = []string{"o"}
		f.rounds(t, m, 1)
		require.False(t, f.manager.IsProtected("vm:1"))
		f.lrms["node2"].Guards = []string{"o"}
		f.rounds(t, m, 1)
		require.True(t, f.manager.IsProtected("vm:1"))
	})

	// A Perl LRM takes no lock for stopped services alone, and so leaves a guest running that the administrator has started.
	t.Run("stopped service of another master is not protected on a node that can be asked", func(t *testing.T) {
		for state, isProtected := range map[ha.LRMState]bool{ha.LRMActive: true, ha.LRMWaitForAgentLock: false} {
			f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Stopped, Node: "node2", UID: "old"}})
			f.want("vm:1", ha.RequestStopped)
			f.lrms["node2"].State = state
			f.rounds(t, m, 1)
			require.Equal(t, isProtected, f.manager.IsProtected("vm:1"), state)
		}
	})

	t.Run("service in recovery that is not protected stays when its node is back", func(t *testing.T) {
		f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Recovery, Node: "node2"}})
		require.Equal(t, []string{"info: service 'vm:1': state changed from 'recovery' to 'started'"}, f.rounds(t, m, 1))
		require.Equal(t, "node2", f.services["vm:1"].Node)
	})

	t.Run("master takes a guest only with an open watchdog", func(t *testing.T) {
		f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Recovery, Node: "node2", Guarded: true}})
		f.members["node2"] = false
		require.False(t, m.lock.Armed(), "as in the round that arms HA")
		wasArmed := false
		f.onSteal = func(ha.SID, string) { wasArmed = m.lock.Armed() }
		require.NoError(t, m.Round())
		require.True(t, wasArmed)
	})

	t.Run("master that has lost its lock takes no guest", func(t *testing.T) {
		f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Recovery, Node: "node2", Guarded: true}})
		f.members["node2"] = false
		*m.lock = *lease.New(f, lease.Config{Refresh: func() bool { return false }})
		require.ErrorIs(t, m.Round(), errLockLost)
		require.Equal(t, "node2", f.services["vm:1"].Node)
	})
}

func TestProtectionWhatEndsIt(t *testing.T) {
	moved := func(task string) func(*fake, *Manager) {
		return func(f *fake, m *Manager) {
			f.commands = task + " vm:1 node3\n"
			f.rounds(t, m, 1)
			f.guest("vm:1", "node3", ha.RequestStarted)
			f.report("node2", f.manager.ServiceStatus["vm:1"].UID, ha.ExitSuccess)
		}
	}
	for name, c := range map[string]struct {
		do    func(*fake, *Manager)
		stays bool
	}{
		"nothing":          {func(*fake, *Manager) {}, true},
		"a stop":           {func(f *fake, _ *Manager) { f.want("vm:1", ha.RequestStopped) }, true},
		"a relocation":     {moved("relocate"), true},
		"a live migration": {moved("migrate"), false},
		"a freeze":         {func(f *fake, _ *Manager) { f.setMode("node2", ha.ModeRestart) }, false},
		"an error":         {func(f *fake, _ *Manager) { f.report("node2", "g", ha.ExitUnknownService) }, false},
		"a disarm":         {func(f *fake, _ *Manager) { f.commands = "disarm-ha ignore\n" }, false},
		"a guest that is elsewhere": {func(f *fake, _ *Manager) {
			f.guest("vm:1", "node3", ha.RequestStarted)
			f.report("node2", "g", ha.ExitWrongNode)
		}, false},
		"an answer from before arm-ha": {func(f *fake, m *Manager) {
			f.commands = "disarm-ha ignore\n"
			f.rounds(t, m, 1)
			f.commands, f.lrms["node2"].Guards = "arm-ha\n", []string{"g"}
		}, false},
	} {
		f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node2")})
		c.do(f, m)
		f.rounds(t, m, 1)
		require.Equal(t, c.stays, f.manager.IsProtected("vm:1"), name)
	}
}

// An entry of another master has no flag, or one that is out of date.
func TestEntriesOfOtherMasters(t *testing.T) {
	active, idle := ha.LRMStatus{State: ha.LRMActive}, ha.LRMStatus{State: ha.LRMWaitForAgentLock}
	maintained := ha.LRMStatus{State: ha.LRMMaintenance, Mode: ha.ModeMaintenance}
	disarmed := ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeDisarm}
	for i, c := range []struct {
		entry     ha.ServiceStatus
		lrm       *ha.LRMStatus // nil: the file is missing
		recovered bool
	}{
		{ha.ServiceStatus{State: ha.Started, Running: true}, &active, true},
		{ha.ServiceStatus{State: ha.Started, Running: true}, &maintained, true},
		{ha.ServiceStatus{State: ha.Stopped}, &idle, true},
		{ha.ServiceStatus{State: ha.RequestStop}, &active, true},
		{ha.ServiceStatus{State: ha.Migrate, Target: "node3"}, &active, true},
		{ha.ServiceStatus{State: ha.Fence}, &active, true},
		{ha.ServiceStatus{State: ha.Recovery}, &active, true},

		{ha.ServiceStatus{State: ha.Started}, &active, false},
		{ha.ServiceStatus{State: ha.Started, Guarded: true}, &active, false},
		{ha.ServiceStatus{State: ha.Started, Running: true}, &idle, false},
		{ha.ServiceStatus{State: ha.Started, Running: true}, &disarmed, false},
		{ha.ServiceStatus{State: ha.Started, Running: true}, nil, false},
		{ha.ServiceStatus{State: ha.Stopped}, nil, false},
		{ha.ServiceStatus{State: ha.Migrate, Target: "node3"}, &maintained, false},
		{ha.ServiceStatus{State: ha.Fence}, &idle, false},
		{ha.ServiceStatus{State: ha.Recovery}, &idle, false},
	} {
		c.entry.Node = "node2"
		f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": &c.entry})
		f.agentLock, f.members["node2"], f.lrms["node2"] = func(string) bool { return true }, false, c.lrm
		f.silent = map[string]bool{"node2": c.lrm == nil}
		f.rounds(t, m, 30)
		require.Equal(t, c.recovered, f.services["vm:1"].Node != "node2", "case %d", i)
		require.Equal(t, !c.recovered, f.manager.AwaitsConfirmation("vm:1"), "case %d", i)
	}
}

// stranded returns a cluster that has lost node2 with vm:1, which waits for a fencing confirmation, and vm:2,
// which was protected.
func stranded(t *testing.T) (*fake, *Manager) {
	t.Helper()
	f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node2"), "vm:2": protectedOn("node2")})
	f.members["node2"] = false
	f.rounds(t, m, 30)
	return f, m
}

func (f *fake) confirm(node string) {
	f.commands = fmt.Sprintf("fence-confirm %s root@node3 %d\n", node, f.Now())
}

func TestWaitForConfirmation(t *testing.T) {
	t.Run("service that waits holds up no other", func(t *testing.T) {
		f, _ := stranded(t)
		require.Equal(t, "node2", f.services["vm:1"].Node)
		require.NotEqual(t, "node2", f.services["vm:2"].Node)
		require.Equal(t, []ha.SID{"vm:1"}, f.manager.Proofs.Waiting)
	})

	t.Run("new master goes on waiting and does not say it again", func(t *testing.T) {
		f, _ := stranded(t)
		delete(f.lrms, "node2") // a missing file confirms nothing
		m := f.master(t)
		for range 30 {
			require.Empty(t, about(f.rounds(t, m, 1), "node2"))
			require.True(t, f.manager.AwaitsConfirmation("vm:1"))
		}
		f.members["node2"] = true
		f.rounds(t, m, 1)
		require.False(t, f.manager.AwaitsConfirmation("vm:1"))
		require.Equal(t, "node2", f.services["vm:1"].Node)
	})

	t.Run("service that waits follows its configuration", func(t *testing.T) {
		f, m := stranded(t)
		f.guest("vm:1", "node3", ha.RequestStarted)
		require.Equal(t, []string{"info: fixup service 'vm:1' location (node2 => node3)"}, f.rounds(t, m, 1))
		require.False(t, f.manager.AwaitsConfirmation("vm:1"))
		require.False(t, f.manager.IsProtected("vm:1"))
	})
}

func TestConfirmation(t *testing.T) {
	t.Run("confirmation recovers", func(t *testing.T) {
		f, m := stranded(t)
		f.confirm("node2")
		require.Len(t, about(f.rounds(t, m, 1), "warning: fencing: root@node3 confirms that node 'node2' is off"), 1)
		require.NotEqual(t, "node2", f.services["vm:1"].Node)
		require.Empty(t, f.manager.Proofs.Waiting)

		f.guest("vm:3", "node2", ha.RequestStarted)
		f.rounds(t, m, 2)
		require.NotEqual(t, "node2", f.services["vm:3"].Node, "it still holds")

		f.members["node2"] = true
		f.rounds(t, m, 1)
		f.members["node2"] = false
		f.guest("vm:4", "node2", ha.RequestStarted)
		f.rounds(t, m, 30)
		require.True(t, f.manager.AwaitsConfirmation("vm:4"), "the node was seen again")
	})

	t.Run("confirmation recovers what was frozen for a reboot", func(t *testing.T) {
		f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Freeze, Node: "node2"}})
		f.setMode("node2", ha.ModeRestart)
		f.members["node2"] = false
		require.Empty(t, about(f.rounds(t, m, 30), "fence"))
		members, err := f.Members()
		require.NoError(t, err)
		m.fencer.monitor.observe(members, nil) // as the daemon does before each round
		f.confirm("node2")
		log := f.rounds(t, m, 1)
		require.NotEqual(t, "node2", f.services["vm:1"].Node, log)
	})
}

func TestConfirmationsThatDoNotCount(t *testing.T) {
	f, m := stranded(t)
	f.confirm("node3")
	require.Len(t, about(f.rounds(t, m, 1), "node is a member of the cluster"), 1)

	f.confirm("node2") // it stays in the queue while the node comes and goes
	queued := f.commands
	f.commands, f.members["node2"] = "", true
	f.rounds(t, m, 3)
	f.commands, f.members["node2"] = queued, false
	require.Len(t, about(f.rounds(t, m, 30), "node may have been back since"), 1)
	require.Empty(t, f.manager.Proofs.Confirmed)

	f.manager.Proofs.Confirmed = map[string]ha.Confirmation{"node2": {By: "root@node3", Time: f.Now() - 60}}
	f.rounds(t, f.master(t), 30) // it has not watched for a minute
	require.Equal(t, "node2", f.services["vm:1"].Node)
}

func TestExplainNamesWaitForConfirmation(t *testing.T) {
	f, _ := stranded(t)
	e, err := rationale.Explain(f, "vm:1")
	require.NoError(t, err)
	require.True(t, e.AwaitsConfirmation)
	require.Equal(t, []string{"'node2' is lost, and the guest may still run there without a watchdog: it waits for proof that the node is off"}, e.Because)
	require.Equal(t, "'ha-manager fence confirm node2', once that node is off", e.Moves[0])
	require.Nil(t, e.Fencing)

	e, err = rationale.Explain(f, "vm:2")
	require.NoError(t, err)
	require.False(t, e.AwaitsConfirmation)
	require.False(t, e.Unprotected)
}

// A live migration was reported as failed, but had moved the guest.
func TestGuestIsNotRelocatedToWhereItRuns(t *testing.T) {
	f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node2")})
	f.guest("vm:1", "node3", ha.RequestStarted)
	f.commands = "relocate vm:1 node3\n"
	require.Len(t, about(f.rounds(t, m, 1), "already on node 'node3'"), 1)
	require.False(t, f.manager.IsProtected("vm:1"))
}
