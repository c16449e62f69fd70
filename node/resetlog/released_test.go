package resetlog

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/released"
)

func TestReleasedRecords(t *testing.T) {
	released.Folders(t, "resets", func(t *testing.T, dir string) {
		stored, err := os.ReadFile(filepath.Join(dir, "lrm-fence.json"))
		require.NoError(t, err)
		var r record
		require.NoError(t, json.Unmarshal(stored, &r))
		again, err := json.Marshal(r)
		require.NoError(t, err)
		released.Whole(t, stored, again)

		_, lines := start(t, dir, "the next boot", nil)
		for _, cause := range []string{"link 'eno1' down", "file system lost", "quorum lost at 2026-11-22 03:12:04", "lock 'ha_agent_node2_lock' lost", "Broken pipe"} {
			require.True(t, lines.Has(cause), "%q is not in %q", cause, lines.Texts())
		}
	})
}
