package wdconfig

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestModule(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pve-ha-manager")
	environment := func(value string) func(string) string {
		return func(key string) string {
			return Settings{Module: value}[key]
		}
	}
	got, err := Read(environment(""), path)
	require.NoError(t, err)
	require.Empty(t, got, "no file")

	for text, want := range map[string]string{
		"# select watchdog module (default is softdog)\n#WATCHDOG_MODULE=ipmi_watchdog": "",
		"WATCHDOG_MODULE=ipmi_watchdog\n":                                               "ipmi_watchdog",
		"WATCHDOG_MODULE=\"iTCO_wdt nowayout=1\"\n":                                     "iTCO_wdt nowayout=1",
		"OTHER=x\n WATCHDOG_MODULE='a'\nOTHER=y":                                        "a",
		"WATCHDOG_MODULE=first\nWATCHDOG_MODULE=second ":                                "second",
		"WATCHDOG_MODULE_OTHER=x\n":                                                     "",
		"WATCHDOG_MODULE=\"half\n":                                                      "\"half",
	} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		got, err := Read(environment(""), path)
		require.NoError(t, err)
		require.Equal(t, want, got[Module], text)
	}
	got, err = Read(environment("from_systemd"), path)
	require.NoError(t, err)
	require.Equal(t, "from_systemd", got[Module])

	_, err = Read(environment(""), t.TempDir())
	require.Error(t, err, "a directory in place of the file")
}

func TestTimeouts(t *testing.T) {
	for selfFenceTimeout, s := range map[ha.Seconds]Settings{
		92: nil,
		25: {Profile: "fast"},
		30: {Profile: "fast", ClientTimeout: "20"},
		47: {Grace: "10", ClientTimeout: "30", DeviceTimeout: "5"},
	} {
		got, err := s.Timeouts()
		require.NoError(t, err)
		require.Equal(t, selfFenceTimeout, got.SelfFenceTimeout(), s)
	}
}

func TestBadTimeoutsAreRefusedAsAWhole(t *testing.T) {
	for want, s := range map[string]Settings{
		"must be 'default' or 'fast'":                      {Profile: "quick"},
		"must be a number of seconds":                      {Profile: "fast", Grace: "3s"},
		"client timeout is 5 s":                            {ClientTimeout: "5"},
		"client timeout is 90 s":                           {ClientTimeout: "90"},
		"grace period is 21 s":                             {Grace: "21"},
		"device timeout is 1 s":                            {DeviceTimeout: "1"},
		"grace period of 20 s is longer than the client":   {ClientTimeout: "15"},
		"device timeout of 20 s is longer than the client": {Profile: "fast", DeviceTimeout: "20"},
	} {
		got, err := s.Timeouts()
		require.ErrorContains(t, err, want)
		require.Equal(t, ha.DefaultTimeouts, got)
	}
}
