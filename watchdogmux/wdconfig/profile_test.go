package wdconfig

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestOwnSettingsOverrideTheInheritedProfile(t *testing.T) {
	for _, c := range []struct {
		own, inherited string
		want           ha.Timeouts
	}{
		{"WATCHDOG_MODULE=iTCO_wdt", FastProfile, ha.FastTimeouts},
		{"WATCHDOG_PROFILE=default", FastProfile, ha.DefaultTimeouts},
		{"WATCHDOG_PROFILE=fast", DefaultProfile, ha.FastTimeouts},
		{"WATCHDOG_CLIENT_TIMEOUT=41\nWATCHDOG_GRACE=2", FastProfile, ha.Timeouts{Grace: 2, Client: 41, Device: 5}},
	} {
		own, _ := Parse([]byte(c.own))
		published, _ := Parse([]byte(own.Overrides()))
		for _, settings := range []Settings{own, published} {
			got, err := settings.Inheriting(c.inherited).Timeouts()
			require.NoError(t, err)
			require.Equal(t, c.want, got, c.own)
		}
	}
}

func TestReadInherited(t *testing.T) {
	path := filepath.Join(t.TempDir(), "profile")
	require.Equal(t, DefaultProfile, ReadInherited(path))
	for text, want := range map[string]string{
		"fast\n": FastProfile, "\ufefffast\r\n": FastProfile, "fast": FastProfile,
		"": DefaultProfile, "fa": DefaultProfile, "\x00\x00\x00\x00\x00": DefaultProfile, "faster\n": DefaultProfile,
	} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		require.Equal(t, want, ReadInherited(path), "%q", text)
	}
}
