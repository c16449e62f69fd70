package remains

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/released"
)

// restoreColons gives the samples their real names. An embedded file cannot have a colon in its name.
func restoreColons(t *testing.T, dir string) {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	for _, entry := range entries {
		name := strings.Replace(entry.Name(), "-", ":", 1)
		require.NoError(t, os.Rename(filepath.Join(dir, entry.Name()), filepath.Join(dir, name)))
	}
}

// The records are below /run, so they outlast an upgrade. vm:100 was killed, ct:200 runs, and vm:101 was started
// outside HA before its previous stop had been verified. None of their processes and devices exists.
func TestReleasedRecords(t *testing.T) {
	released.Dirs(t, "remains", func(t *testing.T, dir string) {
		restoreColons(t, dir)
		tracker := &Tracker{Dir: dir}
		for _, sid := range []ha.SID{"vm:100", "vm:101", "ct:200"} {
			stored, err := os.ReadFile(filepath.Join(dir, string(sid)+".instance"))
			require.NoError(t, err)
			r, err := tracker.load(sid)
			require.NoError(t, err)
			released.Again(t, stored, r)
			require.Equal(t, sid == "vm:100", tracker.Unverified(sid), sid)
		}
		require.Equal(t, []ha.SID{"vm:100"}, tracker.AllUnverified())
	})
}

func TestReleasedVolumeOfAHelper(t *testing.T) {
	released.Dirs(t, "remains-helper", func(t *testing.T, dir string) {
		restoreColons(t, dir)
		stored, err := os.ReadFile(filepath.Join(dir, "vm:100.instance"))
		require.NoError(t, err)
		r, err := (&Tracker{Dir: dir}).load("vm:100")
		require.NoError(t, err)
		released.Again(t, stored, r)
		require.False(t, r.Volumes[0].OfHelper)
		require.True(t, r.Volumes[1].OfHelper)
	})
}

func TestReleasedDeviceNamesItsContainer(t *testing.T) {
	released.Dirs(t, "remains-shared", func(t *testing.T, dir string) {
		restoreColons(t, dir)
		stored, err := os.ReadFile(filepath.Join(dir, "ct:200.instance"))
		require.NoError(t, err)
		r, err := (&Tracker{Dir: dir}).load("ct:200")
		require.NoError(t, err)
		released.Again(t, stored, r)
		require.Equal(t, []Volume{{Kind: MountedDevice, Path: "/dev/rbd0", Number: "999:0", Sequence: "17", Container: "200"}}, r.Volumes)
	})
}
