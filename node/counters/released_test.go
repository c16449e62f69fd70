package counters

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/history"
	"pveha/testbed/kit/released"
)

func TestReleasedCounts(t *testing.T) {
	const name = "pve-ha-lrm.counts"
	released.Files(t, name, func(t *testing.T, stored []byte) {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), stored, 0o600))
		counts, err := Read(dir, history.LRM)
		require.NoError(t, err)
		released.Again(t, stored, counts)
	})
}

func TestReleasedCountsOfAMaster(t *testing.T) {
	const name = "pve-ha-crm.counts"
	released.Files(t, name, func(t *testing.T, stored []byte) {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), stored, 0o600))
		counts, err := Read(dir, history.CRM)
		require.NoError(t, err)
		released.Again(t, stored, counts)
		require.EqualValues(t, 2, counts.Moves[history.CauseSpread])
	})
}
