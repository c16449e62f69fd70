package chronicle

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Stretch is the time from Since to Until, both included. Zero is no bound.
type Stretch struct{ Since, Until time.Time }

// ParseStretch reads the options --since and --until; "" is no bound. Each names a day, a minute or a
// second in the zone of now, and the stretch includes all of both.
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
	if named.Until.Before(s.Since) && timeOfDay.MatchString(until) { // "--since 03:00 --until 04:00" at 03:30
		named, _ = parseTime("today "+until, now)
	}
	if s.Until = named.Until; s.Until.Before(s.Since) {
		return s, fmt.Errorf("--until (%s) is before --since (%s)", s.Until.Format(time.DateTime), s.Since.Format(time.DateTime))
	}
	return s, nil
}

var (
	timeOfDay  = regexp.MustCompile(`^(\d\d?):(\d\d)(?::(\d\d))?$`)
	dayAndMore = regexp.MustCompile(`^(today|yesterday|\d{4}-\d\d?-\d\d?)(?:(?: at | |t)(.+))?$`)
	amount     = regexp.MustCompile(`^(\d+(?:\.\d+)?) ?([a-z]+) ?`)
)

const day = 24 * time.Hour

var units = map[string]time.Duration{
	"s": time.Second, "sec": time.Second, "second": time.Second, "m": time.Minute, "min": time.Minute, "minute": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hour": time.Hour, "d": day, "day": day, "w": 7 * day, "week": 7 * day,
}

// parseTime returns the first and the last moment of what a text names.
func parseTime(typed string, now time.Time) (Stretch, error) {
	text := strings.ToLower(strings.Join(strings.Fields(typed), " "))
	if t, err := time.Parse(time.RFC3339, strings.ToUpper(strings.Replace(text, " ", "T", 1))); err == nil {
		if t = t.In(now.Location()); strings.Contains(text, ".") {
			return Stretch{t, t}, nil
		}
		return Stretch{t, t.Add(time.Second - time.Millisecond)}, nil
	}
	if back, ok := parseAge(text); ok {
		return Stretch{now.Add(-back), now.Add(-back)}, nil
	}
	year, month, today := now.Date()
	date := time.Date(year, month, today, 0, 0, 0, 0, time.UTC)
	clock, dated := text, dayAndMore.FindStringSubmatch(text)
	if dated != nil {
		var err error
		if clock = dated[2]; dated[1] == "yesterday" {
			date = date.Add(-day)
		} else if dated[1] != "today" {
			if date, err = time.Parse("2006-1-2", dated[1]); err != nil {
				return Stretch{}, fmt.Errorf("there is no day %s: the order is year, month, day", dated[1])
			}
		}
		if clock == "" {
			return onTheWall(date, day, now.Location()), nil
		}
	}
	parts := timeOfDay.FindStringSubmatch(clock)
	if parts == nil {
		return Stretch{}, fmt.Errorf("%q is no time: write it as 03:00, yesterday, 'yesterday 03:00', 90m, 2h, 3d, %s or '%[2]s 03:00'",
			typed, now.Format(time.DateOnly))
	}
	var number [4]int
	for i := 1; i < len(number); i++ {
		number[i], _ = strconv.Atoi(parts[i]) // the seconds may be missing
	}
	if number[1] > 23 || number[2] > 59 || number[3] > 59 {
		return Stretch{}, fmt.Errorf("there is no time %s: a day has 00:00 to 23:59", clock)
	}
	wall, length := date.Add(time.Duration(number[1]*3600+number[2]*60+number[3])*time.Second), time.Second
	if parts[3] == "" {
		length = time.Minute
	}
	named := onTheWall(wall, length, now.Location())
	if dated == nil && named.Since.After(now) {
		named = onTheWall(wall.Add(-day), length, now.Location())
	}
	return named, nil
}

// parseAge reads "2h", "1h30m", "-2h", "3 days ago" and "now".
func parseAge(text string) (age time.Duration, ok bool) {
	if text == "now" {
		return 0, true
	}
	const century = 100 * 365 * day
	for text = strings.TrimPrefix(strings.TrimSuffix(text, " ago"), "-"); text != ""; ok = true {
		part := amount.FindStringSubmatch(text)
		if part == nil {
			return 0, false
		}
		unit, known := units[part[2]]
		if !known && len(part[2]) > 2 {
			unit, known = units[strings.TrimSuffix(part[2], "s")]
		}
		if !known {
			return 0, false
		}
		number, _ := strconv.ParseFloat(part[1], 64) // too many digits give infinity
		age = time.Duration(min(float64(age)+number*float64(unit), float64(century)))
		text = text[len(part[0]):]
	}
	return age, ok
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
			if last = t; first.IsZero() {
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
