package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

type guestList = map[ha.SID]ha.Presence

// migrating returns a master whose vm:1 is on its way from node2 to node3. The target has answered.
func migrating(t *testing.T) (*fake, *Manager) {
	t.Helper()
	f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Migrate, Node: "node2", Target: "node3", UID: "o", Guarded: true}})
	f.guestLocks["vm:1"] = ha.LockMigrate
	f.lrms["node2"].Guests = guestList{"vm:1": {}}
	f.lrms["node3"].Guards, f.lrms["node3"].Guests = []string{"o"}, guestList{"vm:1": {Role: ha.RoleIncoming, State: ha.RunStateEmpty}}
	f.rounds(t, m, 1)
	return f, m
}

func requireService(t *testing.T, f *fake, state ha.ServiceState, node string, isProtected bool) {
	t.Helper()
	s := f.manager.ServiceStatus["vm:1"]
	require.Equal(t, ha.ServiceStatus{State: state, Node: node, Guarded: isProtected}, ha.ServiceStatus{State: s.State, Node: s.Node, Guarded: f.manager.IsProtected("vm:1")})
}

func TestVMWhoseSourceIsLostGoesToItsTarget(t *testing.T) {
	f, m := migrating(t)
	f.members["node2"] = false
	f.rounds(t, m, 10)
	requireService(t, f, ha.Started, "node3", true)
	require.Empty(t, f.guestLocks)
}

func TestInterruptedMigration(t *testing.T) {
	t.Run("VM that its target does not list is recovered as any other", func(t *testing.T) {
		f, m := migrating(t)
		f.members["node2"], f.lrms["node3"].Guests = false, guestList{}
		f.rounds(t, m, 10)
		requireService(t, f, ha.Started, "node1", true)
	})

	// The source may have moved the configuration in its own copy alone, and resumed the guest on the target.
	t.Run("VM of two lost nodes needs the death of both", func(t *testing.T) {
		f, m := migrating(t)
		f.addNode("node4")
		f.addNode("node5")
		f.members["node2"], f.members["node3"] = false, false
		f.agentLock = func(node string) bool { return node == "node2" }
		f.rounds(t, m, 30)
		require.Equal(t, "node3", f.services["vm:1"].Node)
		f.agentLock = func(string) bool { return true }
		f.rounds(t, m, 3)
		requireService(t, f, ha.Started, "node1", true)
	})

	t.Run("Perl target is commanded to stop what it has", func(t *testing.T) {
		f, m := migrating(t)
		f.members["node2"] = false
		f.setMode("node3", ha.ModeActive)
		f.rounds(t, m, 10)
		requireService(t, f, ha.RequestStop, "node3", false)
		require.Equal(t, "0", f.manager.ServiceStatus["vm:1"].Timeout)
	})

	t.Run("VM that was handed over does not wait for its source", func(t *testing.T) {
		f, m := migrating(t)
		f.guest("vm:1", "node3", ha.RequestStarted)
		f.members["node2"] = false
		f.rounds(t, m, 1)
		requireService(t, f, ha.Started, "node3", true)
		require.Equal(t, ha.LockMigrate, f.guestLocks["vm:1"], "it tells the target that the guest has arrived")
	})

	t.Run("master removes the lock for a Perl target", func(t *testing.T) {
		f, m := migrating(t)
		f.guest("vm:1", "node3", ha.RequestStarted)
		f.members["node2"] = false
		f.setMode("node3", ha.ModeActive)
		f.rounds(t, m, 10)
		requireService(t, f, ha.Started, "node3", false)
		require.Empty(t, f.guestLocks)
	})
}

func TestMigrationProtection(t *testing.T) {
	t.Run("answer of a dead target protects the service", func(t *testing.T) {
		for answer, node := range map[string]string{"o": "node1", "another": "node3"} {
			f, m := migrating(t)
			f.guest("vm:1", "node3", ha.RequestStarted)
			f.members["node3"], f.lrms["node3"].Guards = false, []string{answer}
			f.report("node2", "o", ha.ExitSuccess)
			f.rounds(t, m, 30)
			require.Equal(t, node, f.services["vm:1"].Node, answer)
		}
	})

	// Such a source may begin when the target has booted since its answer.
	t.Run("no answer protects what an older source has sent", func(t *testing.T) {
		f, m := migrating(t)
		f.guest("vm:1", "node3", ha.RequestStarted)
		f.report("node2", "o", ha.ExitSuccess)
		f.lrms["node2"].Guests = nil
		f.rounds(t, m, 1)
		requireService(t, f, ha.Started, "node3", false)
	})

	// The guest may have been moved and started by hand meanwhile, and the target has no watchdog for that.
	t.Run("answer from before a disarm does not protect", func(t *testing.T) {
		f, m := migrating(t)
		f.members["node2"], f.agentLock = false, func(string) bool { return false }
		f.rounds(t, m, 10)
		requireService(t, f, ha.Fence, "node2", true)
		require.Equal(t, "o", f.manager.ServiceStatus["vm:1"].UID, "the order stays while the source is fenced")
		for _, command := range []string{"disarm-ha ignore", "arm-ha"} {
			f.commands = command + "\n"
			f.rounds(t, m, 2)
		}
		f.agentLock = func(node string) bool { return node == "node2" }
		f.rounds(t, m, 3)
		requireService(t, f, ha.Started, "node3", false)
	})
}

// afterTheStatuses calls change when the next round has read the status of each LRM.
func afterTheStatuses(f *fake, change func()) {
	reads := 0
	f.takes = func(call string) {
		if call != "ReadLRMStatus" {
			return
		}
		reads++
		if reads == len(f.members)+1 {
			changed := *f.lrms["node3"]
			f.lrms["node3"] = &changed
			change()
		}
	}
}

func TestAnswerThatIsWithdrawnDuringTheRoundDoesNotProtect(t *testing.T) {
	f, m := migrating(t)
	f.guest("vm:1", "node3", ha.RequestStarted)
	f.report("node2", "o", ha.ExitSuccess)
	afterTheStatuses(f, func() { f.lrms["node3"].Guards = []string{} })
	f.rounds(t, m, 1)
	requireService(t, f, ha.Started, "node3", false)
}
