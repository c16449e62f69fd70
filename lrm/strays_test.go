package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestStrayEvidence(t *testing.T) {
	t.Run("no copy is killed without a current answer", func(t *testing.T) {
		for name, change := range map[string]func(*world){
			"the owner is silent":           func(w *world) { w.silent = true },
			"the owner is offline":          func(w *world) { w.offline = true },
			"a Perl LRM has not started it": func(w *world) { w.lists(nil) },
		} {
			w, l := astray(t)
			w.lists(listed{"vm:100": {}})
			change(w)
			w.rounds(l, 300)
			require.Empty(t, w.only("reclaim", "kill"), name)
			require.Equal(t, []string{"vm:100 runs on node 'node1' but belongs to node 'node2': waiting for node 'node2'"}, w.alerts, name)
		}
	})

	t.Run("configuration is reclaimed before a Perl LRM has its lock", func(t *testing.T) {
		w, l := astray(t)
		w.lists(nil)
		w.target.State = ha.LRMWaitForAgentLock
		w.rounds(l, 3)
		require.Equal(t, []string{"reclaim vm:100 from node2"}, w.only("reclaim", "kill"))
	})

	t.Run("paused VM that has run here is no leftover", func(t *testing.T) {
		for _, staleLock := range []bool{false, true} {
			w, l := astray(t)
			w.runState = ha.RunStatePaused
			w.migrates = staleLock
			w.rounds(l, 3)
			require.Equal(t, []string{"reclaim vm:100 from node2"}, w.only("reclaim", "kill"))
		}
	})

	t.Run("claim holds only its guest and calls the administrator once", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.offline = true
		w.claims = []ha.Claim{{SID: "vm:101", Node: elsewhere, Unprotected: true}}
		w.assign("vm:101", ha.Started, "uid1")
		w.assign("vm:102", ha.Started, "uid2")
		w.rounds(l, 200)
		require.False(t, w.guests.running["vm:101"])
		require.True(t, w.guests.running["vm:102"])
		require.Equal(t, []string{"HA needs the administrator: vm:101 may still run on lost node 'node2'"}, w.alerts)
		require.Equal(t, elsewhere, w.written.Waits["vm:101"].What)
		w.claims = nil
		w.round(l)
		require.True(t, w.guests.running["vm:101"])
	})

	t.Run("ignored guest is listed only without its configuration", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.guests.running["vm:101"] = true
		w.services["vm:101"] = ha.ServiceConfig{Node: here, State: ha.RequestIgnored}
		w.round(l)
		require.NotContains(t, w.written.Guests, ha.SID("vm:101"))
		w.services["vm:101"] = ha.ServiceConfig{Node: elsewhere, State: ha.RequestIgnored}
		w.rounds(l, 3)
		require.Equal(t, ha.RunStateRunning, w.written.Guests["vm:101"].State)
		require.Empty(t, w.only("reclaim", "kill"))
	})
}

func TestSilenceOfAnOnlineNodeReleasesOnlyGuestsUnderItsWatchdog(t *testing.T) {
	for _, closed := range []bool{false, true} {
		w := newWorld(t)
		l := w.active()
		w.lists(listed{"vm:101": {}})
		w.target.WatchdogClosed = closed
		w.assign("vm:101", ha.Started, "uid")
		w.rounds(l, 300)
		require.Equal(t, !closed, w.guests.running["vm:101"])
	}
}

func TestGuestsAreReportedWhileTheWatchdogIsClosed(t *testing.T) {
	w := newWorld(t)
	l := w.active()
	require.Empty(t, w.reported)
	s := w.manager.ServiceStatus["vm:100"]
	s.State = ha.Freeze
	w.manager.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarming}
	w.rounds(l, 3)
	require.Equal(t, []ha.SID{"vm:100"}, w.reported)
	s.State = ha.Started
	w.manager.Disarm = nil
	w.rounds(l, 3)
	require.Empty(t, w.reported)
}
