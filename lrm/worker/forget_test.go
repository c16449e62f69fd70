package worker

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestForgetRemovesOnlyUnusedFilesOfRemovedGuests(t *testing.T) {
	dir := t.TempDir()
	p, _ := open(t, dir)
	stays := map[string]bool{
		"vm-100.lock": false, "vm-100.action": false, "ct-200.stale": false,
		"vm-101.lock": true, "vm-102.lock": true, "vm-102.action": true, "vm:100.unverified": true, "guest-action.socket": true,
	}
	for name := range stays {
		require.NoError(t, os.WriteFile(filepath.Join(LockDir(dir), name), nil, 0o600))
	}
	task, err := os.Open(filepath.Join(LockDir(dir), "vm-102.action"))
	require.NoError(t, err)
	defer task.Close()
	require.NoError(t, tryLock(task))

	p.Forget(func(sid ha.SID) bool { return sid == "vm:101" })
	for name, want := range stays {
		_, err := os.Stat(filepath.Join(LockDir(dir), name))
		require.Equal(t, want, err == nil, name)
	}
}
