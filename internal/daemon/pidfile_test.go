package daemon

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestPidFileLock(t *testing.T) {
	// The lock file of an older release can be opened by anybody, who may lock it at once or later.
	t.Run("no other user can hold the lock", func(t *testing.T) {
		for _, held := range []bool{false, true} {
			p := pidFile(filepath.Join(t.TempDir(), "pid"))
			require.NoError(t, os.WriteFile(p.lockName(), nil, 0o644))
			require.NoError(t, os.Chmod(p.lockName(), 0o644))
			reader, err := os.Open(p.lockName())
			require.NoError(t, err)
			if held {
				require.NoError(t, unix.Flock(int(reader.Fd()), unix.LOCK_SH))
			}
			file, err := p.lock(0)
			require.NoError(t, err)
			info, err := os.Stat(p.lockName())
			require.NoError(t, err)
			require.Equal(t, os.FileMode(0o600), info.Mode())

			require.NoError(t, file.Close()) // the daemon is killed
			require.NoError(t, unix.Flock(int(reader.Fd()), unix.LOCK_EX|unix.LOCK_NB))
			file, err = p.tryLock()
			require.NoError(t, err)
			require.NoError(t, file.Close())
			require.NoError(t, reader.Close())
		}
	})

	t.Run("lock of an older daemon is respected", func(t *testing.T) {
		p := pidFile(filepath.Join(t.TempDir(), "pid"))
		file, err := p.lock(0)
		require.NoError(t, err)
		defer file.Close()
		require.NoError(t, file.Chmod(0o644))
		require.NoError(t, p.write())
		_, err = p.lock(0)
		require.ErrorContains(t, err, "daemon already started")
	})
}
