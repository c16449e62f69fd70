package availability

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHazardsRunGuestTwiceOnlyWithPerl(t *testing.T) {
	for _, name := range combinationHazards {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			played, err := playBoth("hazards/" + name)
			require.NoError(t, err)
			require.Positive(t, played.perl.doubleRuns())
			require.Zero(t, played.native.doubleRuns())
		})
	}
}
