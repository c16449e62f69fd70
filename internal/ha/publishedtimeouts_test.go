package ha

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPublishedTimeouts(t *testing.T) {
	t.Run("make earlier masters wait for the lock", func(t *testing.T) {
		const text = `{"promise":120,"results":{},"watchdog":{"client":15,"device":5,"grace":0}}`
		require.Equal(t, text, string((&LRMStatus{Promise: LegacyTimeoutKey(FastTimeouts), Watchdog: FastTimeouts}).Encode())) //nolint:testifylint // byte for byte
		status, err := ParseLRMStatus("", []byte(text))
		require.NoError(t, err)
		require.Equal(t, FastTimeouts, status.PublishedTimeouts())
	})

	t.Run("invalid ones are ignored", func(t *testing.T) {
		for keys, why := range map[string]string{
			`"promise":25`: "of an earlier release, which believes every driver",
			`"watchdog":{"client":15,"device":5,"grace":0}`:                                "an earlier release has withdrawn it",
			`"promise":120,"watchdog":{"client":15,"device":5}`:                            "incomplete",
			`"promise":120,"watchdog":{"client":15,"device":5,"grace":0,"more":9}`:         "of a later release",
			`"promise":120,"watchdog":{"client":1,"device":5,"grace":0}`:                   "too short",
			`"promise":120,"watchdog":{"client":15,"device":5,"grace":-9}`:                 "negative",
			`"promise":120,"watchdog":{"client":9223372036854775807,"device":5,"grace":0}`: "too long",
			`"promise":120,"watchdog":"fast"`:                                              "another form",
		} {
			lrm, err := ParseLRMStatus("", []byte(`{"mode":"active",`+keys+`}`))
			require.NoError(t, err, why)
			require.Zero(t, lrm.PublishedTimeouts(), why)
			manager, err := ParseManagerStatus("", []byte(`{"master_node":"a",`+keys+`}`))
			require.NoError(t, err, why)
			require.Zero(t, manager.PublishedTimeouts(), why)
		}
	})

	t.Run("client timeout is as short as the hang allows", func(t *testing.T) {
		for hang := time.Duration(0); hang < 2*time.Minute; hang += 300 * time.Millisecond {
			fitted := FastTimeouts.Fit(hang)
			require.NoError(t, fitted.Check())
			require.True(t, fitted.Outlasts(hang) || fitted.Client == DefaultClientTimeout, hang)
			shorter := Timeouts{Client: fitted.Client - 1}
			require.True(t, fitted == FastTimeouts || !shorter.Outlasts(hang), hang)
			require.Equal(t, DefaultTimeouts, DefaultTimeouts.Fit(hang))
		}
	})
}

func TestShortTimeoutsOutlastEveryHangThatTheDefaultsDo(t *testing.T) {
	for hang := time.Duration(0); hang < 2*time.Minute; hang += 300 * time.Millisecond {
		for device := Seconds(3); device <= 40; device++ {
			running := Timeouts{Client: FastTimeouts.Client, Device: device}.Fit(hang)
			require.Zero(t, running.Grace, "a master of 0.18 anticipates only a longer client timeout")

			started := running.FitGrace(hang)
			defaults := Timeouts{Grace: DefaultGrace, Client: DefaultClientTimeout, Device: device}.FitLock()
			require.Equal(t, defaults.Outlasts(hang), started.Outlasts(hang), "%s for %s", started, hang)
			require.LessOrEqual(t, 10+started.SelfFenceTimeout(), Seconds(115), "the reset comes before the lock expires: %s", started)
			if running.Outlasts(hang) {
				require.Equal(t, running, started)
			}
		}
	}
}
