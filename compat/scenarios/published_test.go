//go:build upstream

package scenarios

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/simulator"
	"pveha/testbed/kit/golden"
	"pveha/testbed/kit/sample"
)

// published returns the directories with the scenarios published with the Perl stack,
// newest last: some have a different log since 5.2.0.
func published(t *testing.T) []string {
	return []string{
		golden.Shared(t, "golden", "upstream", "scenarios"),
		golden.Shared(t, "golden", "upstream-newer", "scenarios"),
		golden.Shared(t, "golden", "upstream-newer", "scenarios-changed"),
		golden.Shared(t, "golden", "upstream-5.2.8", "scenarios"),
	}
}

func TestPublishedScenarios(t *testing.T) {
	var report strings.Builder
	passed, failed, err := Check(published(t), &report, simulator.Options{})
	require.NoError(t, err)
	require.Zero(t, failed, report.String())
	require.NotZero(t, passed)
	t.Logf("%d scenarios", passed)
}

func TestObserverOnPublishedScenarios(t *testing.T) {
	observe(t, sample.Of(golden.Cases(t, published(t)...)))
}

func TestSimulatedFailureAgreesInPublishedScenarios(t *testing.T) {
	require.Greater(t, compareFailures(t, golden.Cases(t, published(t)...)), 20)
}
