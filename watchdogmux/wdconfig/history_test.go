package wdconfig

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHistorySize(t *testing.T) {
	for value, want := range map[string]int64{
		"": 64 << 20, "0": 0, "0M": 0, "1M": 1 << 20, "128m": 128 << 20, `"16 MiB"`: 16 << 20, "200MB # more": 200 << 20, "0.5G": 512 << 20, "2048K": 2 << 20,
	} {
		settings, problems := Parse([]byte("HISTORY_MAX_SIZE=" + value + "\r\n"))
		require.Empty(t, problems, value)
		size, err := settings.HistoryBytes()
		require.NoError(t, err, value)
		require.Equal(t, want, size, value)
	}
	for _, value := range []string{"64", "-1M", "512K", "2G", "off", "1,5G", "99999999999999999999M"} {
		settings, problems := Parse([]byte("WATCHDOG_PROFILE=fast\nHISTORY_MAX_SIZE=" + value))
		size, err := settings.HistoryBytes()
		require.ErrorContains(t, err, `HISTORY_MAX_SIZE is "`+value+`", and must be a size from 1M to 1G`)
		require.Equal(t, int64(DefaultHistoryBytes), size)
		require.Equal(t, []Problem{{2, err.Error()}}, problems)
		_, err = settings.Timeouts()
		require.NoError(t, err, "the watchdog is not concerned")
	}
	_, problems := Parse([]byte("#WATCHDOG_MODULE=ipmi_watchdogHISTORY_MAX_SIZE=1M\n"))
	require.Equal(t, []Problem{{1, "HISTORY_MAX_SIZE is ignored, because it is at the end of a comment: put it on a line of its own"}}, problems)
}
