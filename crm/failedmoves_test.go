package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/rationale"
	"pveha/internal/ha"
)

// failingBack returns a cluster in which vm:1 runs on node1 and belongs on node2.
func failingBack(t *testing.T) (*fake, *Manager) {
	t.Helper()
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node1")})
	f.rules = "node-affinity: home\n\tresources vm:1\n\tnodes node2\n"
	return f, m
}

// failMoves lets n moves of vm:1 fail at once, with a round in every second. It returns the seconds
// between them.
func failMoves(t *testing.T, f *fake, m *Manager, n int) (pauses []ha.Seconds) {
	t.Helper()
	for last, end := ha.Instant(0), f.now+10000; n > 0; f.now++ {
		require.Less(t, f.now, end)
		require.NoError(t, m.ExtraRound())
		if s := m.entries()["vm:1"]; s.State == ha.Migrate {
			f.report("node1", s.UID, ha.ExitError)
			require.NoError(t, m.ExtraRound())
			if last != 0 {
				pauses = append(pauses, f.now.Sub(last))
			}
			last, n = f.now, n-1
		}
	}
	return pauses
}

func TestFailedMovePause(t *testing.T) {
	t.Run("move that keeps failing is tried with growing pauses", func(t *testing.T) {
		f, m := failingBack(t)
		require.Equal(t, []ha.Seconds{10, 20, 40, 80, 160, 320, 600, 600}, failMoves(t, f, m, 9))
		require.Equal(t, ha.Started, m.entries()["vm:1"].State, "it is kept running meanwhile")

		e, err := rationale.Explain(f, "vm:1")
		require.NoError(t, err)
		const says = "the move to 'node2' has failed 9 times in a row, and the master does not try it again for 9m59s; " +
			"the journal of pve-ha-lrm on 'node1' says why"
		require.Contains(t, e.Because, "it belongs on 'node2', but "+says)
		require.Contains(t, verdictOf(t, e, "node2").Says, says)

		f.manager, err = ha.ParseManagerStatus("f", f.manager.Encode())
		require.NoError(t, err)
		m = f.master(t)
		f.rounds(t, m, 5)
		require.Equal(t, ha.Started, m.entries()["vm:1"].State, "the next master goes on with the pause")
	})

	t.Run("what ends the pause of a move", func(t *testing.T) {
		for name, change := range map[string]func(*fake){
			"a command":        func(f *fake) { f.commands = "migrate vm:1 node2" },
			"maintenance":      func(f *fake) { f.setMode("node1", ha.ModeMaintenance) },
			"another target":   func(f *fake) { f.rules = "node-affinity: home\n\tresources vm:1\n\tnodes node3\n" },
			"a clock set back": func(f *fake) { f.wallStep = -86400 },
		} {
			f, m := failingBack(t)
			failMoves(t, f, m, 6)
			f.rounds(t, m, 2)
			require.Equal(t, ha.Started, m.entries()["vm:1"].State, name)
			change(f)
			f.rounds(t, m, 1)
			require.Equal(t, ha.Migrate, m.entries()["vm:1"].State, name)

			f.report("node1", m.entries()["vm:1"].UID, ha.ExitSuccess)
			f.rounds(t, m, 1)
			require.Nil(t, m.entries()["vm:1"].FailedMoves, name)
		}
	})
}
