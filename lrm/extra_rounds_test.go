package lrm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
)

// protected returns an active LRM whose guest vm:100 is known to run. If the guest dies, that
// causes an event, so it needs no checks.
func protected(t *testing.T) (*world, *lrm.LRM) {
	w := newWorld(t)
	w.workers, w.watched = 4, true
	l := w.active()
	w.manager.ServiceStatus["vm:100"].Running = true
	w.assign("vm:100", ha.Started, "armed").Running = true
	w.take()
	return w, l
}

func TestExtraRounds(t *testing.T) {
	t.Run("event is acted on at once", func(t *testing.T) {
		w, l := protected(t)
		w.wake = 3
		w.round(l)
		w.assign("vm:101", ha.Started, "b")
		w.take()
		w.round(l)
		require.Equal(t, []string{"worker vm:101 started b", "watchdog update"}, w.only("worker", "lock", "watchdog"),
			"and the lock, which is three seconds old, is left alone")
	})

	// If the death of a guest causes an event, no worker needs to check the guest. When it
	// dies, it is started at once, because its order has no result yet.
	t.Run("guest that is watched is left alone until it dies", func(t *testing.T) {
		w, l := protected(t)
		for range 10 {
			w.round(l)
		}
		require.Empty(t, w.only("worker"))

		delete(w.guests.running, "vm:100")
		w.wake = 2
		w.round(l)
		require.Equal(t, []string{"worker vm:100 started armed"}, w.only("worker"))
		w.end("vm:100", ha.ExitSuccess)
		w.guests.running["vm:100"] = true
		for range 3 {
			w.round(l)
		}
		require.Empty(t, w.only("worker"))
		require.Contains(t, w.written.Results, "armed", "the master is told, and arms it anew")
	})

	// A start must be reported if the master does not know about it yet.
	t.Run("watched guest is reported to a master that does not know", func(t *testing.T) {
		w, l := protected(t)
		w.assign("vm:100", ha.Started, "after a freeze")
		w.round(l)
		require.Equal(t, []string{"worker vm:100 started after a freeze"}, w.only("worker"))
	})

	// Without events for deaths, a worker checks the guest every ten seconds, as in the Perl
	// stack, however often the LRM is woken.
	t.Run("guest that is not watched is looked after every ten seconds", func(t *testing.T) {
		for _, wake := range []ha.Seconds{0, 1, 4} {
			w, l := protected(t)
			w.watched, w.wake = false, wake
			looked := 0
			w.onStart = func(o action.Command) {
				looked++
				w.end(o.SID, ha.ExitSuccess)
				// The master renews the command as soon as it reads the result.
				w.assign("vm:100", ha.Started, fmt.Sprint("armed ", looked)).Running = true
			}
			for end := w.now + 100; w.now < end; {
				w.round(l)
			}
			require.InDelta(t, 10, looked, 1)
		}
	})

	t.Run("stopped service is stopped again in full rounds only", func(t *testing.T) {
		for name, test := range map[string]struct {
			watched, runs bool
			want          int
		}{
			"not watched":                  {false, false, 10},
			"watched, and stopped":         {true, false, 0},
			"watched, and started by hand": {true, true, 10},
		} {
			t.Run(name, func(t *testing.T) {
				w, l := protected(t)
				w.watched, w.wake = test.watched, 1
				w.assign("vm:101", ha.Stopped, "s")
				if test.runs {
					w.guests.running["vm:101"] = true
				}
				stops := 0
				w.onStart = func(o action.Command) {
					if o.SID == "vm:101" {
						stops++
					}
					w.end(o.SID, ha.ExitError)
				}
				for end := w.now + 100; w.now < end; {
					w.round(l)
				}
				require.InDelta(t, test.want, stops, 1)
			})
		}
	})

	// After a failure, a command is not tried again for five seconds, and a start not for ten,
	// even if the master gives a new command. Otherwise a try that fails at once would be
	// repeated many times per second.
	t.Run("what failed is left alone for a while", func(t *testing.T) {
		for state, pause := range map[ha.ServiceState]ha.Seconds{ha.Started: 10, ha.Migrate: 5, ha.Relocate: 5} {
			w, l := protected(t)
			w.wake = 1
			tries := []ha.Instant{}
			w.onStart = func(o action.Command) {
				tries = append(tries, w.now)
				w.end(o.SID, ha.ExitError)
				// The master gives a new command as soon as it reads of the failure.
				w.assign("vm:101", state, fmt.Sprint("order ", len(tries))).Target = elsewhere
			}
			w.assign("vm:101", state, "first").Target = elsewhere
			w.services["vm:101"] = ha.ServiceConfig{Node: here, MaxRestart: 2}
			for end := w.now + 60; w.now < end; {
				w.round(l)
			}
			require.GreaterOrEqual(t, len(tries), int(60/(pause+1)), "it is tried again as soon as it may be")
			for i := 1; i < len(tries); i++ {
				require.GreaterOrEqual(t, tries[i].Sub(tries[i-1]), pause)
			}
		}
	})

	t.Run("stop is not put off by a start that failed", func(t *testing.T) {
		w, l := protected(t)
		w.wake = 1
		w.onStart = func(o action.Command) { w.end(o.SID, ha.ExitError) }
		w.assign("vm:101", ha.Started, "b")
		w.round(l)
		w.assign("vm:101", ha.RequestStop, "c")
		w.take()
		w.round(l)
		require.Equal(t, []string{"worker vm:101 request_stop c"}, w.only("worker"))
	})

	// An event must not make a node give up earlier than without events: the file system daemon
	// restarts within a second or two.
	t.Run("active node waits for the full round without quorum or a fresh view", func(t *testing.T) {
		for name, fail := range map[string]func(w *world, on bool){
			"quorum":     func(w *world, on bool) { w.quorate = !on },
			"fresh view": func(w *world, on bool) { w.refresh = !on },
		} {
			t.Run(name, func(t *testing.T) {
				w, l := protected(t)
				w.wake = 2
				w.round(l)
				fail(w, true)
				w.lockTaken = false
				w.take()
				w.round(l)
				w.round(l)
				for _, line := range w.take() {
					require.True(t, strings.HasPrefix(line, "sleep until"), line)
				}
				fail(w, false)
				w.lockTaken = true
				w.round(l)
				require.Equal(t, ha.LRMActive, l.State())
			})
		}
	})

	t.Run("worker that ends ends the wait for workers", func(t *testing.T) {
		w, l := protected(t)
		w.assign("vm:101", ha.Started, "b")
		w.assign("vm:102", ha.Migrate, "c").Target = elsewhere
		w.onStart = func(o action.Command) {
			if o.SID == "vm:101" {
				w.end("vm:101", ha.ExitSuccess)
				w.wake = 0
			}
		}
		begin := w.now
		w.round(l) // without events it polls every second while vm:102 runs
		require.Equal(t, begin+10, w.now)
		require.Contains(t, w.written.Results, "b")

		w.wake = 1
		w.take()
		begin = w.now
		w.round(l)
		require.Equal(t, []string{fmt.Sprintf("sleep until %d", begin+1), fmt.Sprintf("sleep until %d", begin+10)}, w.only("sleep"))
	})

	t.Run("daemon that is to end does so in an extra round", func(t *testing.T) {
		w, l := protected(t)
		w.wake = 1
		w.round(l)
		l.RequestShutdown()
		w.round(l)
		w.manager.ServiceStatus["vm:100"].State = ha.Freeze
		w.take()
		w.lastRound(l)
		require.Equal(t, []string{"watchdog close", "release lock"}, w.only("watchdog", "release"))
	})
}

func TestExtraRoundsNeitherCountNorRefresh(t *testing.T) {
	for _, wake := range []ha.Seconds{0, 1, 3, 7} {
		w := newWorld(t)
		l := w.active()
		w.drop("vm:100")
		w.wake = wake
		begin := w.now
		locks := 0
		for l.State() == ha.LRMActive {
			w.round(l)
			for _, line := range w.take() {
				if line == "lock" {
					locks++
				}
			}
		}
		require.GreaterOrEqual(t, w.now, begin+600)
		require.LessOrEqual(t, w.now, begin+620)
		require.Equal(t, 61, locks)
	}
}
