package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm"
	"pveha/lrm/action"
	"pveha/lrm/health"
)

const restarted = "vm:100 on node1 is dead and is restarted"

// checking returns a node whose vm:100 has a health policy and is well. The master leaves its order as it is.
func checking(t *testing.T) (*world, *lrm.LRM) {
	w := newWorld(t)
	w.watched, w.manager.NodeStatus[elsewhere] = true, ha.NodeOnline
	w.inside = map[ha.SID]health.Observation{"vm:100": {Life: "1", State: health.Running, Answer: health.Answered}}
	l := w.active()
	w.services["vm:100"] = ha.ServiceConfig{Node: here, State: ha.RequestStarted}
	w.assignAgain()
	w.setPolicies("health: alive\n\tall 1\n", "vm:100")
	w.round(l)
	w.take()
	return w, l
}

// assignAgain gives the next command for the guest that runs, as both masters do after a result.
func (w *world) assignAgain() {
	s := w.manager.ServiceStatus["vm:100"]
	s.UID, s.Running = s.UID+"+", true
}

func (w *world) setState(state health.RunState) {
	o := w.inside["vm:100"]
	o.State = state
	w.inside["vm:100"] = o
}

// keepDying plays rounds in which the guest panics after each start, and returns when it was stopped.
func (w *world) keepDying(l *lrm.LRM, seconds ha.Seconds) (stops []ha.Epoch) {
	w.setState(health.Panicked)
	for end := w.now.Add(seconds); w.now < end; {
		began := w.Now()
		w.round(l)
		if len(w.only("agent shutdown")) > 0 {
			stops = append(stops, began)
		}
		if s := w.manager.ServiceStatus["vm:100"]; w.written.Results[s.UID].SID != "" {
			require.Equal(w.t, ha.ExitSuccess, w.written.Results[s.UID].ExitCode)
			w.assignAgain()
		}
	}
	return stops
}

func TestHealthRestart(t *testing.T) {
	t.Run("dead guest is counted then ended then started", func(t *testing.T) {
		w, _ := checking(t)
		var remarks []history.Remark
		l := lrm.New(w, &w.guests, lrm.Config{Record: func(e history.Event) {
			if e.Remark != nil {
				remarks = append(remarks, *e.Remark)
			}
		}})
		w.workers = 4
		w.round(l)
		w.take()
		w.setState(health.Panicked)
		w.onStart = func(o action.Command) {
			require.Equal(t, action.Command{SID: "vm:100", State: ha.RequestStop, Timeout: "0", DeadLife: "1"}, o)
			require.Equal(t, []ha.Epoch{w.Now()}, w.written.Health["vm:100"].Restarts)
		}
		w.round(l)
		require.Equal(t, []string{"lock", "write active active", "lock", "worker vm:100 request_stop "}, w.only("lock", "write", "worker")[:4])
		require.Equal(t, []string{restarted}, w.alerts)
		require.Equal(t, []history.Remark{{Subject: history.SubjectHealth, Policy: "alive", Text: restarted + ": QEMU reports the state 'guest-panicked'"}}, remarks)

		for range 20 {
			w.round(l)
		}
		require.Empty(t, w.only("worker"), "one worker at a time")
		w.onStart, w.guests.running["vm:100"] = nil, false
		w.setState("")
		w.end("vm:100", ha.ExitSuccess)
		w.round(l)
		w.round(l)
		require.Equal(t, []string{"worker vm:100 started uid100+"}, w.only("worker"))
	})

	t.Run("dead guest is left alone", func(t *testing.T) {
		for name, change := range map[string]func(*world, *lrm.LRM){
			"without a policy":       func(w *world, _ *lrm.LRM) { w.setPolicies("") },
			"while HA is disarmed":   func(w *world, _ *lrm.LRM) { w.disarm(true) },
			"in maintenance":         func(w *world, _ *lrm.LRM) { w.maintenance(true) },
			"while the LRM restarts": func(_ *world, l *lrm.LRM) { l.RequestShutdown() },
			"while it is frozen":     func(w *world, _ *lrm.LRM) { w.manager.ServiceStatus["vm:100"].State = ha.Freeze },
			"in the state error":     func(w *world, _ *lrm.LRM) { w.manager.ServiceStatus["vm:100"].State = ha.Error },
			"if it is to be ignored": func(w *world, _ *lrm.LRM) {
				w.services["vm:100"] = ha.ServiceConfig{Node: here, State: ha.RequestIgnored}
			},
			"without the lock":         func(w *world, _ *lrm.LRM) { w.lockTaken = false },
			"if it cannot be counted":  func(w *world, _ *lrm.LRM) { w.writeErr = errBroken },
			"if others cannot be read": func(w *world, _ *lrm.LRM) { w.healthErr = errBroken },
			"if the lock is lost in the last moment": func(w *world, _ *lrm.LRM) {
				w.onLock = func() { w.lockTaken = len(w.written.Health["vm:100"].Restarts) == 0 }
			},
			"if the node is fenced in the last moment": func(w *world, _ *lrm.LRM) {
				w.onRead = func() {
					if len(w.written.Health["vm:100"].Restarts) > 0 {
						w.manager.NodeStatus[here] = ha.NodeFence
					}
				}
			},
			"if the calls take long": func(w *world, _ *lrm.LRM) { w.lockTime = 16 },
		} {
			t.Run(name, func(t *testing.T) {
				w, l := checking(t)
				w.setState(health.Panicked)
				change(w, l)
				for range 5 {
					w.round(l)
				}
				require.Empty(t, w.only("agent"))
				require.Empty(t, w.alerts)
			})
		}
	})

	t.Run("failed stop is reported and is no error of the service", func(t *testing.T) {
		w, l := checking(t)
		w.guests.refuse = true
		require.Len(t, w.keepDying(l, 50), 1)
		require.Equal(t, []string{restarted, "vm:100 on node1 could not be restarted"}, w.alerts)
		require.Len(t, w.keepDying(l, 3000), 2)
	})

	t.Run("IO error is reported once", func(t *testing.T) {
		w, l := checking(t)
		for _, state := range []health.RunState{health.IOError, health.Running, health.IOError} {
			w.setState(state)
			for range 10 {
				w.round(l)
			}
		}
		require.Equal(t, []string{"vm:100 on node1 is paused by an I/O error"}, w.alerts)
		require.Empty(t, w.only("agent"))
	})
}

