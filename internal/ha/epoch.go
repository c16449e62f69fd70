package ha

import "fmt"

// Epoch is a time in whole seconds since 1970-01-01 UTC, or since the start of a
// simulation. It has no fractions because the Perl stack compares whole seconds; a
// finer clock would give other results at the limits.
type Epoch int64

// Add returns the time that is d later.
func (t Epoch) Add(d Seconds) Epoch { return t + Epoch(d) }

// Sub returns how much later t is than u. The result is wrong if the clock was set in between.
func (t Epoch) Sub(u Epoch) Seconds { return Seconds(t - u) }

// Span formats a number of seconds in a unit that suits its size.
func Span(seconds Seconds) string {
	const minute, hour, day = 60, 3600, 86400
	switch {
	case seconds < 5*minute:
		return fmt.Sprintf("%d s", seconds)
	case seconds < 3*hour:
		return fmt.Sprintf("%d minutes", seconds/minute)
	case seconds < 3*day:
		return fmt.Sprintf("%d hours", seconds/hour)
	}
	return fmt.Sprintf("%d days", seconds/day)
}
