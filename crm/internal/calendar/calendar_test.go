package calendar

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var now = time.Date(2026, time.December, 16, 12, 0, 0, 0, time.UTC)

func TestSchedule(t *testing.T) {
	// The schedules include those of the replication dialog and the examples in the manual of Proxmox VE.
	t.Run("longest pause", func(t *testing.T) {
		const hour, minute = time.Hour, time.Minute
		for want, schedules := range map[time.Duration][]string{
			10 * time.Second:         {"*:*:0/10"},
			minute:                   {"*", "*/1", "minutely", "*:*", "*-*-* *:*:00"},
			15 * minute:              {"*/15", "0/15", "*:0/15", "0,15,30,45", "*/15 UTC", "0..45/15"},
			45 * minute:              {"*/45"},
			hour:                     {"hourly", "*:00", "22", "5/0", "hourly UTC"},
			2 * hour:                 {"*/2:00"},
			14 * hour:                {"12/2:5", "12,14,16,18,20,22:5"},
			20 * hour:                {"2,22:30"},
			23*hour + 15*minute:      {"8:00/15"},
			day:                      {"daily", "12:05", "mon..sun", "sun..sat", "21:00:30", "2020..2040-*-*"},
			49 * hour:                {"mon..fri */1:00"},
			57*hour + 15*minute:      {"mon..fri 8..17,22:0/15"},
			3 * day:                  {"mon..fri", "mon,tue,wed,thu,fri", "mon,wed,fri", "Monday..FRIDAY"},
			4 * day:                  {"fri..mon"},
			4*day + 40*minute:        {"mon..wed 30/10"},
			6 * day:                  {"sat,sun", "sat..sun"},
			7*day - hour - 40*minute: {"fri 12..13:5/20"},
			7 * day:                  {"weekly", "sun 01:00", "sun01:00", "mon *-*-* 00:00:00"},
			31 * day:                 {"monthly", "*-05", "*-*-01 00:00:00"},
			35 * day:                 {"Sat *-1..7 15:00"},
			61 * day:                 {"*-31", "*/1-31"},
			92 * day:                 {"quarterly", "*/3-1"},
			184 * day:                {"semiannually", "semi-annually"},
			366 * day:                {"yearly", "annually"},
			1461 * day:               {"02-29"},
			(horizon + 16) * day:     {"2027-01-01"},
		} {
			for _, text := range schedules {
				s, err := Parse(text)
				require.NoError(t, err, text)
				longest, continues := s.LongestPause(now)
				assert.Equal(t, want, longest, text)
				assert.True(t, continues, text)
			}
		}
	})

	t.Run("what is no schedule", func(t *testing.T) {
		for _, text := range []string{
			"", "UTC", "Daily", "mo", "mon..", "mon,", "*/60", "*/0", "*5", "*/5,7", "24:00", "5..3", "1:2:3:4", "13-1", "1-2-3-4",
			"*-*~1", "12:00 mon", "12:00 Europe/Vienna", "*/15 * * * *", "99999999999999999999", "-", ":",
		} {
			_, err := Parse(text)
			assert.Error(t, err, text)
		}
	})
}

func TestSchedulesThatHaveEnded(t *testing.T) {
	for _, text := range []string{"2015-10-21", "2026-1..11-* */5", "02-30", "*-0"} {
		s, err := Parse(text)
		require.NoError(t, err, text)
		_, continues := s.LongestPause(now)
		assert.False(t, continues, text)
	}
}
