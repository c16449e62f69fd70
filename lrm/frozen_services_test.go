package lrm_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
)

// frozen returns a node with a service that was frozen while it was running.
func frozen(t *testing.T) (*world, *lrm.LRM) {
	w := newWorld(t)
	w.assign("vm:100", ha.Freeze, "a")
	w.guests.running["vm:100"] = true
	l := w.lrm()
	return w, l
}

// The master thaws the services when it reads that the LRM is active. From then on, a free
// lock proves to the master that the node is dead.
func TestFrozenServicesAreProtectedBeforeTheMasterMayThawThem(t *testing.T) {
	w, l := frozen(t)
	w.take()
	w.round(l)
	require.Equal(t, []string{"lock", "watchdog open", "write active active"}, w.only("lock", "watchdog", "write"))

	w.assign("vm:100", ha.Started, "b")
	w.round(l)
	require.Equal(t, ha.LRMActive, l.State())
}

func TestFrozenServices(t *testing.T) {
	t.Run("LRM without its lock does not let frozen services be thawed", func(t *testing.T) {
		w, l := frozen(t)
		w.lockTaken = false
		for range 10 {
			w.round(l)
		}
		require.Empty(t, w.only("write", "watchdog"))
		w.lockTaken = true
		w.round(l)
		require.Equal(t, []string{"watchdog open", "write active active"}, w.only("write", "watchdog"))
	})

	t.Run("LRM that cannot read what is frozen waits", func(t *testing.T) {
		w, l := frozen(t)
		w.readErr = errBroken
		w.round(l)
		require.Empty(t, w.only("write"))
		w.readErr = nil
		w.round(l)
		require.Equal(t, []string{"watchdog open", "write active active"}, w.only("write", "watchdog"))
	})

	t.Run("armed node holds its lock before it is active", func(t *testing.T) {
		w, l := frozen(t)
		w.disarm(true)
		w.round(l)
		require.Empty(t, w.only("lock", "watchdog"))
		w.disarm(false)
		w.round(l)
		require.Equal(t, []string{"lock", "watchdog open", "write active active"}, w.only("lock", "watchdog", "write"))
	})

	// The master must know that the LRM is disarmed before the lock is free. If the status
	// cannot be written, the LRM keeps the lock.
	t.Run("node that cannot report that it is disarmed keeps its lock", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.assign("vm:100", ha.Freeze, "b")
		w.disarm(true)
		w.writeErr = errBroken
		for range 3 {
			w.round(l)
			require.Equal(t, ha.LRMActive, l.State())
		}
		require.NotContains(t, w.take(), "release lock")
		w.writeErr = nil
		w.round(l)
		require.Equal(t, ha.LRMWaitForAgentLock, l.State())
	})
}

// Frozen services need no lock while the LRM restarts again.
func TestFrozenServicesDoNotHoldUpARestart(t *testing.T) {
	w, l := frozen(t)
	w.round(l)
	w.take()
	l.RequestShutdown()
	w.lastRound(l)
	require.Equal(t, []string{"watchdog update", "lock", "watchdog close"}, w.only("lock", "watchdog"))
	require.Equal(t, ha.ModeRestart, w.written.Mode)
}

// The node may have booted with longer timeouts.
func TestOldTimeoutsAreWithdrawnBeforeTheLockIsTaken(t *testing.T) {
	w, l := frozen(t)
	w.target = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeRestart, Promise: 25}
	w.writeErr = errors.New("no quorum")
	w.take()
	w.round(l)
	require.Empty(t, w.only("lock"))

	w.writeErr, w.lockTaken = nil, false
	w.round(l)
	require.Equal(t, &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeRestart, Guests: map[ha.SID]ha.Presence{"vm:100": {}}}, w.written)
}
