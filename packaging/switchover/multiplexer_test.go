package switchover

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/watchdogmux/succession"
)

func newGoWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	_, err := w.change(Go)
	require.NoError(t, err, w.out.String())
	return w
}

func TestMultiplexerIsNeverLeftUnguarded(t *testing.T) {
	w := newGoWorld(t)
	_, ownDropIn := dropIn(unitMux)
	run := w.node.Run
	w.node.Run = func(name string, args ...string) (string, error) {
		require.True(t, w.node.there(guardFile) || w.node.there(ownDropIn), "at %s %v", name, args)
		return run(name, args...)
	}
	_, err := w.change(Perl)
	require.NoError(t, err)
	require.Contains(t, w.read(guardFile), "RefuseManualStop=yes")

	_, err = w.change(Go)
	require.NoError(t, err)
	require.NoFileExists(t, w.node.at(guardFile))
}

func TestNodeThatNeverSwitchedGetsNoGuard(t *testing.T) {
	w := newWorld(t)
	_, err := w.change(Perl)
	require.NoError(t, err)
	require.NoFileExists(t, w.node.at(guardFile))
}

func TestPerlIsNotStartedBesideAVacantPlace(t *testing.T) {
	for _, role := range []succession.Role{succession.LRM, succession.CRM} {
		unit := role.Program() + ".service"
		t.Run(unit+" has died before", func(t *testing.T) {
			w := newGoWorld(t)
			w.write(role.Marker(muxSocket), "")
			w.active[unit], w.pids[unit] = "inactive", 0
			_, err := w.change(Perl)
			require.ErrorIs(t, err, ErrRefused)
			require.Contains(t, w.out.String(), "run 'systemctl start "+unit+"' at once")
		})
		t.Run(unit+" dies while it is stopped", func(t *testing.T) {
			w := newGoWorld(t)
			w.write(role.Marker(muxSocket), "")
			_, err := w.change(Perl)
			require.ErrorContains(t, err, unit+" has ended without closing its watchdog")
			require.True(t, slices.Contains(w.calls, "systemctl start "+unit))
			w.requireStack(Go, "go")

			require.NoError(t, w.node.remove(role.Marker(muxSocket)))
			_, err = w.change(Perl)
			require.NoError(t, err)
			w.requireStack(Perl, "perl")
		})
	}
}
