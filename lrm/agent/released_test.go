package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/released"
)

// The markers are below /run, so they outlast an upgrade.
func TestReleasedMarkerDeactivatesVolumes(t *testing.T) {
	released.Dirs(t, "deactivation", func(t *testing.T, dir string) {
		markers := filepath.Join(dir, "deactivate")
		// An embedded file cannot have a colon in its name.
		require.NoError(t, os.Rename(filepath.Join(markers, "vm-100"), filepath.Join(markers, "vm:100")))
		l := newLeftBehind(t)
		l.files.Text[handedConfig] = leftDisk
		require.NoError(t, os.CopyFS(l.agent.cfg.LockDir, os.DirFS(dir)))
		require.True(t, l.step())
		require.Contains(t, l.recorded(t), "deactivate_volumes "+leftVolume)
	})
}
