package availability

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func hazardScenarios(t *testing.T) []string {
	t.Helper()
	files, err := fs.Glob(scenarios, "hazards/*.storm")
	require.NoError(t, err)
	return files
}

func TestHazardsRunGuestTwiceOnlyWithPerl(t *testing.T) {
	for _, file := range hazardScenarios(t) {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			played, err := playBoth(strings.TrimSuffix(file, ".storm"))
			require.NoError(t, err)
			require.Positive(t, played.perl.doubleRuns())
			require.Zero(t, played.native.doubleRuns())
		})
	}
}
