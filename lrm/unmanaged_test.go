package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// waysOutOfHA take vm:100 out of HA, and put its configuration on a node.
var waysOutOfHA = map[string]func(w *world, owner string){
	"ignored": func(w *world, owner string) {
		w.services["vm:100"] = ha.ServiceConfig{Node: owner, State: ha.RequestIgnored}
		delete(w.manager.ServiceStatus, "vm:100")
	},
	"ignored before the master has noticed": func(w *world, owner string) {
		w.services["vm:100"] = ha.ServiceConfig{Node: owner, State: ha.RequestIgnored}
		w.manager.ServiceStatus["vm:100"].Node = owner
	},
	"removed": func(w *world, owner string) {
		delete(w.services, "vm:100")
		delete(w.manager.ServiceStatus, "vm:100")
		w.owners = map[ha.SID]string{"vm:100": owner}
	},
	"disarmed": func(w *world, owner string) {
		w.services["vm:100"] = ha.ServiceConfig{Node: owner}
		w.manager.ServiceStatus["vm:100"].Node = owner
		w.manager.Disarm = &ha.Disarm{Mode: ha.DisarmIgnore, State: ha.Disarming}
	},
}

func TestGuestThatARollbackTakesOutOfHAIsAStray(t *testing.T) {
	for way, leave := range waysOutOfHA {
		for verdict, others := range map[string]listed{"reclaim vm:100 from node2": {}, "kill vm:100": {"vm:100": {}}} {
			t.Run(way+", "+verdict, func(t *testing.T) {
				w := newWorld(t)
				l := w.active()
				w.round(l)
				w.lists(others)
				w.unlisted = true
				leave(w, elsewhere)
				w.rounds(l, 3)
				require.Equal(t, listed{"vm:100": {Role: ha.RoleStray, State: ha.RunStateRunning}}, w.written.Guests)
				require.Empty(t, w.only("reclaim", "kill"), "the other node has not answered")

				w.unlisted = false
				w.rounds(l, 3)
				require.Equal(t, []string{verdict}, w.only("reclaim", "kill"))
				require.Len(t, w.alerts, 1)
			})
		}
	}
}

func TestGuestThatIsMovedAfterItLeftHAIsLeftAlone(t *testing.T) {
	for way, leave := range waysOutOfHA {
		t.Run(way, func(t *testing.T) {
			w := newWorld(t)
			l := w.active()
			w.round(l)
			leave(w, here)
			w.round(l)

			w.lists(listed{"vm:100": {}})
			leave(w, elsewhere)
			w.rounds(l, 3)
			require.Empty(t, w.only("reclaim", "kill"))
			require.Empty(t, w.alerts)
			if w.manager.ServiceStatus["vm:100"] != nil {
				require.Contains(t, w.written.Guests, ha.SID("vm:100"))
			}
		})
	}
}

func TestUnmanagedGuestIsListedWhileItIsAStrayElsewhere(t *testing.T) {
	w := newWorld(t)
	l := w.lrm()
	w.guests.running["vm:999"] = true
	w.owners = map[ha.SID]string{"vm:999": here}
	w.round(l)
	require.Empty(t, w.written.Guests)

	w.lists(listed{"vm:999": {Role: ha.RoleStray, State: ha.RunStateRunning}})
	w.echo = "new request"
	w.round(l)
	require.Equal(t, "new request", w.written.Answer.Echo)
	require.Equal(t, listed{"vm:999": {}}, w.written.Guests)

	w.lists(listed{})
	w.round(l)
	require.Empty(t, w.written.Guests)
	require.Empty(t, w.only("reclaim", "kill"))
}
