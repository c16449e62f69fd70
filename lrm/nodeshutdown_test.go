package lrm_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
)

// These tests shut down a node. When the LRM ends depends on its guests.

// goingDown returns an active LRM whose node has just begun to shut down. Its
// service vm:100 is running.
func goingDown(t *testing.T, policy ha.ShutdownPolicy, e ending, prepare func(*world)) (*world, *lrm.LRM) {
	t.Helper()
	w := newWorld(t)
	w.watched, w.workers, w.policy = true, 4, policy
	l := w.active()
	w.worked(func(o action.Command) action.Outcome { return action.Execute(w, &w.guests, o, w.services[o.SID], true) })
	if prepare != nil {
		prepare(w)
	}
	w.request(l, e)
	return w, l
}

// downIn runs rounds until the daemon ends, and returns how long that took. If
// there is a master, it freezes the services of an LRM that restarts.
func (w *world) downIn(l *lrm.LRM, limit ha.Seconds, master bool) ha.Seconds {
	w.t.Helper()
	begin := w.now
	for {
		alive, err := l.Iterate()
		require.NoError(w.t, err)
		if !alive {
			return w.now.Sub(begin)
		}
		require.Less(w.t, w.now, begin.Add(limit), "%s", strings.Join(w.record, "\n"))
		if master && l.Mode() == ha.ModeRestart {
			for _, s := range w.manager.ServiceStatus {
				if s.Node == here && s.State == ha.Started {
					s.State = ha.Freeze
				}
			}
		}
	}
}

// named returns what the log says about guests that delay the shutdown.
func (w *world) named() []string {
	var said []string
	for _, line := range w.record {
		if _, text, found := strings.Cut(line, " waits for service "); found {
			said = append(said, text)
		}
	}
	return said
}

// leftNothing checks that no guest runs here, so the watchdog could be closed.
func (w *world) leftNothing() {
	w.t.Helper()
	require.Empty(w.t, w.guests.running)
	require.Contains(w.t, w.record, "watchdog close")
}

func TestNodeShutdown(t *testing.T) {
	t.Run("node goes down at once", func(t *testing.T) {
		for _, policy := range []ha.ShutdownPolicy{ha.PolicyConditional, ha.PolicyFreeze, ha.PolicyFailover} {
			for _, e := range []ending{poweroff, reboot} {
				for name, prepare := range map[string]func(*world){
					"with a guest":                 nil,
					"with one that has just ended": func(w *world) { delete(w.guests.running, "vm:100") },
					"with one that has just left": func(w *world) { // its result is not reported yet; once caused needless resets
						delete(w.guests.running, "vm:100")
						w.services["vm:100"] = ha.ServiceConfig{Node: elsewhere}
					},
				} {
					t.Run(string(policy)+", "+string(e)+" "+name, func(t *testing.T) {
						w, l := goingDown(t, policy, e, prepare)
						require.LessOrEqual(t, w.downIn(l, 300, true), ha.Seconds(20))
						w.leftNothing()
						require.Empty(t, w.named())
					})
				}
			}
		}
	})

	t.Run("locked guest is stopped in the end", func(t *testing.T) {
		w, l := goingDown(t, ha.PolicyFailover, poweroff, func(w *world) { w.guests.locks["vm:100"] = "backup" })
		took := w.downIn(l, 600, true)
		require.GreaterOrEqual(t, took, ha.Seconds(120), "the lock had time to go")
		w.leftNothing()
		require.Contains(t, w.record, "agent halt vm:100")
		said := w.named()
		require.GreaterOrEqual(t, len(said), 3)
		require.Regexp(t, `^'vm:100': it is locked \(backup\), and is stopped by force in 1m`, said[0])

		w, l = goingDown(t, ha.PolicyFailover, poweroff, func(w *world) { w.guests.locks["vm:100"] = "backup" })
		w.round(l)
		delete(w.guests.locks, "vm:100")
		require.LessOrEqual(t, w.downIn(l, 600, true), ha.Seconds(20))
		w.leftNothing()
		require.NotContains(t, w.record, "agent halt vm:100", "and not by force when the lock goes")
	})

	t.Run("guest that cannot be stopped keeps the watchdog", func(t *testing.T) {
		w, l := goingDown(t, ha.PolicyFailover, poweroff, func(w *world) { w.guests.refuse = true })
		w.downIn(l, 600, true)
		require.NotContains(t, w.record, "watchdog close")
		require.NotContains(t, w.record, "release lock")
		require.Contains(t, w.record, "err: service 'vm:100' cannot be stopped: the watchdog of this node stays open")
		require.Contains(t, w.record, "agent halt vm:100")
	})

	// The policy is to migrate the guests, but no other node may run this one.
	t.Run("guest without another node is stopped here", func(t *testing.T) {
		for e, mode := range map[ending]ha.LRMMode{reboot: ha.ModeRestart, poweroff: ha.ModeShutdown} {
			t.Run(string(e), func(t *testing.T) {
				w, l := goingDown(t, ha.PolicyMigrate, e, nil)
				took := w.downIn(l, 900, true)
				require.GreaterOrEqual(t, took, ha.Seconds(300), "another node may come back")
				w.leftNothing()
				require.Equal(t, mode, l.Mode())
				require.Contains(t, w.record, "warning: service 'vm:100' found no other node for 5m, stopping it here")
				said := w.named()
				require.InDelta(t, 9, len(said), 2, "every 30 seconds")
				require.Regexp(t, `^'vm:100': no other node can take it so far, it is stopped here in \dm\d+s \(see ha-manager explain vm:100\)`, said[0])
			})
		}
	})

	t.Run("unit without another node holds no reboot up", func(t *testing.T) {
		const unit = ha.SID("unit:web.service")
		w, l := goingDown(t, ha.PolicyMigrate, reboot, func(w *world) {
			delete(w.manager.ServiceStatus, "vm:100")
			delete(w.guests.running, "vm:100")
			w.assign(unit, ha.Started, "u")
			w.guests.running[unit] = true
		})
		require.GreaterOrEqual(t, w.downIn(l, 90, true), ha.Seconds(30))
		w.leftNothing()
		require.Contains(t, w.record, "warning: service 'unit:web.service' found no other node for 30s, stopping it here")
	})

	t.Run("locked guest is stopped before the reset", func(t *testing.T) {
		w, l := goingDown(t, ha.PolicyFailover, poweroff, func(w *world) { w.guests.locks["vm:100"] = "backup" })
		w.quorate, w.lockTaken = false, false
		require.Less(t, w.downIn(l, 300, false), ha.DefaultTimeouts.Client)
		w.leftNothing()
		require.Contains(t, w.record, "agent halt vm:100")
	})

	// A guest has just arrived, but in the last status of the master it is still
	// moving.
	t.Run("guest that has just come is stopped without quorum", func(t *testing.T) {
		w, l := goingDown(t, ha.PolicyMigrate, reboot, func(w *world) {
			s := w.assign("vm:200", ha.Migrate, "b")
			s.Node, s.Target = elsewhere, here
			w.guests.running["vm:200"], w.watched = true, true
		})
		w.quorate, w.lockTaken = false, false
		w.downIn(l, 300, false)
		require.False(t, w.guests.running["vm:200"])
	})

	// If the node is not going down, a lost lock is a reason not to touch the
	// guests.
	t.Run("restart without quorum stops nothing", func(t *testing.T) {
		w, l := goingDown(t, ha.PolicyFailover, restart, nil)
		w.quorate, w.lockTaken = false, false
		for range 5 {
			w.round(l)
		}
		require.True(t, w.guests.running["vm:100"])
	})

	// There is no master that could freeze the stopped guests.
	t.Run("node does not wait for a master without end", func(t *testing.T) {
		w, l := goingDown(t, ha.PolicyFreeze, reboot, nil)
		took := w.downIn(l, 600, false)
		require.GreaterOrEqual(t, took, ha.Seconds(120))
		w.leftNothing()
		require.Equal(t, "'vm:100': it is stopped, and the master has not recorded that yet", w.named()[0])
	})
}

