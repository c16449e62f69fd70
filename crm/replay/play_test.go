package replay

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/decide"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/recorder"
)

// failover returns an export of format 1, which must stay readable: never write it again. Three
// simulated nodes lose one, and continue to a failback, a migration and a maintenance.
func failover(t *testing.T) []history.Event {
	t.Helper()
	f, err := os.Open("testdata/failover.history")
	require.NoError(t, err)
	defer f.Close()
	events, err := recorder.Decode(f, recorder.Filter{})
	require.NoError(t, err)
	return events
}

func TestReplayOfRecord(t *testing.T) {
	t.Run("released failover replays to the same decisions", func(t *testing.T) {
		rounds, decisions := Play(failover(t)), 0
		for _, r := range rounds {
			require.NoError(t, r.Skipped)
			require.Empty(t, r.Differences)
			decisions += r.Decisions
		}
		require.Len(t, rounds, 25)
		require.Equal(t, 43, decisions)
	})

	// A round with a wrong input could show a difference that the core is not to blame for.
	t.Run("round that lacks an input is not played", func(t *testing.T) {
		events, tried := failover(t), 0
		for i, e := range events {
			if e.File == nil || !strings.HasPrefix(e.File.Name, "round/") || e.File.Text+e.File.Name == fileGroups || i%4 != 0 {
				continue
			}
			rounds := Play(slices.Delete(slices.Clone(events), i, i+1))
			require.True(t, slices.ContainsFunc(rounds, func(r Round) bool { return r.Skipped != nil }), "event %d", i)
			require.False(t, slices.ContainsFunc(rounds, func(r Round) bool { return r.Differences != nil }), "event %d", i)
			tried++
		}
		require.Greater(t, tried, 10)
	})
}

// A master that had ignored the rule would have recorded the same inputs, and other decisions.
func TestAnotherDecisionIsShown(t *testing.T) {
	var found []Difference
	files := history.Files{}
	for _, e := range failover(t) {
		if e.By.Program() == history.CRM && e.File != nil {
			require.NoError(t, files.Apply(*e.File))
		}
		if e.Kind != history.KindRound {
			continue
		}
		rec, err := restore(e.Round, files)
		require.NoError(t, err)
		rec.inputs.Rules = placement.Compile(&hacfg.Rules{}, &hacfg.Groups{}, nil, nil)
		_, differences := rec.play()
		found = append(found, differences...)
	}
	require.Equal(t, []Difference{{
		Subject: "vm:100", Before: "started on node1, running", Recorded: "migrate on node1 to node2", Replayed: "started on node1, running",
	}}, found)
}

// After an error the master continues from its memory, of which the record knows nothing.
func TestRoundsAroundAnErrorAreNotPlayed(t *testing.T) {
	var events []history.Event
	tape := NewRecorder(func(e history.Event) { events = append(events, e) })
	tape.TookOver(&ha.ManagerStatus{})
	in := &decide.Trace{Inputs: &decide.Inputs{Services: map[ha.SID]ha.ServiceConfig{}}}
	tape.Wrote(&ha.ManagerStatus{MasterNode: "n1"})
	tape.RoundEnded(in, os.ErrDeadlineExceeded)
	tape.Wrote(&ha.ManagerStatus{MasterNode: "n2"})
	tape.RoundEnded(in, nil)
	tape.RoundEnded(in, nil)
	rounds := Play(events)
	require.Len(t, rounds, 2)
	require.EqualError(t, rounds[0].Skipped, "it ended with an error")
	require.EqualError(t, rounds[1].Skipped, "the round before it ended with an error")
}
