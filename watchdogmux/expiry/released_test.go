package expiry

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/released"
)

func TestReleasedRecordsOpenWhole(t *testing.T) {
	released.Files(t, File, func(t *testing.T, stored []byte) {
		t.Helper()
		path := filepath.Join(t.TempDir(), File)
		require.NoError(t, os.WriteFile(path, stored, 0o600))
		record, err := Read(path)
		require.NoError(t, err)
		again, err := json.Marshal(record)
		require.NoError(t, err)
		released.Whole(t, stored, again)
	})
}
