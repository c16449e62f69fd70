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
	released.Files(t, "resets/*", func(t *testing.T, stored []byte) {
		var r record
		require.NoError(t, json.Unmarshal(stored, &r))
		released.Again(t, stored, r)
	})
	released.Dirs(t, "resets", func(t *testing.T, dir string) {
		causes := []string{"link 'eno1' down", "file system lost", "quorum lost at 2026-11-22 03:12:04", "lock 'ha_agent_node2_lock' lost", "Broken pipe"}
		if _, err := os.Stat(filepath.Join(dir, "drill-fence.json")); err == nil {
			causes = append(causes, "drill of 2026-11-22 03:12:00", "read ha/manager_status")
		}
		_, lines := start(t, dir, "the next boot", nil)
		for _, cause := range causes {
			require.True(t, lines.Has(cause), "%q is not in %q", cause, lines.Texts())
		}
	})
}
