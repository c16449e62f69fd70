package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

func TestPublishedWaits(t *testing.T) {
	t.Run("wait for guest lists is published while it lasts", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.unlisted = true
		w.assign("vm:101", ha.Started, "uid")
		for end := w.Now() + 25; w.Now() < end; {
			w.round(l)
		}
		require.Equal(t, "for the guest list of node 'node2'", w.written.Waits["vm:101"].String())
		w.unlisted = false
		w.rounds(l, 3)
		require.Empty(t, w.written.Waits)
	})

	t.Run("failed start is published before the next attempt", func(t *testing.T) {
		w, l := heeding(t, ha.Started)
		w.services["vm:101"] = ha.ServiceConfig{Node: here, MaxRestart: 1}
		w.wake = 1
		w.worked(func(action.Command) action.Outcome { return action.Outcome{Code: ha.ExitError} })
		require.Len(t, w.tries(l, 3), 1)
		require.Equal(t, ha.WaitNextTry, w.written.Waits["vm:101"].For)
	})

	t.Run("LRM without its lock says why", func(t *testing.T) {
		w := newWorld(t)
		w.assign("vm:100", ha.Started, "uid")
		w.lockTaken = false
		w.awaits = []string{elsewhere}
		l := w.lrm()
		w.rounds(l, 2)
		require.Equal(t, ha.WaitCurrent, w.written.NodeWait.For)
		require.True(t, w.written.Waits["vm:100"].Admin)

		w.awaits = nil
		w.round(l)
		require.Zero(t, w.written.NodeWait)
		require.Equal(t, ha.WaitAgentLock, w.written.Waits["vm:100"].For)
	})

	t.Run("exiting LRM withdraws the obstacle to a start", func(t *testing.T) {
		for kind, obstruct := range map[ha.WaitKind]func(*world){
			ha.WaitLock: func(w *world) { w.guests.locks = map[ha.SID]string{"vm:101": "backup"} },
			ha.WaitNode: func(w *world) { w.lists(listed{"vm:101": {}}) },
		} {
			for exit, mode := range map[ending]ha.LRMMode{restart: ha.ModeRestart, poweroff: ha.ModeShutdown} {
				t.Run(string(kind)+" at a "+string(exit), func(t *testing.T) {
					w := newWorld(t)
					l := w.active()
					obstruct(w)
					w.assign("vm:101", ha.Started, "uid")
					w.rounds(l, 3)
					require.Equal(t, kind, w.written.Waits["vm:101"].For)

					w.request(l, exit)
					if exit == restart {
						w.rounds(l, 3) // it waits for the freeze
					} else {
						w.lastRound(l)
					}
					require.Equal(t, mode, w.written.Mode)
					require.Empty(t, w.written.Waits)
				})
			}
		}
	})

	t.Run("only a migration is reported as one", func(t *testing.T) {
		for name, c := range map[string]struct {
			command  ha.ServiceState
			runState string
			want     ha.WaitKind
		}{
			"the source has sent the guest":     {ha.Migrate, ha.RunStateHanded, ha.WaitMigration},
			"a migrating QEMU is silent":        {ha.Migrate, ha.RunStateUnknown, ha.WaitMigration},
			"a QEMU with a hung disk is killed": {ha.Relocate, ha.RunStateUnknown, ""},
			"an evacuation has shut it down":    {ha.Migrate, "shutdown", ""},
		} {
			t.Run(name, func(t *testing.T) {
				w := newWorld(t)
				l := w.active()
				w.workers, w.watched, w.runState = 1, true, c.runState
				w.guests.running["vm:100"] = true
				w.assign("vm:100", c.command, "move").Target = elsewhere
				w.rounds(l, 3)
				require.Equal(t, c.want, w.written.Waits["vm:100"].For)
			})
		}
	})

	t.Run("time without quorum does not count towards the notification", func(t *testing.T) {
		w := newWorld(t)
		w.assign("vm:100", ha.Started, "uid")
		w.awaits = []string{elsewhere}
		l := w.lrm()
		run := func(seconds ha.Seconds, quorate bool) {
			w.quorate = quorate
			for end := w.Now().Add(seconds); w.Now() < end; {
				w.round(l)
			}
		}
		run(20, true)
		run(100, false)
		run(40, true)
		require.Empty(t, w.alerts)
		run(70, true)
		require.Len(t, w.alerts, 1)
	})
}
