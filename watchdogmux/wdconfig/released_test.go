package wdconfig

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/released"
)

func TestReleasedSettings(t *testing.T) {
	released.Files(t, "pve-ha-manager", func(t *testing.T, stored []byte) {
		path := filepath.Join(t.TempDir(), "pve-ha-manager")
		require.NoError(t, os.WriteFile(path, stored, 0o644))
		settings, err := Read(func(string) string { return "" }, path)
		require.NoError(t, err)
		require.Equal(t, "ipmi_watchdog", settings[Module])
		require.Equal(t, "fast", settings[Profile])
		timeouts, err := settings.Timeouts()
		require.NoError(t, err)
		require.Equal(t, ha.Timeouts{Grace: 10, Client: 30, Device: 8}, timeouts)
	})
}

func TestReleasedHistorySize(t *testing.T) {
	released.Files(t, "history.setting", func(t *testing.T, stored []byte) {
		settings, problems := Parse(stored)
		require.Empty(t, problems)
		size, err := settings.HistoryBytes()
		require.NoError(t, err)
		require.Equal(t, int64(256<<20), size)
	})
}

func TestReleasedCopyOfTheProfile(t *testing.T) {
	released.Files(t, filepath.Base(InheritedFile), func(t *testing.T, stored []byte) {
		path := filepath.Join(t.TempDir(), "copy")
		require.NoError(t, os.WriteFile(path, stored, 0o644))
		timeouts, err := Settings{}.Inheriting(ReadInherited(path)).Timeouts()
		require.NoError(t, err)
		require.Equal(t, ha.FastTimeouts, timeouts)
	})
}
