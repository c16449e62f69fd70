package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
)

// afterCrash is a world in which the previous LRM has died with an open watchdog.
type afterCrash struct {
	*world
	dog *inheritedWatchdog
}

type inheritedWatchdog struct {
	watchdog
	fed, scheduled ha.Instant
	abandoned      bool
}

func (d *inheritedWatchdog) Fed() ha.Instant       { return d.fed }
func (d *inheritedWatchdog) UpdateAt(t ha.Instant) { d.scheduled = t }
func (d *inheritedWatchdog) Abandon()              { d.abandoned = true }

func (w afterCrash) InheritWatchdog() (ha.Watchdog, ha.Timeouts) { return w.dog, ha.DefaultTimeouts }

// successor returns the new LRM of a node on which vm:100 runs.
func successor(t *testing.T) (afterCrash, *lrm.LRM) {
	w := afterCrash{world: newWorld(t)}
	w.dog = &inheritedWatchdog{watchdog: watchdog{w.world}, fed: w.Monotonic() - 5}
	w.assign("vm:100", ha.Started, "a")
	w.guests.running["vm:100"] = true
	return w, lrm.New(w, &w.guests, lrm.Config{})
}

func TestSuccessorUpdatesOnlyAfterARefresh(t *testing.T) {
	for name, prevent := range map[string]func(w *world){
		"no quorum":         func(w *world) { w.quorate = false },
		"no lock":           func(w *world) { w.lockTaken = false },
		"no manager status": func(w *world) { w.readErr = errBroken },
		"to be fenced":      func(w *world) { w.manager.NodeStatus[here] = ha.NodeFence },
		"too late":          func(w *world) { w.now += ha.DefaultClientTimeout },
	} {
		t.Run(name, func(t *testing.T) {
			w, l := successor(t)
			prevent(w.world)
			for range 5 {
				w.round(l)
			}
			require.Empty(t, w.only("watchdog"))
			require.Zero(t, w.dog.scheduled)
		})
	}
}

func TestSuccessorMakesSureThatItsRefreshIsSeen(t *testing.T) {
	w, l := successor(t)
	w.round(l)
	require.Equal(t, ha.LRMActive, l.State())
	require.Equal(t, []string{"lock", "lock", "watchdog update"}, w.only("lock", "watchdog")[:3])
}

// Only the predecessor knew that the guest was managed, and other replicas may still say so.
func TestSuccessorKeepsTheWatchdogForAGuestThatHasJustLeftHA(t *testing.T) {
	w, l := successor(t)
	clear(w.manager.ServiceStatus)
	clear(w.services)
	w.unspread = true
	for range 70 {
		w.round(l)
	}
	require.Empty(t, w.only("watchdog close"))
	w.unspread = false
	for range 3 {
		w.round(l)
	}
	require.Len(t, w.only("watchdog close"), 1)
}

func TestFenceRequestCancelsTheScheduledUpdate(t *testing.T) {
	w, l := successor(t)
	began := w.Monotonic()
	w.round(l)
	require.Equal(t, began+ha.DefaultGrace-1, w.dog.scheduled)
	w.manager.NodeStatus[here] = ha.NodeFence
	w.round(l)
	require.Zero(t, w.dog.scheduled)
}

func TestExitWithAnOpenWatchdogWaitsForNoSuccessor(t *testing.T) {
	w, l := successor(t)
	w.round(l)
	w.lockTaken, w.quorate = false, false
	w.round(l)
	l.RequestShutdown()
	for range 200 {
		require.False(t, w.dog.abandoned)
		if alive, _ := l.Iterate(); !alive {
			break
		}
	}
	require.True(t, w.dog.abandoned)
}

func TestSuccessorContinuesTheReportOfUnprotectedGuests(t *testing.T) {
	for _, last := range [][]ha.SID{nil, {"vm:100"}} {
		w, l := successor(t)
		w.reported = last
		w.writeErr = errBroken
		w.round(l)
		require.ElementsMatch(t, last, w.reported)
	}
}
