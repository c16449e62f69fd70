package unit_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/unit"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/await"
)

// lists waits until the supervisor says whether web runs.
func (m *machine) lists(w *unit.Supervisor, runs bool) {
	m.t.Helper()
	await.True(m.t, "the list of units", func() bool {
		sids, err := w.Processes()
		return err == nil && slices.Contains(sids, webSID) == runs
	})
}

// kill asks for the stop again and again, as the LRM does, until something has happened.
func (m *machine) kill(w *unit.Supervisor, until func() bool) {
	m.t.Helper()
	await.True(m.t, "the end of the stops", func() bool { return w.Kill(webSID) == nil && until() })
}

// listsAndStops checks that web is listed until it is stopped. Use it once for each supervisor: a stop that is
// still in progress afterwards would end a new start of the unit before the test has seen it in the list.
func (m *machine) listsAndStops(w *unit.Supervisor) {
	m.t.Helper()
	m.lists(w, true)
	require.Equal(m.t, ha.RunStateRunning, w.RunState(webSID))
	m.kill(w, func() bool { return !m.Runs(web) })
	m.lists(w, false)
	require.Empty(m.t, w.RunState(webSID))
}

func TestUnitOnTheWrongNodeIsListedAndStoppedWhenTheLRMSaysSo(t *testing.T) {
	each(t, tests{
		"at the start": func(t *testing.T, etcd string) {
			_, n2 := cluster(t, etcd, spec{Ignores: true})
			n2.Run(web)
			_, err := unit.NewSupervisor(unit.NewWatcher(n2.cfg)).Processes()
			require.Error(t, err, "a supervisor that has not read the services knows nothing")
			n2.listsAndStops(n2.daemon())
		},
		"by signal": func(t *testing.T, etcd string) {
			_, n2 := cluster(t, etcd, spec{Ignores: true})
			w := n2.daemon()
			n2.lists(w, false)
			n2.Run(web)
			n2.listsAndStops(w)
		},
		"each time that it is started": func(t *testing.T, etcd string) {
			_, n2 := cluster(t, etcd, spec{Ignores: true})
			w := n2.daemon()
			for range 5 { // more often than one stop tries
				n2.Run(web)
				n2.kill(w, func() bool { return !n2.Runs(web) })
			}
		},
		"not by itself": func(t *testing.T, etcd string) {
			_, n2 := cluster(t, etcd, spec{})
			w := n2.daemon()
			n2.Run(web)
			n2.lists(w, true)
			require.Zero(t, n2.Calls("StopUnit"))
		},
		"not one that belongs here": func(t *testing.T, etcd string) {
			n1, n2 := cluster(t, etcd, spec{})
			own, other := n1.daemon(), n2.daemon()
			n1.Run(web)
			n2.Run(web)
			n2.kill(other, func() bool { return own.Kill(webSID) == nil && !n2.Runs(web) })
			require.Zero(t, n1.Calls("StopUnit"))
		},
		"not while it is ignored": func(t *testing.T, etcd string) {
			n1, n2 := cluster(t, etcd, spec{})
			w := n2.daemon()
			n1.write(store.ResourcesFile, "unit: "+web+"\n\tstate ignored\n")
			n2.Run(web)
			await.True(t, "the next drop-in", func() bool { return n2.Calls("Reload") > 1 })
			tries := 0
			n2.kill(w, func() bool { tries++; return tries > 10 })
			require.Zero(t, n2.Calls("StopUnit"))
			n1.write(store.ResourcesFile, "unit: "+web+"\n")
			n2.kill(w, func() bool { return !n2.Runs(web) })
		},
	})
}
