package replay

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/decide"
	"pveha/internal/history"
	"pveha/node/recorder"
	"pveha/testbed/kit/released"
)

// What a round decides depends on today's master. That it is read whole does not.
func TestReleasedRounds(t *testing.T) {
	released.Files(t, "history-*.export", func(t *testing.T, stored []byte) {
		events, err := recorder.Decode(bytes.NewReader(stored), recorder.Filter{})
		require.NoError(t, err)
		files, rounds := history.Files{}, 0
		for _, e := range events {
			if e.By.Program() == history.CRM && e.File != nil {
				require.NoError(t, files.Apply(*e.File))
			}
			if e.Kind == history.KindRound {
				requireWholeRound(t, e.Round, files)
				rounds++
			}
		}
		require.NotZero(t, rounds)
		require.Len(t, Play(events), rounds)
	})
}

// Formats 3 and 4 store the results of fencing as one sum, and have no follow-up rounds.
func TestReleasedRoundsReplayToTheSameDecisions(t *testing.T) {
	released.Files(t, "history-*.export", func(t *testing.T, stored []byte) {
		events, err := recorder.Decode(bytes.NewReader(stored), recorder.Filter{})
		require.NoError(t, err)
		for _, r := range Play(events) {
			require.NoError(t, r.Skipped)
			require.Empty(t, r.Differences)
		}
	})
}

// requireWholeRound reads a round, and requires that nothing is lost when it is stored again.
func requireWholeRound(t *testing.T, text json.RawMessage, files history.Files) {
	rec, err := restore(text, files)
	require.NoError(t, err)
	var before, after round
	require.NoError(t, json.Unmarshal(text, &before))
	for _, e := range Store(rec.before, rec.after, &decide.Trace{Inputs: rec.inputs, Facts: rec.facts, FollowUps: rec.followUps}) {
		if e.File == nil {
			require.NoError(t, json.Unmarshal(e.Round, &after))
			after.Sum = before.Sum // it changes with every addition
			released.Again(t, text, after)
		} else if old := []byte(files[e.File.Name]); json.Valid(old) {
			released.Whole(t, old, []byte(e.File.Text))
		} else {
			require.Subset(t, released.Lines([]byte(e.File.Text)), released.Lines(old), e.File.Name)
		}
	}
}

// No record has every key.
func TestReleasedKeysOfTheRecord(t *testing.T) {
	today := slices.Concat(
		released.Keys[history.Event]("event"), released.Keys[round]("round"), released.Keys[settings](fileSettings),
		released.Keys[service](fileServices), released.Keys[guest](fileGuests), released.Keys[advice](fileAdvice),
	)
	for _, kind := range history.Kinds {
		today = append(today, "kind: "+string(kind))
	}
	released.Offered(t, "history-json.txt", today)
}
