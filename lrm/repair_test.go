package lrm_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestMigrationRepair(t *testing.T) {
	t.Run("QEMU whose migration is over is ended", func(t *testing.T) {
		for _, state := range []string{ha.RunStateEmpty, ha.RunStatePaused, ha.RunStateHanded} {
			w, l := astray(t)
			w.runState, w.migrates, w.offline = ha.RunStateEmpty, true, true
			w.awaits = []string{elsewhere}
			w.round(l)
			w.runState = state
			w.rounds(l, 3)
			require.Empty(t, w.only("reclaim", "kill"), "%s: the files may be old", state)
			w.awaits = nil
			w.rounds(l, 30)
			require.Empty(t, w.only("reclaim", "kill"), "%s: the source is away, and is not fenced", state)
			w.offline = false
			w.rounds(l, 3)
			require.Equal(t, []string{"kill vm:100"}, w.only("reclaim", "kill"), state)
		}
	})

	t.Run("first status of a process has guests and migrations", func(t *testing.T) {
		w := newWorld(t)
		w.assign("vm:100", ha.Started, "uid")
		w.guests.running["vm:100"], w.refresh = true, false
		w.target = &ha.LRMStatus{Migrations: map[ha.SID]ha.Migration{"vm:100": {From: elsewhere}}}
		w.round(w.lrm())
		require.Contains(t, w.written.Guests, ha.SID("vm:100"))
		require.Equal(t, w.target.Migrations, w.written.Migrations)
	})

	t.Run("LRM that cannot write does not judge by its files", func(t *testing.T) {
		w := newWorld(t)
		w.watched = true
		w.assign("vm:100", ha.Started, "uid")
		w.services["vm:100"] = ha.ServiceConfig{Node: here, State: ha.RequestStarted}
		w.guests.locks["vm:100"] = "backup"
		l := w.lrm()
		w.rounds(l, 3)
		w.writeErr = syscall.ENOSPC
		for end := w.Now() + 2*ha.LongWait; w.Now() < end; {
			w.round(l)
		}
		require.Empty(t, w.alerts)
	})

	t.Run("long wait is published and notified once", func(t *testing.T) {
		w := newWorld(t)
		w.watched = true
		s := w.assign("vm:100", ha.Started, "uid")
		w.services["vm:100"] = ha.ServiceConfig{Node: here, State: ha.RequestStarted}
		w.guests.locks["vm:100"] = "backup"
		l := w.lrm()
		w.rounds(l, 3)
		wait, waits := w.written.WaitOf("vm:100", s)
		require.True(t, waits)
		require.Equal(t, "for the end of its lock 'backup'", wait.String())
		for w.Now() < wait.Since+ha.LongWait {
			require.Empty(t, w.alerts)
			w.round(l)
		}
		w.rounds(l, 20)
		require.Equal(t, []string{"HA: down for 5 minutes: vm:100"}, w.alerts)
		require.Equal(t, wait, w.written.Waits["vm:100"])

		delete(w.guests.locks, "vm:100")
		w.rounds(l, 10)
		require.True(t, w.guests.running["vm:100"])
		require.Empty(t, w.written.Waits)
	})
}
