package when

import (
	"fmt"
	"time"
)

// Stretch is the time from Since to Until, both included. Zero is no bound.
type Stretch struct{ Since, Until time.Time }

// ParseStretch reads the options --since and --until; "" is no bound. Each names a day, an hour, a minute
// or a second, in the zone of now unless it has its own, and the stretch includes all of both.
func ParseStretch(since, until string, now time.Time) (s Stretch, err error) {
	if since != "" {
		named, err := parseTime(since, now)
		if err != nil {
			return s, fmt.Errorf("--since: %w", err)
		}
		s.Since = named.Since
	}
	if until == "" {
		return s, nil
	}
	named, err := parseTime(until, now)
	if err != nil {
		return s, fmt.Errorf("--until: %w", err)
	}
	if named.Until.Before(s.Since) { // "--since 03:00 --until 04:00" at 03:30
		if today, err := parseTime("today "+until, now); err == nil {
			named = today
		}
	}
	s.Until = named.Until
	if s.Until.Before(s.Since) {
		return s, fmt.Errorf("--until (%s) is before --since (%s)", s.Until.Format(time.DateTime), s.Since.Format(time.DateTime))
	}
	return s, nil
}

// onTheWall returns the stretch in which the clocks of a zone show a time, which is given as UTC. If they
// show it twice, it has both. If they skip it, it is the moment at which they do.
func onTheWall(wall time.Time, length time.Duration, zone *time.Location) Stretch {
	first, _ := moments(wall, zone)
	_, last := moments(wall.Add(length-time.Millisecond), zone)
	return Stretch{first, last}
}

func moments(wall time.Time, zone *time.Location) (first, last time.Time) {
	earlier := wall.Add(-day).In(zone)
	for _, near := range []time.Time{earlier, wall.Add(day).In(zone)} {
		_, offset := near.Zone()
		t := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		if _, then := t.Zone(); then == offset {
			last = t
			if first.IsZero() {
				first = t
			}
		}
	}
	if first.IsZero() {
		_, change := earlier.ZoneBounds()
		return change, change
	}
	return first, last
}
