package crashlog

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/released"
)

func TestReleasedState(t *testing.T) {
	const name = "pve-ha-lrm.defects"
	released.Files(t, name, func(t *testing.T, stored []byte) {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), stored, 0o600))
		state, found, err := StateFileOf(dir, "pve-ha-lrm").Read()
		require.NoError(t, err)
		require.True(t, found)
		released.Again(t, stored, state)
		require.True(t, state.Reduced)
	})
}

func TestReleasedTraceIsFound(t *testing.T) {
	released.Dirs(t, "crashed-lrm", func(t *testing.T, dir string) {
		crash := TracesOf(dir, "pve-ha-lrm").Last()
		require.NotNil(t, crash)
		require.Equal(t, "panic: assignment to entry in nil map", crash.Cause)
	})
}
