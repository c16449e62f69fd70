package chronicle

import (
	"testing"
	"time"
	_ "time/tzdata" // the machine may have no zones

	"github.com/stretchr/testify/require"
)

func inBerlin(t testing.TB, wall string) time.Time {
	zone, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	at, err := time.ParseInLocation(time.DateTime, wall, zone)
	require.NoError(t, err)
	return at
}

func (s Stretch) text() string {
	return s.Since.Format("01-02 15:04:05 MST") + " to " + s.Until.Format("01-02 15:04:05 MST")
}

func TestTimesAsPeopleTypeThem(t *testing.T) {
	now := inBerlin(t, "2026-10-26 09:30:00") // the clocks were set back the day before
	for typed, want := range map[string]string{
		"03:00":                     "10-26 03:00:00 CET to 10-26 03:00:59 CET",
		"9:30":                      "10-26 09:30:00 CET to 10-26 09:30:59 CET",
		"09:30:01":                  "10-25 09:30:01 CET to 10-25 09:30:01 CET",
		"today":                     "10-26 00:00:00 CET to 10-26 23:59:59 CET",
		"Yesterday":                 "10-25 00:00:00 CEST to 10-25 23:59:59 CET",
		" yesterday  01:00":         "10-25 01:00:00 CEST to 10-25 01:00:59 CEST",
		"yesterday at 02:30":        "10-25 02:30:00 CEST to 10-25 02:30:59 CET",
		"2026-03-29 02:30":          "03-29 03:00:00 CEST to 03-29 03:00:00 CEST",
		"2026-3-29":                 "03-29 00:00:00 CET to 03-29 23:59:59 CEST",
		"2026-07-01T12:00:05":       "07-01 12:00:05 CEST to 07-01 12:00:05 CEST",
		"2026-07-01T12:00:05Z":      "07-01 14:00:05 CEST to 07-01 14:00:05 CEST",
		"2026-07-01 12:00:05-04:00": "07-01 18:00:05 CEST to 07-01 18:00:05 CEST",
		"2026-07-01T12:00:05.250Z":  "07-01 14:00:05 CEST to 07-01 14:00:05 CEST",
	} {
		s, err := ParseStretch(typed, typed, now)
		require.NoError(t, err, typed)
		require.Equal(t, want, s.text(), typed)
	}
	for typed, want := range map[string]time.Duration{
		"now": 0, "45s": 45 * time.Second, "90m": 90 * time.Minute, "2h": 2 * time.Hour, "-2h": 2 * time.Hour, "2h ago": 2 * time.Hour,
		"1h30m": 90 * time.Minute, "1.5 hours": 90 * time.Minute, "3d": 72 * time.Hour, "1 week 2 days ago": 216 * time.Hour, "10 mins": 10 * time.Minute,
		"99999999999999999999d": 36500 * day,
	} {
		s, err := ParseStretch(typed, "", now)
		require.NoError(t, err, typed)
		require.Equal(t, Stretch{Since: now.Add(-want)}, s, typed)
	}
	for typed, want := range map[string]string{
		"24:00":      "--since: there is no time 24:00: a day has 00:00 to 23:59",
		"2026-21-10": "--since: there is no day 2026-21-10: the order is year, month, day",
		"01/02/2026": `--since: "01/02/2026" is no time: write it as 03:00, yesterday, 'yesterday 03:00', 90m, 2h, 3d, 2026-10-26 or '2026-10-26 03:00'`,
		"2":          "is no time", "5ms": "is no time", "2 months": "is no time", "today 3": "is no time", "-": "is no time", "\x1b[2J": `"\x1b[2J" is no time`,
	} {
		_, err := ParseStretch(typed, "", now)
		require.ErrorContains(t, err, want, typed)
	}
}

func TestBothEnds(t *testing.T) {
	now := inBerlin(t, "2026-07-02 03:30:00")
	for ends, want := range map[[2]string]string{
		{"22:00", "03:00"}: "07-01 22:00:00 CEST to 07-02 03:00:59 CEST",
		{"03:00", "04:00"}: "07-02 03:00:00 CEST to 07-02 04:00:59 CEST",
		{"22:00", "06:00"}: "07-01 22:00:00 CEST to 07-02 06:00:59 CEST",
	} {
		s, err := ParseStretch(ends[0], ends[1], now)
		require.NoError(t, err)
		require.Equal(t, want, s.text())
	}
	_, err := ParseStretch("1h", "2h", now)
	require.EqualError(t, err, "--until (2026-07-02 01:30:00) is before --since (2026-07-02 02:30:00)")
}
