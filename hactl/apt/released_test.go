package apt

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
	"pveha/testbed/kit/released"
)

// An upgrade can replace the driver that has begun it.
func TestReleasedUpgradesHaveTheirResults(t *testing.T) {
	released.Dirs(t, "upgrades", func(t *testing.T, dir string) {
		n := newAptNode(t)
		require.NoError(t, os.CopyFS(filepath.Join(n.root, upgradesDir), os.DirFS(dir)))
		require.Equal(t, drain.UpgradeSucceeded, n.progress("good").State)
		failed := n.progress("failed")
		require.Equal(t, drain.UpgradeFailed, failed.State)
		require.Contains(t, failed.Output, "no space left")
	})
}
