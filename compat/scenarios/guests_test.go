package scenarios

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/simulator"
	"pveha/testbed/kit/golden"
)

// When the LRM checks its guests, it intentionally behaves differently from the Perl
// stack. Each scenario has the recorded log, which TestRecordedScenarios compares, and
// the reason for the difference.
func TestGuestsAreHeeded(t *testing.T) {
	for _, c := range golden.Cases(t, testdata+"/guests") {
		t.Run(c.Name, func(t *testing.T) {
			require.NotEmpty(t, c.Files[reason])
			var log bytes.Buffer
			require.NoError(t, Play(c, &log, simulator.Options{}))
			require.NotEqual(t, string(sortUnorderedLines(c.Files[Expectation])), string(sortUnorderedLines(log.Bytes())), "no difference")
			golden.Golden(t, "testdata/guests/"+c.Name+".log", log.Bytes())
		})
	}
}
