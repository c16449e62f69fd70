package drill

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/released"
)

// writeSample returns the path of a file with a sample.
func writeSample(t *testing.T, stored []byte) string {
	path := filepath.Join(t.TempDir(), "stored")
	require.NoError(t, os.WriteFile(path, stored, 0o600))
	return path
}

func TestReleasedRecords(t *testing.T) {
	released.Files(t, filepath.Base(DefaultFiles.Record), func(t *testing.T, stored []byte) {
		results, err := Files{Record: writeSample(t, stored)}.Results()
		require.NoError(t, err)
		released.Again(t, stored, record{Drills: results})
	})
	// After an upgrade, the multiplexer of the release before runs until the next boot.
	released.Files(t, filepath.Base(DefaultFiles.Armed), func(t *testing.T, stored []byte) {
		armed, err := Files{Armed: writeSample(t, stored)}.Device()
		require.NoError(t, err)
		released.Again(t, stored, armed)
	})
}

func TestReleasedDrillsBeforeARepairDoNotCount(t *testing.T) {
	released.Files(t, "watchdog-drills-repaired.json", func(t *testing.T, stored []byte) {
		results, err := Files{Record: writeSample(t, stored)}.Results()
		require.NoError(t, err)
		released.Again(t, stored, record{Drills: results})
		for _, r := range results {
			require.False(t, r.CountsFor("iTCO_wdt"), r)
		}
	})
}

// "watchdog profile" compares this text with today's, to tell whether a node needs a reboot.
func TestReleasedMultiplexerNamesItsTimeouts(t *testing.T) {
	released.Files(t, "watchdog-mux-fast.device", func(t *testing.T, stored []byte) {
		armed, err := Files{Armed: writeSample(t, stored)}.Device()
		require.NoError(t, err)
		released.Again(t, stored, armed)
		require.Equal(t, ha.FastTimeouts.String(), armed.Configured)
	})
}