// As long as guests are leaving, the others wait for their turn.
func TestGuestsThatLeaveOneByOneAreNotStopped(t *testing.T) {
	w, l := goingDown(t, ha.PolicyMigrate, reboot, func(w *world) {
		for _, sid := range []ha.SID{"vm:101", "vm:102", "vm:103"} {
			w.assign(sid, ha.Started, string(sid))
			w.guests.running[sid] = true
		}
	})
	begin := w.now
	w.onSleep = func() {
		for i, sid := range []ha.SID{"vm:100", "vm:101", "vm:102", "vm:103"} {
			if w.now == begin.Add(ha.Seconds(250*(i+1))) {
				delete(w.guests.running, sid)
				w.drop(sid)
			}
		}
	}
	require.GreaterOrEqual(t, w.downIn(l, 1200, true), ha.Seconds(1000))
	w.leftNothing()
	require.False(t, slices.ContainsFunc(w.record, func(line string) bool { return strings.HasPrefix(line, "agent ") }))
}

// A node that loses quorum before or during its shutdown is reset after a
// minute. Its guests are shut down first, and then there is no reason for a
// reset.
func TestGuestsAreStoppedWithoutQuorum(t *testing.T) {
	for _, policy := range []ha.ShutdownPolicy{ha.PolicyConditional, ha.PolicyFreeze, ha.PolicyFailover, ha.PolicyMigrate} {
		for name, lost := range map[string]struct{ before, after bool }{"lost before": {before: true}, "lost after": {after: true}} {
			t.Run(string(policy)+", "+name, func(t *testing.T) {
				cut := func(w *world) { w.quorate, w.lockTaken = false, false }
				w, l := goingDown(t, policy, poweroff, func(w *world) {
					if lost.before {
						cut(w)
					}
				})
				cut(w)
				require.LessOrEqual(t, w.downIn(l, 300, false), ha.Seconds(40))
				w.leftNothing()
				require.NotContains(t, w.record, "release lock")
			})
		}
	}
}

// systemd sends no second signal to a daemon that is already stopping.
func TestShutdownBehindARestartStopsTheGuests(t *testing.T) {
	for _, policy := range []ha.ShutdownPolicy{ha.PolicyConditional, ha.PolicyFreeze, ha.PolicyFailover, ha.PolicyMigrate} {
		t.Run(string(policy), func(t *testing.T) {
			w, l := goingDown(t, policy, restart, func(w *world) {
				w.assign("vm:101", ha.Freeze, "frozen")
				w.guests.running["vm:101"] = true
			})
			w.request(l, reboot)
			w.downIn(l, 180, false)
			w.leftNothing()
		})
	}
}
