package switchover

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/released"
)

func TestReleasedChoiceOfTheStack(t *testing.T) {
	released.Files(t, "stack", func(t *testing.T, stored []byte) {
		n := &Node{Root: Root(t.TempDir())}
		path := n.at("/var/lib/pve-ha-go/stack")
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, stored, 0o644))
		require.Equal(t, Perl, n.Wanted())
	})
}
