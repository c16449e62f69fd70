package when

import (
	"strconv"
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

func TestTimes(t *testing.T) {
	t.Run("both ends", func(t *testing.T) {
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
	})

	t.Run("every time that is printed is read", func(t *testing.T) {
		now := inBerlin(t, "2026-12-28 09:30:00")
		for _, wall := range []string{"2026-12-05 03:04:05", "2026-07-21 23:59:59", "2026-01-01 00:00:00"} {
			at := inBerlin(t, wall)
			printed := []string{strconv.FormatInt(at.Unix(), 10), at.UTC().Format(time.RFC3339), at.UTC().Format(time.DateTime + " MST")}
			for _, layout := range []string{
				time.ANSIC, time.DateTime, time.RFC3339, "2006-01-02T15:04:05.000Z07:00", // status, explain, JSON
				"Jan 02 15:04:05", time.StampMicro, "2006-01-02T15:04:05-0700", "Mon 2006-01-02 15:04:05 MST", // journalctl, systemctl
				time.UnixDate, time.RFC1123Z, "02.01.2006 15:04:05", "2006-01-02 3:04:05 PM",
			} {
				printed = append(printed, at.Format(layout))
			}
			for _, text := range printed {
				s, err := ParseStretch(text, "", now)
				require.NoError(t, err, text)
				require.True(t, at.Equal(s.Since), "%s is read as %s", text, s.Since)
			}
		}
		for typed, want := range map[string]string{
			"3am": "2026-12-28 03:00:00", "3 pm": "2026-12-27 15:00:00", "12am": "2026-12-28 00:00:00", "26.12.2026": "2026-12-26 00:00:00",
			"03:00 UTC": "2026-12-28 04:00:00", "Dec 30 10:00": "2025-12-30 10:00:00", "5 minutes ago": "2026-12-28 09:25:00", "92 s ago": "2026-12-28 09:28:28",
			"Sat 2026-12-26 CET": "2026-12-26 00:00:00",
		} {
			s, err := ParseStretch(typed, "", now)
			require.NoError(t, err, typed)
			require.Equal(t, want, s.Since.Format(time.DateTime), typed)
		}
		for typed, want := range map[string]string{"13pm": "1 to 12", "Mon Dec 26 2026": "is a Saturday", "12.26.2026": "day, month, year", "03:00 EST": "is no time"} {
			_, err := ParseStretch(typed, "", now)
			require.ErrorContains(t, err, want, typed)
		}
	})
}

func TestSeconds(t *testing.T) {
	for typed, want := range map[string]string{
		"90": "90", "-1": "-1", "60s": "60", "92 s": "92", "5M": "300", "1.5h": "5400", "2 days": "172800", (3723 * time.Second).String(): "3723",
	} {
		got, err := Seconds(typed)
		require.NoError(t, err, typed)
		require.Equal(t, want, got, typed)
	}
	for _, typed := range []string{"1.5", "0.5s", "500ms", "-5m", "5m30", "m", "1e3s", "soon"} {
		_, err := Seconds(typed)
		require.ErrorContains(t, err, "is not a duration", typed)
	}
}
