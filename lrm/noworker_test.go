package lrm_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

func TestOrdersForWhichNoWorkerCanBeStarted(t *testing.T) {
	for name, c := range map[string]struct {
		state                  ha.ServiceState
		runs, unwatched, moved bool
		fails                  bool
	}{
		"start":                            {state: ha.Started, fails: true},
		"check of a guest that runs":       {state: ha.Started, runs: true},
		"start of a guest that may run":    {state: ha.Started, unwatched: true},
		"migration":                        {state: ha.Migrate, runs: true, fails: true},
		"relocation":                       {state: ha.Relocate, fails: true},
		"relocation whose result was lost": {state: ha.Relocate, moved: true},
		"stop":                             {state: ha.RequestStop, runs: true},
		"stop of a guest that may run":     {state: ha.RequestStop, unwatched: true},
		"stopped guest that an administrator began": {state: ha.Stopped, runs: true},
	} {
		t.Run(name, func(t *testing.T) {
			w, l := heeding(t, c.state)
			w.guests.running["vm:101"], w.watched = c.runs, !c.unwatched
			if c.state == ha.Migrate || c.state == ha.Relocate {
				w.manager.ServiceStatus["vm:101"].Target = elsewhere
			}
			if c.moved {
				w.services["vm:101"] = ha.ServiceConfig{Node: elsewhere}
			}
			w.startErr = &action.NoWorkerError{Cause: syscall.ENOSPC}
			for range 6 {
				w.round(l)
			}
			require.Equal(t, ha.LRMActive, l.State())
			result, reported := w.written.Results["b"]
			require.Equal(t, c.fails, reported)
			if !c.fails {
				w.startErr = nil
				w.round(l)
				require.Contains(t, w.only("worker"), "worker vm:101 "+string(c.state)+" b", "the order is not lost")
				return
			}
			require.Equal(t, ha.ExitError, result.ExitCode)
			if c.state == ha.Started {
				require.Contains(t, w.take(), "warning: restart policy: retry number 1 for service 'vm:101'")
			}
		})
	}
}

func TestStartThatTheHostPreventsUsesNoAttempt(t *testing.T) {
	for reason, prevent := range map[ha.WaitKind]func(*world){
		ha.WaitProcesses: func(w *world) { w.startErr = &action.NoWorkerError{Cause: action.ErrNoProcess} },
		ha.WaitShutdown: func(w *world) {
			w.worked(func(action.Command) action.Outcome { return action.Hindered(ha.WaitShutdown) })
		},
	} {
		t.Run(string(reason), func(t *testing.T) {
			w, l := heeding(t, ha.Started)
			prevent(w)
			for range 100 {
				w.round(l)
			}
			require.NotContains(t, w.written.Results, "b")
			require.Equal(t, reason, w.written.Waits["vm:101"].For)
			require.Empty(t, w.only("warning"))

			w.startErr = nil
			w.worked(func(o action.Command) action.Outcome {
				require.False(t, o.Lost, "or the start would not be tried")
				return action.Outcome{Code: ha.ExitError, Acted: true}
			})
			w.tries(l, 60)
			require.Contains(t, w.take(), "warning: restart policy: retry number 1 for service 'vm:101'")
			require.Equal(t, ha.ExitError, w.written.Results["b"].ExitCode)
		})
	}
}

func TestTextsOfARefusedProcess(t *testing.T) {
	for text, want := range map[string]bool{
		"unable to fork worker - Resource temporarily unavailable":                    true,
		"open3: fork failed: Cannot allocate memory":                                  true,
		"fork/exec /usr/libexec/pveha/guest-action: resource temporarily unavailable": true,
		"runtime: failed to create new OS thread (have 2 already; errno=11)":          true,
		"fork/exec /usr/libexec/pveha/guest-action: no such file or directory":        false,
		"cannot set up guest memory 'pc.ram': Cannot allocate memory":                 false,
	} {
		require.Equal(t, want, action.LacksProcesses(text), text)
	}
}
