package calendar

import "time"

const (
	day = 24 * time.Hour
	// horizon is how many days before and after the present are examined. It covers two leap days.
	horizon = 9 * 366
)

// LongestPause returns the longest time between two consecutive events in the years around now, without the changes of
// daylight saving time. If there has been no event yet, the time before the first one counts as a pause. continues is
// false if no event is left after the previous day.
func (s *Schedule) LongestPause(now time.Time) (longest time.Duration, continues bool) {
	first, last, longest := s.withinADay()
	today := now.UTC().Truncate(day)
	start := today.Add(-horizon * day)
	var previous time.Time
	for date := start; date.Before(today.Add(horizon * day)); date = date.Add(day) {
		if !s.includes(date) {
			continue
		}
		if previous.IsZero() && date.After(today) {
			previous = start
		}
		if !previous.IsZero() {
			longest = max(longest, date.Sub(previous)+first-last)
		}
		previous = date
	}
	return longest, !previous.Before(today.Add(-day))
}

func (s *Schedule) includes(date time.Time) bool {
	year, month, dayOfMonth := date.Date()
	onWeekday := s.weekdays == nil || s.weekdays[date.Weekday()]
	return onWeekday && s.years.has(year) && s.months.has(int(month)) && s.days.has(dayOfMonth)
}

// withinADay returns the times of the first and the last event of a day, and the longest pause between them.
func (s *Schedule) withinADay() (first, last, longest time.Duration) {
	first = -1
	for _, hour := range s.hours {
		for _, minute := range s.minutes {
			for _, second := range s.seconds {
				at := time.Duration(hour*3600+minute*60+second) * time.Second
				if first < 0 {
					first = at
					last = at
				}
				longest = max(longest, at-last)
				last = at
			}
		}
	}
	return first, last, longest
}
