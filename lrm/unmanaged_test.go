package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/testbed/kit/released"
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

// localDisk is the state directory of a node.
type localDisk map[string][]byte

func (d localDisk) LoadLocal(name string) ([]byte, error) { return d[name], nil }

func (d localDisk) SaveLocal(name string, text []byte) { d[name] = text }

const managedGuestsFile = "managed-guests.json"

// savedByAnLRM returns a world in which vm:100 runs under HA, and the disk that its LRM has left.
func savedByAnLRM(t *testing.T, boot string) (*world, localDisk) {
	t.Helper()
	w, disk := newWorld(t), localDisk{}
	w.assign("vm:100", ha.Started, "uid100")
	w.guests.running["vm:100"] = true
	w.workers = 0
	w.rounds(lrm.New(w, &w.guests, lrm.Config{Boot: boot, Disk: disk}), 2)
	w.take()
	return w, disk
}

func TestRestartedLRMFindsAGuestThatARollbackTookOutOfHA(t *testing.T) {
	for way, leave := range waysOutOfHA {
		for boot, want := range map[string][]string{"same": {"reclaim vm:100 from node2"}, "later": nil} {
			t.Run(way+", "+boot+" boot", func(t *testing.T) {
				w, disk := savedByAnLRM(t, "same")
				w.lists(listed{})
				leave(w, elsewhere)
				w.rounds(lrm.New(w, &w.guests, lrm.Config{Boot: boot, Disk: disk}), 5)
				require.ElementsMatch(t, want, w.only("reclaim", "kill"))
			})
		}
	}
}

func TestCorruptRecordOfManagedGuestsIsReportedAndReplaced(t *testing.T) {
	w, disk := savedByAnLRM(t, "same")
	intact := disk[managedGuestsFile]
	disk[managedGuestsFile] = intact[:len(intact)/2]
	w.rounds(lrm.New(w, &w.guests, lrm.Config{Boot: "same", Disk: disk}), 2)
	require.Contains(t, w.take(), "warning: unable to read managed-guests.json - unexpected end of JSON input")
	require.Equal(t, intact, disk[managedGuestsFile])
}

func TestReleasedManagedGuestsAreKnown(t *testing.T) {
	released.Files(t, managedGuestsFile, func(t *testing.T, stored []byte) {
		t.Helper()
		const boot = "5f0c1a2b"
		w, disk := savedByAnLRM(t, boot)
		released.Whole(t, stored, disk[managedGuestsFile])
		w.lists(listed{})
		waysOutOfHA["removed"](w, elsewhere)
		w.rounds(lrm.New(w, &w.guests, lrm.Config{Boot: boot, Disk: localDisk{managedGuestsFile: stored}}), 5)
		require.Equal(t, []string{"reclaim vm:100 from node2"}, w.only("reclaim", "kill"))
	})
}

func TestReclaimedGuestOutsideHAStaysListedForALateStart(t *testing.T) {
	w := newWorld(t)
	l := w.active()
	w.round(l)
	w.lists(listed{})
	waysOutOfHA["removed"](w, elsewhere)
	w.rounds(l, 4)
	require.Equal(t, []string{"reclaim vm:100 from node2"}, w.only("reclaim", "kill"))

	w.owners["vm:100"] = here
	w.rounds(l, 10)
	require.Equal(t, listed{"vm:100": {}}, w.written.Guests)

	w.rounds(l, 60)
	require.Empty(t, w.written.Guests)
}

func TestLateStartOfAReclaimedGuestIsKilled(t *testing.T) {
	for way, leave := range map[string]func(*world, string){"ignored": waysOutOfHA["ignored"], "removed": waysOutOfHA["removed"]} {
		for name, c := range map[string]struct {
			owner listed
			want  []string
		}{
			"the owner runs it":          {listed{"vm:100": {}}, []string{"kill vm:100"}},
			"the owner does not list it": {listed{}, nil},
		} {
			t.Run(way+", "+name, func(t *testing.T) {
				w := newWorld(t)
				l := w.lrm()
				leave(w, here)
				w.lists(listed{"vm:100": {Role: ha.RoleStray, State: ha.RunStateRunning}})
				w.echo = "new request"
				w.rounds(l, 2)

				leave(w, elsewhere)
				w.lists(c.owner)
				w.rounds(l, 2)
				w.guests.running["vm:100"] = true
				w.rounds(l, 5)
				require.ElementsMatch(t, c.want, w.only("reclaim", "kill"))
			})
		}
	}
}
