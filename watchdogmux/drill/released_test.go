package drill

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/released"
)

func TestReleasedRecords(t *testing.T) {
	write := func(t *testing.T, stored []byte) string {
		path := filepath.Join(t.TempDir(), "stored")
		require.NoError(t, os.WriteFile(path, stored, 0o600))
		return path
	}
	released.Files(t, filepath.Base(DefaultFiles.Record), func(t *testing.T, stored []byte) {
		results, err := Files{Record: write(t, stored)}.Results()
		require.NoError(t, err)
		released.Again(t, stored, record{Drills: results})
	})
	// After an upgrade, the multiplexer of the release before runs until the next boot.
	released.Files(t, filepath.Base(DefaultFiles.Armed), func(t *testing.T, stored []byte) {
		armed, err := Files{Armed: write(t, stored)}.Device()
		require.NoError(t, err)
		released.Again(t, stored, armed)
	})
}
