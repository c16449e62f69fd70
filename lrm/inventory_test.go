package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
)

type listed = map[ha.SID]ha.Presence

// lists makes the other node list some guests.
func (w *world) lists(guests listed) {
	w.target = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: w.Now(), Guests: guests}
}

func (w *world) rounds(l *lrm.LRM, n int) {
	for range n {
		w.round(l)
	}
}

// astray returns an LRM on whose node vm:100 runs, although its configuration is on the other.
func astray(t *testing.T) (*world, *lrm.LRM) {
	w := newWorld(t)
	l := w.active()
	w.drop("vm:100")
	w.guests.running["vm:100"] = true
	w.lists(listed{})
	return w, l
}

func TestGuestInventory(t *testing.T) {
	t.Run("without current files no lock is taken and the administrator is notified once", func(t *testing.T) {
		w := newWorld(t)
		w.assign("vm:100", ha.Started, "uid")
		w.awaits = []string{elsewhere}
		l := w.lrm()
		w.rounds(l, 200)
		require.Empty(t, w.only("lock", "watchdog", "agent"))
		require.Equal(t, []string{elsewhere}, w.written.Answer.Awaits)
		require.Equal(t, []string{"HA needs the administrator: node 'node1' starts no guest while 'node2' is away"}, w.alerts)
		w.awaits = nil
		w.round(l)
		require.True(t, w.guests.running["vm:100"])
	})

	t.Run("only managed guests are listed", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.guests.running["vm:999"] = true
		w.round(l)
		require.Equal(t, listed{"vm:100": {}}, w.written.Guests)
	})

	t.Run("what is no stray", func(t *testing.T) {
		for name, change := range map[string]func(*world){
			"the target of a migration": func(w *world) { w.runState, w.migrates = ha.RunStateEmpty, true },
			"the source of one":         func(w *world) { w.runState, w.migrates = ha.RunStateHanded, true },
			"one that waits to resume":  func(w *world) { w.runState, w.migrates = "paused", true },
			"a migration by HA": func(w *world) {
				s := w.manager.ServiceStatus["vm:100"]
				s.State, s.Target = ha.Migrate, here
				w.runState = ha.RunStatePaused
			},
		} {
			w, l := astray(t)
			w.lists(listed{"vm:100": {}})
			change(w)
			w.rounds(l, 3)
			require.Contains(t, w.written.Guests, ha.SID("vm:100"), name)
			require.Empty(t, w.only("reclaim", "kill"), name)
			require.Empty(t, w.alerts, name)
		}
	})

	t.Run("a target is a stray only if it keeps running without its configuration", func(t *testing.T) {
		w, l := astray(t)
		w.lists(listed{"vm:100": {}})
		s := w.manager.ServiceStatus["vm:100"]
		s.State, s.Target = ha.Migrate, here
		w.runState = ha.RunStateEmpty
		w.round(l)

		w.runState = ha.RunStateRunning
		w.round(l)
		require.Equal(t, ha.RoleIncoming, w.written.Guests["vm:100"].Role, "it may have been resumed during the scan")
		require.Empty(t, w.only("reclaim", "kill"))

		w.rounds(l, 2)
		require.Contains(t, w.only("reclaim", "kill"), "kill vm:100")
		require.NotEmpty(t, w.alerts)
	})

	t.Run("empty QEMU holds a start until it is listed again", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		empty := listed{"vm:101": {Role: ha.RoleMoving, State: ha.RunStateEmpty}}
		w.lists(empty)
		w.assign("vm:101", ha.Started, "uid")
		w.rounds(l, 5)
		require.False(t, w.guests.running["vm:101"])
		w.lists(empty)
		w.round(l)
		require.True(t, w.guests.running["vm:101"])
	})
}

func TestStartIsHeldBack(t *testing.T) {
	for name, hold := range map[string]func(w *world, on bool){
		"without proof": func(w *world, on bool) {
			w.awaits = nil
			if on {
				w.awaits = []string{elsewhere}
			}
		},
		"by lists that may be old": func(w *world, on bool) { w.unlisted = on },
		"by a node that lists it": func(w *world, on bool) {
			w.lists(listed{})
			if on {
				w.lists(listed{"vm:101": {Role: ha.RoleStray, State: ha.RunStateRunning}})
			}
		},
	} {
		w := newWorld(t)
		l := w.active()
		hold(w, true)
		w.assign("vm:101", ha.Started, "uid")
		w.rounds(l, 5)
		require.False(t, w.guests.running["vm:101"], name)
		require.NotContains(t, w.written.Results, "uid", "%s: that is no failed start", name)
		hold(w, false)
		w.round(l)
		require.True(t, w.guests.running["vm:101"], name)
	}
}

func TestGuestInventoryOnlyCopyGetsItsConfigurationBack(t *testing.T) {
	w, l := astray(t)
	w.unlisted = true
	w.rounds(l, 3)
	require.Equal(t, listed{"vm:100": {Role: ha.RoleStray, State: ha.RunStateRunning}}, w.written.Guests)
	require.Empty(t, w.only("reclaim", "kill"), "the other node has not answered")
	w.unlisted = false
	w.rounds(l, 3)
	require.Equal(t, []string{"reclaim vm:100 from node2"}, w.only("reclaim", "kill"))
	require.Equal(t, []string{"vm:100 runs on node 'node1' but belongs to node 'node2': moving its configuration here"}, w.alerts)
}

func TestSecondCopyIsStopped(t *testing.T) {
	for name, guests := range map[string]listed{"the owner lists it": {"vm:100": {}}, "a Perl LRM has started it": nil} {
		w, l := astray(t)
		w.lists(guests)
		w.target.Results = map[string]ha.Result{"uid": {SID: "vm:100", State: ha.Started}}
		w.round(l)
		require.Equal(t, []string{"kill vm:100"}, w.only("reclaim", "kill"), name)
		require.Equal(t, []string{"vm:100 runs on node 'node1' but belongs to node 'node2': stopping it here"}, w.alerts, name)
	}
}
