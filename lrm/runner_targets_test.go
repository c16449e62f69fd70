package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
)

// moving returns a node with a command to migrate a running VM to a node whose LRM has no
// lock.
func moving(t *testing.T) (*world, *lrm.LRM) {
	w := newWorld(t)
	w.watched = true
	w.target = &ha.LRMStatus{State: ha.LRMWaitForAgentLock}
	w.assign("vm:100", ha.Started, "a")
	w.guests.running["vm:100"] = true
	l := w.lrm()
	w.round(l)
	w.assign("vm:100", ha.Migrate, "b").Target = elsewhere
	return w, l
}

func (w *world) moved() bool { return !w.guests.running["vm:100"] }

func TestMoveToTarget(t *testing.T) {
	t.Run("VM moves only to a node whose LRM has its lock", func(t *testing.T) {
		w, l := moving(t)
		for range 5 {
			w.round(l)
		}
		require.False(t, w.moved())
		w.target = &ha.LRMStatus{State: ha.LRMActive, Timestamp: w.Now()}
		w.round(l)
		require.Equal(t, ha.ExitSuccess, w.written.Results["b"].ExitCode)
	})

	// The target was reset, and its LRM has not written its status since then, so it may have
	// no lock. If only the clock of the target is wrong, its status still changes.
	t.Run("old status of the target is no evidence", func(t *testing.T) {
		for _, wrong := range []ha.Seconds{-500, 500} {
			w, l := moving(t)
			w.target = &ha.LRMStatus{State: ha.LRMActive, Timestamp: ha.Epoch(w.now.Add(wrong))}
			for range 5 {
				w.round(l)
			}
			require.False(t, w.moved())
			w.target.Timestamp += 10
			w.round(l)
			require.Equal(t, ha.ExitSuccess, w.written.Results["b"].ExitCode)
		}
	})

	t.Run("no VM moves to an LRM that ends", func(t *testing.T) {
		for _, mode := range []ha.LRMMode{ha.ModeShutdown, ha.ModeRestart} {
			w, l := moving(t)
			w.target = &ha.LRMStatus{State: ha.LRMActive, Mode: mode, Timestamp: w.Now()}
			w.round(l)
			require.False(t, w.moved(), mode)
		}
	})

	// The stop that the reboot has queued must not be replaced with the migration.
	t.Run("reboot sends no running VM to a node without its lock", func(t *testing.T) {
		w, l := moving(t)
		w.round(l)
		w.shutdown, w.reboot = true, true
		l.RequestShutdown()
		w.round(l)
		require.NotContains(t, w.written.Results, "b")
		require.False(t, w.guests.running["vm:100"], "it is stopped first")
		w.round(l)
		require.Equal(t, ha.ExitSuccess, w.written.Results["b"].ExitCode)
	})

	// A restart waits for every move to its node. A reboot gives up after a while.
	t.Run("VM moves in the end to an LRM that waits for it", func(t *testing.T) {
		for waits, want := range map[ha.Seconds]ha.ExitCode{1000: ha.ExitSuccess, 290: ha.ExitError} {
			w, l := moving(t)
			begin := w.now
			for w.written.Results["b"].SID == "" {
				w.target = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeRestart, Timestamp: ha.Epoch(min(w.now, begin.Add(waits)))}
				w.round(l)
				require.Less(t, w.now.Sub(begin), ha.Seconds(400))
			}
			require.Equal(t, want, w.written.Results["b"].ExitCode)
			require.GreaterOrEqual(t, w.now.Sub(begin), ha.Seconds(300))
		}
	})

	t.Run("move fails whose target stays without a lock", func(t *testing.T) {
		w, l := moving(t)
		begin := w.now
		for w.written.Results["b"].SID == "" {
			w.round(l)
			require.Less(t, w.now.Sub(begin), ha.Seconds(200))
		}
		require.Equal(t, ha.ExitError, w.written.Results["b"].ExitCode)
		require.Greater(t, w.now.Sub(begin), ha.Seconds(120), "the lock may still come free")
		require.False(t, w.moved())
	})

	t.Run("VM that does not run moves at once", func(t *testing.T) {
		w, l := moving(t)
		delete(w.guests.running, "vm:100")
		w.round(l)
		require.Contains(t, w.written.Results, "b")
	})
}
