package lrm_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
)

// closes runs rounds until the daemon ends, at most so many, and reports whether it has closed the watchdog.
func (w *world) closes(l *lrm.LRM, rounds int) bool {
	for alive := true; alive && rounds > 0; rounds-- {
		alive, _ = l.Iterate() // some of these rounds fail on purpose
	}
	return slices.Contains(w.take(), "watchdog close")
}

// exits are the ways in which an LRM gives up its watchdog while vm:100 runs on.
var exits = map[string]func(*world, *lrm.LRM){
	"restart": func(w *world, l *lrm.LRM) {
		l.RequestShutdown()
		w.assign("vm:100", ha.Freeze, "frozen")
	},
	"disarm": func(w *world, _ *lrm.LRM) {
		w.disarm(true)
		w.assign("vm:100", ha.Freeze, "frozen")
	},
	"removed from HA": func(w *world, _ *lrm.LRM) {
		clear(w.services)
		clear(w.manager.ServiceStatus)
	},
	"removed from HA, in maintenance": func(w *world, _ *lrm.LRM) {
		w.maintenance(true)
		clear(w.services)
		clear(w.manager.ServiceStatus)
	},
}

func TestWatchdogAtDisarm(t *testing.T) {
	t.Run("watchdog closes over a guest only when others have the status", func(t *testing.T) {
		for name, exit := range exits {
			t.Run(name, func(t *testing.T) {
				w := newWorld(t)
				l := w.active()
				w.unspread = true
				exit(w, l)
				rounds := 3
				if name == "removed from HA" {
					rounds = 100 // it takes that long to go idle
				}
				require.False(t, w.closes(l, rounds))
				require.NotZero(t, w.asks, "the proof must be newer than the status")
				w.unspread = false
				require.True(t, w.closes(l, rounds))
			})
		}
	})

	t.Run("a guest that is frozen again needs a new barrier", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.unspread = true
		exits["restart"](w, l)
		require.False(t, w.closes(l, 3))
		barriers := w.asks

		w.assign("vm:100", ha.Started, "unfrozen")
		require.False(t, w.closes(l, 1))
		w.assign("vm:100", ha.Freeze, "frozen again")
		w.unspread = false
		require.True(t, w.closes(l, 3))
		require.Greater(t, w.asks, barriers)
	})

	t.Run("without a guest the watchdog closes without evidence", func(t *testing.T) {
		for name, exit := range exits {
			w := newWorld(t)
			l := w.active()
			w.unspread = true
			clear(w.guests.running)
			exit(w, l)
			require.True(t, w.closes(l, 100), name)
		}
	})

	t.Run("status that is missing or unreadable allows nothing", func(t *testing.T) {
		for name, exit := range exits {
			for fault, damage := range map[string]func(*world){
				"missing":    func(w *world) { w.manager = ha.ManagerStatus{} },
				"unreadable": func(w *world) { w.readErr = errBroken },
			} {
				w := newWorld(t)
				l := w.active()
				exit(w, l)
				damage(w)
				require.False(t, w.closes(l, 100), "%s, %s", name, fault)
			}
		}
	})

	t.Run("watchdog stays open over a guest without its configuration", func(t *testing.T) {
		w, l := astray(t)
		w.unlisted = true
		l.RequestShutdown()
		w.rounds(l, 60)
		require.Equal(t, []string{"warning: the watchdog stays open while vm:100 runs here: a guest may run without its configuration"},
			w.only("warning: the watchdog", "watchdog close"))
		w.runState = ha.RunStateHanded
		require.True(t, w.closes(l, 2))
	})
}

// A reboot with the policy "freeze" stops the guests, and waits in vain for a master to freeze them.
func TestWatchdogStaysOpenOverAGuestWhoseStopHasFailed(t *testing.T) {
	for _, fails := range []bool{false, true} {
		w := newWorld(t)
		l := w.active()
		w.shutdown, w.reboot, w.policy, w.guests.refuse = true, true, ha.PolicyFreeze, fails
		l.RequestShutdown()
		require.Equal(t, !fails, w.closes(l, 1000))
		require.Equal(t, fails, w.guests.running["vm:100"])
	}
}
