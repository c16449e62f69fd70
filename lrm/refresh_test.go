package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
)

// writes runs the LRM and returns the times when it wrote its status.
func (w *world) writes(l *lrm.LRM, seconds ha.Seconds) (at []ha.Instant) {
	w.t.Helper()
	w.take()
	for end := w.now.Add(seconds); w.now < end; {
		before := w.now
		w.round(l)
		if len(w.only("write")) > 0 {
			at = append(at, before)
		}
	}
	return at
}

func TestStatusRefresh(t *testing.T) {
	// The Perl LRM writes 17,280 times a day.
	t.Run("idle node seldom writes its status", func(t *testing.T) {
		for _, wake := range []ha.Seconds{0, 1, 3} {
			w := newWorld(t)
			w.wake = wake
			l := w.lrm()
			at := w.writes(l, 24*3600)
			require.LessOrEqual(t, len(at), 24*3600/20+1)
			for i := 1; i < len(at); i++ {
				require.LessOrEqual(t, at[i].Sub(at[i-1]), 20+wake, "or people take it for dead where clocks differ")
			}
		}
	})

	// Without services, the first one causes an event, so rounds may be rare. If a service
	// waits for the lock, they may not.
	t.Run("idle node looks seldom", func(t *testing.T) {
		w := newWorld(t)
		l := w.lrm()
		w.round(l)
		for range 100 {
			before := w.now
			w.round(l)
			require.Equal(t, ha.Seconds(10), w.now.Sub(before))
		}
		at := w.writes(l, 3600)
		require.LessOrEqual(t, len(at), 3600/20)
		for i := 1; i < len(at); i++ {
			require.LessOrEqual(t, at[i].Sub(at[i-1]), ha.Seconds(20))
		}
		w.assign("vm:100", ha.Started, "a")
		w.lockTaken = false
		before := w.now
		w.round(l)
		require.Equal(t, ha.LRMWaitForAgentLock, l.State())
		require.LessOrEqual(t, w.now.Sub(before), ha.Seconds(10), "the tries for the lock, and five seconds")
	})

	// A round of an active LRM takes ten seconds, so the next round would be too late.
	t.Run("active node writes its status before it looks dead", func(t *testing.T) {
		w := newWorld(t)
		w.watched, w.workers = true, 1
		w.assign("vm:100", ha.Started, "a").Running = true
		w.guests.running["vm:100"] = true
		l := w.lrm()
		at := w.writes(l, 3600)
		require.Equal(t, ha.LRMActive, l.State())
		require.Greater(t, len(at), 3600/25-1)
		for i := 2; i < len(at); i++ {
			require.Equal(t, ha.Seconds(20), at[i].Sub(at[i-1]))
		}
	})

	t.Run("change is written at once", func(t *testing.T) {
		for name, change := range map[string]func(*world){
			"of the mode":    func(w *world) { w.maintenance(true) },
			"of the state":   func(w *world) { w.assign("vm:100", ha.Started, "a") },
			"of the results": func(w *world) { w.assign("vm:101", ha.RequestStop, "b") },
		} {
			t.Run(name, func(t *testing.T) {
				w := newWorld(t)
				if name == "of the results" {
					w.assign("vm:100", ha.Started, "a")
				}
				l := w.lrm()
				w.round(l)
				w.wake = 1
				require.Empty(t, w.writes(l, 4))
				change(w)
				now := w.now
				require.Equal(t, []ha.Instant{now}, w.writes(l, 1))
			})
		}
	})

	// If the status could not be written, it is written as soon as that is possible.
	t.Run("status that failed is written in the next round", func(t *testing.T) {
		w := newWorld(t)
		l := w.lrm()
		w.round(l)
		w.maintenance(true)
		w.writeErr = errBroken
		w.round(l)
		w.round(l)
		require.Len(t, w.only("err"), 2, "it is tried in every round")
		w.writeErr = nil
		w.round(l)
		require.Equal(t, ha.ModeMaintenance, w.written.Mode)
		w.take()
		w.round(l)
		require.Empty(t, w.only("write"))
	})

	// If the wall clock was set, an old timestamp would look like a dead LRM, and a timestamp
	// in the future like a wrong clock.
	t.Run("step of the wall clock is followed by a write", func(t *testing.T) {
		for _, step := range []ha.Seconds{60, -60, 1e6, -1e6} {
			w := newWorld(t)
			l := w.lrm()
			w.round(l)
			w.take()
			w.wallStep = step
			w.round(l)
			require.Len(t, w.only("write"), 1)
			require.Equal(t, ha.Epoch(w.now.Add(step)-10), w.written.Timestamp)
			w.round(l)
			require.Empty(t, w.only("write"))
		}
	})

	// A step of the wall clock must neither shorten nor extend the waits of an LRM.
	t.Run("step of the wall clock changes no delay", func(t *testing.T) {
		for _, step := range []ha.Seconds{3600, -3600} {
			w := newWorld(t)
			l := w.active()
			w.drop("vm:100")
			begin := w.now
			for l.State() == ha.LRMActive {
				w.wallStep = step - w.wallStep
				w.round(l)
			}
			require.InDelta(t, 610, int64(w.now.Sub(begin)), 10)

			w = newWorld(t)
			l = w.active()
			w.lockTaken = false
			w.round(l)
			w.request(l, restart)
			lost := w.now - 5
			w.wallStep = step
			for w.now < lost+80 {
				w.round(l)
			}
			for alive := true; alive; {
				alive, _ = l.Iterate()
			}
			require.InDelta(t, 90, int64(w.now.Sub(lost)), 15)
		}
	})
}
