package availability

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func uncleanScenarios(t *testing.T) []string {
	t.Helper()
	files, err := fs.Glob(scenarios, "unclean/*.storm")
	require.NoError(t, err)
	return files
}

func TestUncleanWaitPreventsDoubleRuns(t *testing.T) {
	for _, file := range uncleanScenarios(t) {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			played, err := playBoth(strings.TrimSuffix(file, ".storm"))
			require.NoError(t, err)
			require.Positive(t, played.perl.doubleRuns())
			require.Zero(t, played.native.doubleRuns())
		})
	}
}

func TestUncleanWaitCoversNoCleanEvent(t *testing.T) {
	for _, name := range []string{
		"rolling-reboot", "corosync-restart", "cold-start-one-lost", "cold-start-beside-a-dead-node",
		"cluster-shutdown-beside-a-dead-node", "pair-survivor-reboots", "pair-survivor-reboots-soon",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, err := load("events/" + name)
			require.NoError(t, err)
			m, err := measureWithSetup(*h)
			require.NoError(t, err)
			require.False(t, hasUncleanWait(m))
		})
	}
}
