package lrm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
)

// heeding returns an active LRM with a service vm:101, for which the master
// requests the given state.
func heeding(t *testing.T, state ha.ServiceState) (*world, *lrm.LRM) {
	t.Helper()
	w := newWorld(t)
	w.watched, w.workers = true, 4
	l := w.active()
	w.assign("vm:101", state, "b")
	w.services["vm:101"] = ha.ServiceConfig{Node: here, MaxRestart: 1}
	return w, l
}

// worked makes every worker end at once with the result of execute.
func (w *world) worked(execute func(action.Command) action.Outcome) {
	w.onStart = func(o action.Command) { w.ended = append(w.ended, action.Finished{SID: o.SID, Result: execute(o)}) }
}

// tries runs rounds for some seconds and returns when workers were started for
// vm:101, in seconds from now.
func (w *world) tries(l *lrm.LRM, seconds ha.Seconds) []ha.Seconds {
	w.t.Helper()
	var at []ha.Seconds
	begin, next := w.now, w.onStart
	w.onStart = func(o action.Command) {
		if o.SID == "vm:101" {
			at = append(at, w.now.Sub(begin))
		}
		next(o)
	}
	for w.now < begin.Add(seconds) {
		w.round(l)
	}
	w.onStart = next
	return at
}

// pauses returns the times between the end of a try and the start of the next
// one. A worker takes one second.
func pauses(at []ha.Seconds) []ha.Seconds {
	between := []ha.Seconds{}
	for i := range at[1:] {
		between = append(between, at[i+1]-at[i]-1)
	}
	return between
}

func TestRetryOfCommand(t *testing.T) {
	t.Run("locked guest is tried again every ten seconds", func(t *testing.T) {
		for _, state := range []ha.ServiceState{ha.Started, ha.RequestStop, ha.Migrate} {
			t.Run(string(state), func(t *testing.T) {
				w, l := heeding(t, state)
				w.guests.running["vm:101"] = state != ha.Started
				var locks []string
				w.worked(func(o action.Command) action.Outcome {
					locks = append(locks, o.Lock)
					return action.Outcome{Code: ha.ExitTryAgain, Lock: "backup"}
				})
				require.Equal(t, []ha.Seconds{5, 10, 10, 10}, pauses(w.tries(l, 40)))
				require.Equal(t, []string{"", "backup", "backup", "backup", "backup"}, locks)
				require.NotContains(t, w.written.Results, "b", "the master is told of no try")

				w.worked(func(action.Command) action.Outcome { return action.Outcome{} })
				w.tries(l, 60)
				require.Equal(t, ha.ExitSuccess, w.written.Results["b"].ExitCode)
			})
		}
	})

	t.Run("lock that stays is an error in the end", func(t *testing.T) {
		for state, limit := range map[ha.ServiceState]ha.Seconds{
			ha.Started: 3600, ha.RequestStop: 24 * 3600, ha.Migrate: 120, ha.Relocate: 120, ha.RequestStartBalance: 0,
		} {
			t.Run(string(state), func(t *testing.T) {
				w, l := heeding(t, state)
				w.guests.running["vm:101"] = state == ha.RequestStop
				w.worked(func(action.Command) action.Outcome { return action.Outcome{Code: ha.ExitTryAgain, Lock: "backup"} })
				begin := w.now
				for w.written.Results["b"].ExitCode != ha.ExitError {
					require.Less(t, w.now, begin.Add(2*limit)+1000)
					w.round(l)
				}
				require.GreaterOrEqual(t, w.now, begin.Add(limit))
				said := w.only("warning", "err")
				giveUp := slices.IndexFunc(said, func(line string) bool {
					return strings.HasPrefix(line, "err: service 'vm:101' is locked (backup) for ")
				})
				require.NotEqual(t, -1, giveUp, said)
				require.Less(t, giveUp, 20, "the log is not filled with it")
			})
		}
	})

	// A worker that died has not reported what it did, so another one checks the guest.
	t.Run("lost worker is followed by another", func(t *testing.T) {
		w, l := heeding(t, ha.Started)
		var orders []action.Command
		w.worked(func(o action.Command) action.Outcome {
			orders = append(orders, o)
			if o.Lost {
				return action.Outcome{} // it finds the guest running
			}
			return action.Outcome{Code: ha.ExitNotRun, Signal: 9}
		})
		require.Equal(t, []ha.Seconds{1}, pauses(w.tries(l, 30)))
		require.False(t, orders[0].Lost)
		require.True(t, orders[1].Lost)
		require.Equal(t, ha.ExitSuccess, w.written.Results["b"].ExitCode)
	})

	// The requested state may have changed in the meantime.
	t.Run("held back result of an old command is forgotten", func(t *testing.T) {
		w, l := heeding(t, ha.Started)
		w.services["vm:101"] = ha.ServiceConfig{Node: here}
		w.worked(func(action.Command) action.Outcome { return action.Outcome{Code: ha.ExitError} })
		w.round(l)
		w.assign("vm:101", ha.RequestStop, "c")
		w.worked(func(action.Command) action.Outcome { return action.Outcome{} })
		w.tries(l, 30)
		require.NotContains(t, w.written.Results, "b")
		require.Contains(t, w.written.Results, "c")
	})

	// A guest that dies is started again at once, and the worker knows that the
	// guest was running.
	t.Run("guest that ended is started at once", func(t *testing.T) {
		w, l := heeding(t, ha.Started)
		w.manager.ServiceStatus["vm:101"].Running = true
		w.guests.running["vm:101"] = true
		w.worked(func(action.Command) action.Outcome { return action.Outcome{} })
		require.Empty(t, w.tries(l, 30))
		w.guests.running["vm:101"] = false
		w.worked(func(o action.Command) action.Outcome {
			require.True(t, o.Ended)
			w.guests.running["vm:101"] = true
			return action.Outcome{}
		})
		require.Equal(t, []ha.Seconds{0}, w.tries(l, 30))
	})

	// While packages are upgraded, the API may not load. Nothing is tried with the guest then.
	t.Run("command waits for the API", func(t *testing.T) {
		noAPI := func(action.Command) action.Outcome { return action.Outcome{Code: ha.ExitNotRun, Err: ha.ErrNoAPI} }
		for _, state := range []ha.ServiceState{ha.Started, ha.RequestStop, ha.Migrate, ha.Relocate, ha.RequestStartBalance} {
			t.Run(string(state)+", and it comes", func(t *testing.T) {
				w, l := heeding(t, state)
				w.services["vm:101"] = ha.ServiceConfig{Node: here} // without a restart
				w.wake = 1
				w.worked(noAPI)
				require.Equal(t, slices.Repeat([]ha.Seconds{10}, 20), pauses(w.tries(l, 225)))
				require.NotContains(t, w.written.Results, "b")
				require.Len(t, w.only("warning"), 1)
				w.worked(func(o action.Command) action.Outcome {
					require.False(t, o.Lost, "or a start would not be tried")
					return action.Outcome{}
				})
				w.tries(l, 20)
				require.Equal(t, ha.Result{SID: "vm:101", State: state}, w.written.Results["b"])
			})
			t.Run(string(state)+", in vain", func(t *testing.T) {
				w, l := heeding(t, state)
				w.worked(noAPI)
				begin := w.now
				for w.written.Results["b"].ExitCode != ha.ExitError {
					require.Less(t, w.now, begin+400, "a restart does not wait again")
					w.round(l)
				}
				require.GreaterOrEqual(t, w.now, begin+300)
			})
		}
	})
}

