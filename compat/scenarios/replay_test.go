package scenarios

import (
	"io"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"

	"pveha/crm"
	"pveha/crm/replay"
	"pveha/internal/history"
	"pveha/simulator"
	"pveha/testbed/kit/sample"
)

// The scenarios have every scheduler, rules, groups and balancing.
func TestRecordedRoundsReplay(t *testing.T) {
	all, _ := recordings(t)
	cases := sample.Of(all)
	var played, skipped atomic.Int64
	parallel(len(cases), func(i int) {
		var events []history.Event
		tape := func() crm.Observer { return replay.NewRecorder(func(e history.Event) { events = append(events, e) }) }
		_ = Play(cases[i], io.Discard, simulator.Options{Observer: tape, Digest: true}) // some recordings end with an error
		for _, round := range replay.Play(events) {
			assert.Empty(t, round.Differences, cases[i].Name)
			if round.Skipped != nil {
				skipped.Add(1)
			} else {
				played.Add(1)
			}
		}
	})
	t.Logf("%d scenarios: %d rounds played, %d not", len(cases), played.Load(), skipped.Load())
	assert.Greater(t, played.Load(), 100*skipped.Load())
}
