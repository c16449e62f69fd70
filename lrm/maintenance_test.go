package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
)

// inMaintenance returns an LRM in maintenance whose service vm:100 has not been
// moved yet.
func (w *world) inMaintenance() *lrm.LRM {
	w.t.Helper()
	l := w.active()
	w.maintenance(true)
	w.round(l)
	require.Equal(w.t, ha.LRMMaintenance, l.State())
	w.take()
	return l
}

func TestMaintenanceMovesTheServicesAndThenGivesBackTheLock(t *testing.T) {
	w := newWorld(t)
	l := w.active()
	w.maintenance(true)
	w.round(l)
	require.Equal(t, []string{
		"watchdog update", "lock", "info: status change active => maintenance",
		"write maintenance maintenance", "sleep until 1015",
	}, w.take())

	w.assign("vm:100", ha.Migrate, "b").Target = elsewhere
	w.round(l)
	require.Equal(t, []string{
		"watchdog update", "lock", "write maintenance maintenance",
		"agent migrate vm:100 node2", "write maintenance maintenance", "sleep until 1020",
	}, w.take())

	w.drop("vm:100")
	w.round(l)
	require.Equal(t, []string{
		"watchdog close", "release lock", "write maintenance maintenance", "sleep until 1025",
	}, w.take())
	w.round(l)
	require.Equal(t, []string{"release lock", "sleep until 1030"}, w.take())
}

func TestMaintenanceOfANodeThatOnlyWaits(t *testing.T) {
	w := newWorld(t)
	w.maintenance(true)
	l := w.lrm()
	w.round(l)
	require.Equal(t, ha.LRMWaitForAgentLock, l.State())
	require.Equal(t, ha.ModeMaintenance, w.written.Mode)

	w.assign("vm:100", ha.Started, "a")
	w.round(l)
	require.Equal(t, ha.LRMActive, l.State(), "the master still has to move what is here")
	w.round(l)
	require.Equal(t, ha.LRMMaintenance, l.State())
}

func TestMaintenanceKeepsTheLockForAService(t *testing.T) {
	w := newWorld(t)
	l := w.inMaintenance()
	w.lockTaken = false
	w.round(l)
	require.Equal(t, ha.LRMLostAgentLock, l.State())
	require.NotContains(t, w.take(), "watchdog close")
	w.lockTaken = true
	w.round(l)
	require.Equal(t, ha.LRMActive, l.State())
	w.round(l)
	require.Equal(t, ha.LRMMaintenance, l.State())
}

func TestMaintenanceKeepsTheLockForAWorker(t *testing.T) {
	w := newWorld(t)
	w.workers = 4
	l := w.inMaintenance()
	w.assign("vm:100", ha.Migrate, "b").Target = elsewhere
	w.round(l)
	w.drop("vm:100") // by an administrator
	w.take()
	for range 3 {
		w.round(l)
		require.ElementsMatch(t, []string{"watchdog update", "lock", "watchdog update"}, w.only("lock", "watchdog", "release"))
	}
	w.end("vm:100", ha.ExitSuccess)
	w.round(l)
	require.Equal(t, []string{"watchdog close", "release lock"}, w.only("lock", "watchdog", "release"))
}

func TestMaintenanceLosesTheLockWithAWorker(t *testing.T) {
	w := newWorld(t)
	w.workers = 4
	l := w.inMaintenance()
	w.assign("vm:100", ha.Migrate, "b").Target = elsewhere
	w.round(l)
	w.drop("vm:100")
	w.lockTaken = false
	w.round(l)
	require.Equal(t, ha.LRMLostAgentLock, l.State())
}

func TestMaintenanceTakesTheLockBackForWhatComes(t *testing.T) {
	w := newWorld(t)
	l := w.inMaintenance()
	w.drop("vm:100")
	w.round(l)
	w.assign("vm:101", ha.Started, "b")
	w.take()
	w.round(l)
	require.Equal(t, []string{"lock", "watchdog open", "agent start vm:101"}, w.only("lock", "watchdog", "agent"))
}

