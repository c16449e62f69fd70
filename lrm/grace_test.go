package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
)

// outage runs an active node that loses the cluster file system for a while.
func outage(t *testing.T, after, seconds ha.Seconds, lose func(w *world, lost bool)) (s *silence, l *lrm.LRM, w *world) {
	t.Helper()
	w = newWorld(t)
	w.assign("vm:100", ha.Started, "uid100")
	w.guests.running["vm:100"] = true
	l = w.lrm()
	w.round(l)
	s = w.follow()
	begin := w.now.Add(after)
	w.onSleep = func() {
		lost := w.now >= begin && w.now < begin.Add(seconds)
		lose(w, lost)
		if client := w.now.Sub(s.fed); client > s.worst {
			s.worst = client
		}
	}
	for w.now < begin.Add(seconds)+30 {
		w.round(l)
	}
	return s, l, w
}

func TestGracePeriod(t *testing.T) {
	// The file system daemon may be down for a minute, starting at any time in a
	// round. The node is not reset because of it, and continues.
	t.Run("minute without the file system costs no node", func(t *testing.T) {
		for name, lose := range map[string]func(w *world, lost bool){
			"the lock cannot be refreshed": func(w *world, lost bool) { w.lockTaken = !lost },
			"nothing can be read": func(w *world, lost bool) {
				w.lockTaken, w.quorate, w.refresh, w.readErr, w.confErr, w.writeErr = !lost, !lost, !lost, nil, nil, nil
				if lost {
					w.readErr, w.confErr, w.writeErr = errBroken, errBroken, errBroken
				}
			},
		} {
			t.Run(name, func(t *testing.T) {
				for after := ha.Seconds(100); after < 110; after++ {
					s, l, w := outage(t, after, 60, lose)
					require.Less(t, s.worst, ha.Seconds(clientTimeout))
					require.Empty(t, s.unsafe)
					require.Equal(t, ha.LRMActive, l.State())
					require.True(t, w.guests.running["vm:100"])
				}
			})
		}
	})

	// In a longer outage, the node must be dead before another node can get its
	// lock.
	t.Run("grace period of the watchdog is short", func(t *testing.T) {
		s, l, _ := outage(t, 100, 300, func(w *world, lost bool) { w.lockTaken, w.quorate = !lost, !lost })
		require.Empty(t, s.unsafe)
		require.Less(t, s.fed.Sub(s.locked), ha.Seconds(ha.DefaultGrace))
		require.Equal(t, ha.LRMLostAgentLock, l.State(), "its watchdog has expired, so it does not take the lock again")
	})

	t.Run("node that is to be fenced has no grace period", func(t *testing.T) {
		w := newWorld(t)
		w.assign("vm:100", ha.Started, "a")
		w.guests.running["vm:100"] = true
		l := w.lrm()
		w.round(l)
		w.manager.NodeStatus[here] = ha.NodeFence
		w.take()
		for range 3 {
			w.round(l)
		}
		require.Empty(t, w.only("watchdog"))
		w.quorate = false
		w.round(l)
		require.Empty(t, w.only("watchdog"))
	})

	// If the file system does not answer, each further call may hang for longer
	// than the rest of the grace period.
	t.Run("watchdog is updated before a call that may hang", func(t *testing.T) {
		w := newWorld(t)
		w.assign("vm:100", ha.Started, "a")
		w.guests.running["vm:100"] = true
		l := w.lrm()
		w.round(l)
		w.refresh, w.readErr, w.lockTaken = false, errBroken, false
		w.take()
		fed := 0
		w.onRead = func() {
			w.onRead = nil
			fed = len(w.only("watchdog"))
		}
		w.round(l)
		require.Equal(t, 1, fed)
	})

	t.Run("lost lock is tried again every second", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.lockTaken, w.quorate = false, false
		w.round(l)
		require.Equal(t, ha.LRMLostAgentLock, l.State())
		before := w.now
		w.round(l)
		require.Equal(t, ha.Seconds(1), w.now.Sub(before))
		w.lockTaken, w.quorate = true, true
		w.round(l)
		require.Equal(t, ha.LRMActive, l.State())
	})
}

func TestNoGracePeriodWhileAPerlNodeIsAbsent(t *testing.T) {
	for name, c := range map[string]struct {
		absent   []bool // in the rounds before the outage
		hasGrace bool
	}{
		"all nodes are online":    {[]bool{false, false}, true},
		"a node has just left":    {[]bool{false, true}, false},
		"it has just joined":      {[]bool{true, false}, false},
		"it has seen one refresh": {[]bool{true, false, false}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.assign("vm:100", ha.Started, "uid100")
			w.guests.running["vm:100"] = true
			l := w.lrm()
			w.round(l)
			s := w.follow()
			for _, w.perlAbsent = range c.absent {
				w.round(l)
			}
			w.lockTaken, w.quorate = false, false
			for range 5 {
				w.round(l)
			}
			require.Equal(t, c.hasGrace, s.fed > s.locked)
		})
	}
}
