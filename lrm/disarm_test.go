package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
)

func TestDisarmedNode(t *testing.T) {
	t.Run("disarmed node rests", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.disarm(true)
		w.manager.ServiceStatus["vm:100"].State = ha.Freeze
		w.round(l)
		require.Equal(t, []string{
			"watchdog update", "lock",
			"write active disarm",
			"info: HA disarm requested, releasing agent lock and watchdog",
			"release lock", "watchdog close",
			"info: status change active => wait_for_agent_lock",
			"write wait_for_agent_lock disarm", "sleep until 1020",
		}, w.take())
		w.round(l)
		require.Equal(t, []string{"sleep until 1030"}, w.take())

		w.disarm(false)
		w.manager.ServiceStatus["vm:100"].State = ha.Started
		w.round(l)
		require.Equal(t, ha.LRMActive, l.State())
		require.Equal(t, []string{"watchdog open"}, w.only("watchdog"))
	})

	// In mode ignore, the services keep their state, and the master will not recover them, so
	// no watchdog is needed.
	t.Run("disarmed node rests with services that are active", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.disarm(true)
		w.manager.Disarm.Mode = ha.DisarmIgnore
		w.round(l)
		require.Equal(t, ha.LRMWaitForAgentLock, l.State())
		require.Contains(t, w.take(), "watchdog close")
	})

	// The watchdog is only updated if the node is known to be part of the cluster.
	t.Run("watchdog stays open if the stack is armed during the release", func(t *testing.T) {
		for name, c := range map[string]struct {
			released bool
			node     ha.NodeState
			want     []string
		}{
			"released":     {true, ha.NodeOnline, []string{"watchdog update"}},
			"not released": {false, ha.NodeOnline, nil},
			"to be fenced": {true, ha.NodeFence, nil},
		} {
			t.Run(name, func(t *testing.T) {
				w := newWorld(t)
				l := w.active()
				w.disarm(true)
				w.manager.Disarm.Mode = ha.DisarmIgnore
				w.onRelease = func() bool {
					w.take()
					w.disarm(false)
					w.manager.NodeStatus[here] = c.node
					return c.released
				}
				w.round(l)
				require.Equal(t, ha.LRMWaitForAgentLock, l.State())
				require.Equal(t, c.want, w.only("watchdog"))
			})
		}
	})

	t.Run("disarmed node waits for its workers", func(t *testing.T) {
		w := newWorld(t)
		w.workers = 1
		l := w.active()
		w.assign("vm:101", ha.Started, "b")
		w.assign("vm:102", ha.Started, "c")
		w.round(l)
		w.disarm(true)
		w.round(l)
		require.Equal(t, ha.LRMActive, l.State())
		w.end("vm:101", ha.ExitSuccess)
		w.round(l)
		require.Equal(t, ha.LRMActive, l.State(), "what waits is carried out")
		w.end("vm:102", ha.ExitSuccess)
		w.round(l)
		require.Equal(t, ha.LRMWaitForAgentLock, l.State())
	})

	t.Run("disarmed node without the configuration keeps the watchdog", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.disarm(true)
		w.confErr = errBroken
		require.ErrorIs(t, w.failedRound(l), errBroken)
		require.Equal(t, []string{"watchdog update", "lock"}, w.take())
		require.Equal(t, ha.LRMActive, l.State())
	})

	t.Run("disarmed node that must be fenced does not rest", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.disarm(true)
		w.manager.NodeStatus[here] = ha.NodeFence
		w.round(l)
		require.Equal(t, ha.LRMLostAgentLock, l.State())
		require.Empty(t, w.only("watchdog"))
	})

	t.Run("disarmed node with a lost lock gets it back first", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.lockTaken = false
		w.round(l)
		w.disarm(true)
		w.round(l)
		require.Equal(t, ha.LRMLostAgentLock, l.State())
		require.NotContains(t, w.take(), "watchdog close")
		w.lockTaken = true
		w.round(l)
		w.round(l)
		require.Equal(t, ha.LRMWaitForAgentLock, l.State())
	})

	t.Run("disarmed node in maintenance", func(t *testing.T) {
		w := newWorld(t)
		l := w.inMaintenance()
		w.disarm(true)
		w.maintenance(false)
		w.round(l)
		require.Equal(t, ha.LRMActive, l.State(), "a service is active here, and the maintenance over")

		w = newWorld(t)
		l = w.inMaintenance()
		w.disarm(true)
		w.maintenance(false)
		w.manager.ServiceStatus["vm:100"].State = ha.Freeze
		w.take()
		w.round(l)
		require.Equal(t, []string{
			"info: HA disarm requested during maintenance, releasing agent lock and watchdog",
			"release lock", "watchdog close",
			"info: status change maintenance => wait_for_agent_lock",
			"write wait_for_agent_lock disarm", "sleep until 1025",
		}, w.take())
	})

	// The LRM must finish commands for which a disarm waits, even if it was idle. It leaves other
	// services alone: they are about to be frozen, or need an administrator.
	t.Run("disarmed node does what the disarm waits for", func(t *testing.T) {
		w, l := disarmed(t)
		w.assign("vm:101", ha.Migrate, "b").Target = elsewhere
		w.assign("vm:102", ha.Started, "c")
		w.round(l)
		require.Equal(t, ha.LRMActive, l.State())
		require.Equal(t, []string{"watchdog open", "agent migrate vm:101 node2"}, w.only("watchdog", "agent"))

		w.round(l)
		require.Equal(t, ha.LRMActive, l.State(), "until the master knows that it is done")
		require.NotContains(t, w.take(), "release lock")
		w.drop("vm:101")
		w.round(l)
		require.Equal(t, ha.LRMWaitForAgentLock, l.State())
	})

	t.Run("daemon ends while disarmed", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.disarm(true)
		w.manager.ServiceStatus["vm:100"].State = ha.Freeze
		w.round(l)
		w.take()
		w.request(l, restart)
		w.lastRound(l)
		require.Equal(t, []string{"info: got shutdown request while HA stack is disarmed - safely exiting", "write wait_for_agent_lock disarm"}, w.take())
		require.True(t, w.written.HasEnded())
		require.True(t, w.guests.running["vm:100"])
	})

	// No other program shuts down the guests of the stack. Without the LRM, they would be
	// killed when the node goes down.
	t.Run("disarmed node that goes down stops what is frozen", func(t *testing.T) {
		w, l := disarmed(t)
		w.workers = 1
		w.request(l, poweroff)
		w.round(l)
		require.Equal(t, ha.LRMWaitForAgentLock, l.State())
		w.end("vm:100", ha.ExitSuccess)
		w.lastRound(l)
		const write = "write wait_for_agent_lock disarm"
		require.Equal(t, []string{write, write}, w.only("lock", "watchdog", "write"), "it takes no lock to stop something")
		require.True(t, w.written.Answer.Exited, "its last write announces the exit")

		w, l = disarmed(t)
		w.manager.Disarm.Mode = ha.DisarmIgnore
		w.assign("vm:100", ha.Started, "a") // in this mode, the system handles it
		w.round(l)
		w.request(l, poweroff)
		w.lastRound(l)
		require.Empty(t, w.only("agent"))
	})

	// The daemon was told to end while the stack was disarmed. If its guests are active again
	// before it ends, it must not leave them without protection.
	t.Run("daemon ends when the stack is armed again", func(t *testing.T) {
		w := newWorld(t)
		w.workers = 1
		l := w.active()
		w.assign("vm:101", ha.Started, "b")
		w.round(l)
		w.disarm(true)
		w.round(l)
		w.request(l, restart)
		require.Equal(t, ha.ModeDisarm, l.Mode())
		w.disarm(false)
		w.end("vm:101", ha.ExitSuccess)
		w.take()
		w.round(l)
		require.Equal(t, []string{"info: restart LRM, freeze all services", "write active restart"}, w.only("info", "write")[:2])
		require.Equal(t, ha.LRMActive, l.State(), "until the master has frozen them")
		w.manager.ServiceStatus["vm:100"].State = ha.Freeze
		w.manager.ServiceStatus["vm:101"].State = ha.Freeze
		w.lastRound(l)
	})

	// The master may know that the services are frozen, but not that the LRM has ended.
	t.Run("disarmed daemon without its lock does not end unheard", func(t *testing.T) {
		w := newWorld(t)
		w.assign("vm:100", ha.Started, "a")
		w.guests.running["vm:100"] = true
		l := w.lrm()
		w.round(l)
		w.lockTaken, w.quorate = false, false
		w.round(l)
		require.Equal(t, ha.LRMLostAgentLock, l.State())
		w.manager.ServiceStatus["vm:100"].State = ha.Freeze
		w.disarm(true)
		w.now += ha.DefaultGrace
		w.round(l)
		w.request(l, restart)
		w.take()
		w.round(l)
		require.Empty(t, w.only("watchdog"), "which resets the node")
	})
}

// disarmed returns an idle LRM of a node with a frozen service that runs.
func disarmed(t *testing.T) (*world, *lrm.LRM) {
	w := newWorld(t)
	w.assign("vm:100", ha.Freeze, "a")
	w.guests.running["vm:100"] = true
	w.disarm(true)
	l := w.lrm()
	w.round(l)
	require.Equal(t, ha.LRMWaitForAgentLock, l.State())
	w.take()
	return w, l
}