// The LRM reads the master's commands twice in a round, and may release the lock
// between the two. The Perl stack would start the service.
func TestMaintenanceDoesNotTouchWhatCameWhileItHadNoLock(t *testing.T) {
	w := newWorld(t)
	l := w.inMaintenance()
	w.drop("vm:100")
	w.round(l)
	w.take()
	reads := 0
	w.onRead = func() {
		reads++
		if reads == 2 {
			w.assign("vm:101", ha.Started, "b")
		}
	}
	w.round(l)
	require.Empty(t, w.only("agent", "watchdog"))
	w.round(l)
	require.Equal(t, []string{"watchdog open", "agent start vm:101"}, w.only("agent", "watchdog"))
}

func TestMaintenanceKeepsStoppedServicesStopped(t *testing.T) {
	w := newWorld(t)
	l := w.inMaintenance()
	w.drop("vm:100")
	w.assign("vm:101", ha.Stopped, "b")
	w.round(l)
	w.guests.running["vm:101"] = true
	w.round(l)
	require.Equal(t, []string{"agent shutdown vm:101 "}, w.only("agent"))
}

func TestMaintenanceMode(t *testing.T) {
	t.Run("end of maintenance", func(t *testing.T) {
		w := newWorld(t)
		l := w.inMaintenance()
		w.drop("vm:100")
		w.round(l)
		w.maintenance(false)
		w.take()
		w.round(l)
		require.Equal(t, []string{
			"lock", "watchdog open", "info: status change maintenance => active", "write active active", "sleep until 1030",
		}, w.take())
	})

	t.Run("end of maintenance without the lock", func(t *testing.T) {
		w := newWorld(t)
		l := w.inMaintenance()
		w.drop("vm:100")
		w.round(l)
		w.maintenance(false)
		w.lockTaken = false
		w.round(l)
		require.Equal(t, ha.LRMWaitForAgentLock, l.State(), "it had no lock to lose")
	})

	// An LRM of the Perl stack sends a running VM whether or not the target has its lock.
	t.Run("VM that comes to an empty node in maintenance is protected", func(t *testing.T) {
		for name, trouble := range map[string]func(*world){
			"the lock is refused":   func(w *world) { w.assign("vm:100", ha.Started, "c") },
			"the maintenance ends":  func(w *world) { w.maintenance(false) },
			"the node is fenced":    func(w *world) { w.assign("vm:100", ha.Fence, "c") },
			"the quorum is lost":    func(w *world) { w.quorate = false },
			"the file system hangs": func(w *world) { w.readErr, w.refresh = errBroken, false },
		} {
			t.Run(name, func(t *testing.T) {
				w := newWorld(t)
				w.watched = true
				l := w.inMaintenance()
				w.assign("vm:100", ha.Started, "b").Node = elsewhere
				delete(w.guests.running, "vm:100")
				w.round(l)
				require.Contains(t, w.take(), "watchdog close")

				w.guests.running["vm:100"], w.lockTaken = true, false
				trouble(w)
				w.round(l)
				require.Equal(t, []string{"watchdog open"}, w.only("watchdog"))
				require.Equal(t, ha.LRMWaitForAgentLock, l.State())
			})
		}
	})

	// Services that cannot move to any other node would keep the node in
	// maintenance forever.
	t.Run("end of maintenance does not wait for services", func(t *testing.T) {
		w := newWorld(t)
		l := w.inMaintenance()
		w.maintenance(false)
		w.take()
		w.round(l)
		require.Equal(t, ha.LRMActive, l.State())
		require.Equal(t, []string{"watchdog update", "lock"}, w.only("lock", "watchdog"), "it is guarded all the time")
		require.Equal(t, ha.ModeActive, w.written.Mode)
	})

	t.Run("daemon in maintenance ends when the node is empty", func(t *testing.T) {
		for _, e := range []ending{restart, poweroff, reboot} {
			w := newWorld(t)
			w.policy = ha.PolicyMigrate
			l := w.inMaintenance()
			w.request(l, e)
			w.round(l)
			w.round(l)
			require.True(t, w.guests.running["vm:100"])
			w.assign("vm:100", ha.Migrate, "b").Target = elsewhere
			w.round(l)
			w.drop("vm:100")
			w.take()
			w.lastRound(l)
			require.Equal(t, []string{"watchdog close", "release lock", "write maintenance maintenance"}, w.take())
			require.True(t, w.written.HasEnded())
		}
	})

	// The policy migrate starts maintenance without a request.
	t.Run("shutdown by migration", func(t *testing.T) {
		w := newWorld(t)
		w.policy = ha.PolicyMigrate
		l := w.active()
		w.request(l, poweroff)
		w.round(l)
		require.Equal(t, ha.LRMMaintenance, l.State(), "the manager status does not have to say so")
		w.drop("vm:100")
		w.lastRound(l)
	})

	// The LRM is in maintenance mode, has been asked to end, and then gets the
	// lock. In the Perl stack, it closes the watchdog and ends at once, and leaves
	// behind the guests that it should have moved away.
	t.Run("daemon in maintenance mode hands over before it ends", func(t *testing.T) {
		for name, before := range map[string]func(*world) *lrm.LRM{
			"the lock was lost": func(w *world) *lrm.LRM {
				l := w.inMaintenance()
				w.lockTaken = false
				w.round(l)
				return l
			},
			"the lock was never held": func(w *world) *lrm.LRM {
				w.assign("vm:100", ha.Started, "a")
				w.guests.running["vm:100"] = true
				w.lockTaken = false
				l := w.lrm()
				w.round(l)
				return l
			},
		} {
			for _, e := range []ending{restart, poweroff} {
				t.Run(name+", "+string(e), func(t *testing.T) {
					w := newWorld(t)
					w.policy = ha.PolicyMigrate
					l := before(w)
					w.maintenance(true)
					w.round(l)
					w.request(l, e)
					w.lockTaken = true
					w.round(l)
					require.Equal(t, ha.LRMActive, l.State())
					w.round(l)
					require.Equal(t, ha.LRMMaintenance, l.State())
					require.Empty(t, w.only("watchdog close", "release"))
					require.True(t, w.guests.running["vm:100"])
					w.drop("vm:100")
					w.lastRound(l)
				})
			}
		}
	})
}

