package lrm_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
)

// returned returns a node that was fenced and is back. A guest has moved to it, and the
// master that fenced it still has its lock.
func returned(t *testing.T) (*world, *lrm.LRM) {
	w := newWorld(t)
	w.watched, w.lockTaken = true, false
	w.manager.MasterNode, w.manager.Timestamp = elsewhere, 7
	w.assign("vm:100", ha.Started, "a")
	w.guests.running["vm:100"] = true
	return w, lrm.New(w, &w.guests, lrm.Config{})
}

func TestLockTakeover(t *testing.T) {
	// Until the master has written which services are left on this node, it may still be
	// recovering services because it has the lock.
	t.Run("LRM takes over its lock after the master has written its status", func(t *testing.T) {
		w, l := returned(t)
		for range 5 {
			w.round(l)
		}
		require.NotContains(t, w.take(), "lock claimed")
		require.Equal(t, ha.LRMWaitForAgentLock, l.State())
		w.manager.Timestamp++
		w.round(l)
		require.Contains(t, w.take(), "lock claimed")
		require.Equal(t, ha.LRMActive, l.State())
	})

	// A Perl master migrates a VM here as soon as the node is online. If the node went offline
	// again within a minute, the master would take the lock that it still has to mean that
	// the node is dead.
	t.Run("LRM takes over its lock at once for a live migration", func(t *testing.T) {
		for state, claims := range map[ha.NodeState]bool{ha.NodeOnline: true, ha.NodeUnknown: false, ha.NodeFence: false} {
			w, l := returned(t)
			w.drop("vm:100")
			s := w.assign("vm:200", ha.Migrate, "b")
			s.Node, s.Target = elsewhere, here
			w.manager.NodeStatus[here] = state
			w.round(l)
			require.Equal(t, claims, slices.Contains(w.take(), "lock claimed"), state)
		}
	})

	t.Run("LRM that is to be fenced does not take over its lock", func(t *testing.T) {
		w, l := returned(t)
		w.round(l)
		w.manager.Timestamp++
		w.onLock = func() { w.manager.NodeStatus[here] = ha.NodeFence }
		for range 5 {
			w.round(l)
		}
		require.NotContains(t, w.take(), "lock claimed")
	})

	// If the node is cut off, it must not keep running guests that another node starts.
	t.Run("guest without the lock is protected by the watchdog", func(t *testing.T) {
		w, l := returned(t)
		w.onLock = func() {
			require.Equal(t, []string{"watchdog open"}, w.only("watchdog"), "before it asks")
			w.onLock = nil
		}
		w.round(l)
		w.round(l)
		require.Equal(t, []string{"watchdog update"}, w.only("watchdog"))
		w.quorate = false
		for range 5 {
			w.round(l)
		}
		require.Empty(t, w.only("watchdog"), "it runs out")
		w.quorate = true
		w.drop("vm:100")
		w.round(l)
		require.Equal(t, []string{"watchdog close"}, w.only("watchdog"), "the guest has left")
	})

	// The guest arrived while the LRM was still trying to get the lock.
	t.Run("node that is cut off with a guest is reset", func(t *testing.T) {
		w, l := returned(t)
		w.quorate = false
		w.assign("vm:100", ha.Freeze, "b")
		w.round(l)
		require.Empty(t, w.only("watchdog"), "no other node starts it")
		w.assign("vm:100", ha.Started, "c")
		for range 5 {
			w.round(l)
		}
		require.Equal(t, []string{"watchdog open"}, w.only("watchdog"), "and it runs out")
	})

	// The VM arrives whether or not this node has its lock, and the node may be cut off
	// immediately afterwards.
	t.Run("watchdog is armed before a VM comes", func(t *testing.T) {
		w, l := returned(t)
		w.manager.NodeStatus[here] = ha.NodeUnknown // so that the lock is not claimed yet
		delete(w.guests.running, "vm:100")
		w.round(l)
		require.Empty(t, w.only("watchdog"), "what is to be started here waits for the lock")
		s := w.assign("vm:200", ha.Migrate, "b")
		s.Node, s.Target = elsewhere, here
		w.round(l)
		require.Equal(t, []string{"watchdog open"}, w.only("watchdog"))
		w.drop("vm:200")
		w.round(l)
		require.Equal(t, []string{"watchdog close"}, w.only("watchdog"), "nobody would update it")
	})

	// A Perl source node does not check whether the target knows about the migration.
	t.Run("VM that comes unheard is protected", func(t *testing.T) {
		for state, want := range map[ha.ServiceState][]string{ha.Started: {"watchdog open"}, ha.Freeze: nil} {
			w := newWorld(t)
			w.watched = true
			s := w.assign("vm:100", state, "a")
			s.Node = elsewhere
			l := w.lrm()
			w.round(l)
			w.readErr, w.refresh, w.quorate = errBroken, false, false
			w.round(l)
			require.Empty(t, w.only("watchdog"))
			w.guests.running["vm:100"] = true
			for range 3 {
				w.round(l)
			}
			require.Equal(t, want, w.only("watchdog"), "it is not updated: the cluster may have cut this node off")
		}
	})

	t.Run("disarm ends the watchdog of a guest without the lock", func(t *testing.T) {
		w, l := returned(t)
		w.round(l)
		w.take()
		w.assign("vm:100", ha.Freeze, "b")
		w.disarm(true)
		w.round(l)
		require.Equal(t, []string{"watchdog close"}, w.only("watchdog"))
	})

	// If the master does not know about the restart, it would take the free lock to mean that
	// the node is dead.
	t.Run("LRM that ends gets the lock for what it protects first", func(t *testing.T) {
		w, l := returned(t)
		w.round(l)
		l.RequestShutdown()
		w.take()
		for range 3 {
			w.round(l)
		}
		require.NotContains(t, w.only("watchdog"), "watchdog close")
		w.watched = false
		w.round(l)
		require.NotContains(t, w.only("watchdog"), "watchdog close", "it may run, as far as anybody knows")
		w.watched = true
		w.lockTaken = true
		w.round(l)
		require.Equal(t, ha.LRMActive, l.State())
		w.assign("vm:100", ha.Freeze, "b")
		w.lastRound(l)
		require.Contains(t, w.take(), "watchdog close")
	})

	// A guest that was already moving here when the node began to go down is stopped as well.
	t.Run("guest that comes during a shutdown is stopped", func(t *testing.T) {
		w, l := returned(t)
		w.lockTaken = true
		w.round(l)
		w.shutdown = true
		s := w.assign("vm:200", ha.Migrate, "b")
		s.Node, s.Target = elsewhere, here
		l.RequestShutdown()
		w.guests.running["vm:200"] = true
		w.services["vm:200"] = ha.ServiceConfig{Node: here}
		alive := true
		for alive {
			var err error
			alive, err = l.Iterate()
			require.NoError(t, err)
		}
		require.Empty(t, w.guests.running["vm:200"])
		require.Empty(t, w.guests.running["vm:100"])
	})

	// A service that has moved away before the shutdown cannot be running on the node.
	t.Run("stop of a service that has left is no failure", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.services["vm:100"] = ha.ServiceConfig{Node: elsewhere} // the status does not say so yet
		delete(w.guests.running, "vm:100")
		w.shutdown = true
		l.RequestShutdown()
		w.take()
		w.lastRound(l)
		require.Contains(t, w.take(), "watchdog close")
	})

	t.Run("lock is not taken over because the watchdog fails", func(t *testing.T) {
		w := newWorld(t)
		w.assign("vm:100", ha.Started, "a")
		w.openErr = errBroken
		l := w.lrm()
		for range 3 {
			w.manager.Timestamp++
			w.round(l)
		}
		require.Contains(t, w.record, "lock")
		require.NotContains(t, w.record, "lock claimed")
	})
}