func TestRestartsAreLimited(t *testing.T) {
	w, l := checking(t)
	stops := w.keepDying(l, 3000)
	require.Len(t, stops, 3)
	require.Equal(t, []string{restarted, restarted, restarted, "vm:100 on node1 is dead and is not restarted"}, w.alerts)
	h := w.written.Health["vm:100"]
	require.Equal(t, ha.GuestHealth{Verdict: ha.VerdictLimit, Reason: h.Reason, Since: h.Since, Until: stops[0] + 3600, Restarts: stops}, h)

	t.Log("also for the next process, and if the clock is set")
	w.healthOf = map[string]map[ha.SID]ha.GuestHealth{here: w.written.Health}
	l = w.lrm()
	require.Empty(t, w.keepDying(l, 100))
	w.wallStep = 86400
	stops = append(stops, w.keepDying(l, 3*3600)...)
	require.Len(t, stops, 12)
	for i := range stops[3:] {
		require.GreaterOrEqual(t, stops[i+3].Sub(stops[i]), ha.Seconds(3600))
	}
}

func TestRestartsOfOtherNodesCount(t *testing.T) {
	w, l := checking(t)
	w.healthOf = map[string]map[ha.SID]ha.GuestHealth{elsewhere: {"vm:100": {Restarts: []ha.Epoch{w.Now() - 4000, w.Now() - 100, w.Now() - 50}}}}
	require.Len(t, w.keepDying(l, 3000), 1)
	w.drop("vm:100")
	w.round(l)
	h := w.written.Health["vm:100"]
	require.Equal(t, ha.GuestHealth{Restarts: h.Restarts[:1]}, h, "the next node needs them")
	for end := w.now + 1010; w.now < end; {
		w.round(l)
	}
	require.Nil(t, w.written.Health)
}

func TestRestartsThatWereOverwrittenUnreadCountAsAll(t *testing.T) {
	w, _ := checking(t)
	w.healthErr = errBroken
	l := w.lrm()
	w.round(l)
	w.healthErr = nil
	require.Empty(t, w.keepDying(l, 3500))
	require.NotEmpty(t, w.keepDying(l, 200))
}

func TestChecksCostNoWriteOfTheStatus(t *testing.T) {
	writes := func(policy string, answer health.Answer) int {
		w, l := checking(t)
		w.setPolicies(policy, "vm:100")
		w.inside["vm:100"] = health.Observation{Life: "1", State: health.Running, Answer: answer}
		for i := range 70 {
			w.round(l)
			if i == 9 {
				w.take()
			}
		}
		return len(w.only("write"))
	}
	for _, answer := range []health.Answer{health.Answered, health.Silent, health.Frozen, health.NoAgent} {
		require.Equal(t, writes("", answer), writes("health: alive\n\tall 1\n", answer))
	}
}