// The Perl LRM ends here without a request, and the guests have no LRM until
// the watchdog resets the node.
func TestMaintenanceOutlivesAnOutageOfTheFileSystem(t *testing.T) {
	w := newWorld(t)
	l := w.inMaintenance()
	w.readErr = errBroken
	w.round(l)
	require.Equal(t, []string{
		"err: updating service status from manager failed: cfs connection refused",
		"watchdog update", "lock",
		"err: updating service status from manager failed: cfs connection refused",
		"sleep until 1020",
	}, w.take())
	w.readErr = nil
	w.round(l)
	require.Equal(t, ha.LRMMaintenance, l.State())
}

func TestMaintenanceWithoutTheConfigurationKeepsTheWatchdog(t *testing.T) {
	w := newWorld(t)
	l := w.inMaintenance()
	w.confErr = errBroken
	require.ErrorIs(t, w.failedRound(l), errBroken, "with a service")
	require.Equal(t, []string{"watchdog update", "lock"}, w.take())

	w.now += 5 // the daemon waits after such a round
	w.drop("vm:100")
	require.ErrorIs(t, w.failedRound(l), errBroken, "without, when nobody can tell whether workers run")
	require.Equal(t, []string{"watchdog update", "lock"}, w.take())

	w.confErr = nil
	w.round(l)
	w.confErr = errBroken
	w.take()
	require.ErrorIs(t, w.failedRound(l), errBroken)
	require.Empty(t, w.take(), "what was given back is not taken for that")
}

func TestMaintenanceThatLosesTheConfigurationWithinARound(t *testing.T) {
	w := newWorld(t)
	l := w.inMaintenance()
	reads := 0
	w.onRead = func() {
		reads++
		if reads == 2 {
			w.drop("vm:100")
			w.confErr = errBroken
		}
	}
	require.ErrorIs(t, w.failedRound(l), errBroken)
	require.Equal(t, []string{"watchdog update", "lock"}, w.take())
}

func TestMaintenanceWithAWatchdogThatWillNotClose(t *testing.T) {
	w := newWorld(t)
	l := w.inMaintenance()
	w.drop("vm:100")
	w.closeErr = errBroken
	require.ErrorIs(t, w.failedRound(l), errBroken)
	w.take()
	w.round(l)
	require.Equal(t, []string{"release lock"}, w.only("watchdog", "release"))
}

// CloseWatchdog alone would let the watchdog close, as no guest runs.
func TestMaintenanceKeepsTheLockForAGuestThatIsDown(t *testing.T) {
	w := newWorld(t)
	l := w.active()
	w.maintenance(true)
	delete(w.guests.running, "vm:100")
	w.rounds(l, 3)
	require.Equal(t, ha.LRMMaintenance, l.State())
	require.Empty(t, w.only("watchdog close", "release"))
}
