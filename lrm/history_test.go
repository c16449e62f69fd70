package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm"
)

// Without a watcher of guests, a worker checks each of them in every round.
func TestHistoryHasOnlyActionsAndNewFailures(t *testing.T) {
	w := newWorld(t)
	var events []history.Event
	l := lrm.New(w, &w.guests, lrm.Config{Record: func(e history.Event) { events = append(events, e) }})
	after := func(rounds int) (actions []history.Action) {
		for range rounds {
			w.round(l)
		}
		for _, e := range events {
			require.Equal(t, ha.SID("vm:100"), e.SID)
			actions = append(actions, *e.Action)
		}
		events = nil
		return actions
	}
	w.assign("vm:100", ha.Started, "first")
	require.Equal(t, []history.Action{{Command: ha.Started}}, after(3))

	w.assign("vm:100", ha.Started, "renewed").Running = true
	require.Empty(t, after(3))

	w.guests.running["vm:100"] = false
	w.assign("vm:100", ha.Started, "again").Running = true
	require.Equal(t, []history.Action{{Command: ha.Started, Again: true}}, after(3))

	w.guests.locks["vm:100"] = "backup"
	w.assign("vm:100", ha.RequestStop, "stop")
	require.Equal(t, []history.Action{{Command: ha.RequestStop, Code: ha.ExitTryAgain, Lock: "backup"}}, after(60))
	delete(w.guests.locks, "vm:100")
	require.Equal(t, []history.Action{{Command: ha.RequestStop}}, after(10))

	w.guests.refuse = true
	w.assign("vm:100", ha.Started, "fails")
	failed := history.Action{Command: ha.Started, Code: ha.ExitError}
	require.Equal(t, []history.Action{failed, failed}, after(10), "the start and one restart")

	w.shutdown, w.reboot = true, true
	l.RequestShutdown()
	require.Equal(t, &history.Shutdown{Reboot: true, Policy: ha.PolicyConditional}, events[0].Shutdown)
}