// If every worker is killed, the service must try another node.
func TestLostWorkersFallUnderTheRestartPolicy(t *testing.T) {
	w, l := heeding(t, ha.Started)
	w.worked(func(action.Command) action.Outcome { return action.Outcome{Code: ha.ExitNotRun, Err: errBroken} })
	begin := w.now
	for w.written.Results["b"].ExitCode != ha.ExitError {
		require.Less(t, w.now, begin+300)
		w.round(l)
	}
	require.Contains(t, w.take(), "warning: restart policy: retry number 1 for service 'vm:101'")
}

// The times are those of the Perl stack: a failed start is repeated in the next
// round, ten seconds later, and the master reads the last result in its own
// next round.
func TestFailingStartsHaveTheTimeOfThePerlStack(t *testing.T) {
	for maxRestart := range 4 {
		t.Run(fmt.Sprint(maxRestart), func(t *testing.T) {
			w, l := heeding(t, ha.Started)
			w.services["vm:101"] = ha.ServiceConfig{Node: here, MaxRestart: maxRestart}
			w.wake = 1 // events come all the time
			w.worked(func(action.Command) action.Outcome { return action.Outcome{Code: ha.ExitError} })
			begin := w.now
			require.Equal(t, slices.Repeat([]ha.Seconds{10}, maxRestart), pauses(w.tries(l, ha.Seconds(11*maxRestart+9))))
			require.NotContains(t, w.written.Results, "b")
			for w.written.Results["b"].ExitCode != ha.ExitError {
				require.Less(t, w.now, begin+1000)
				w.round(l)
			}
			require.GreaterOrEqual(t, w.now, begin.Add(ha.Seconds(10*(maxRestart+1))))
		})
	}
}
