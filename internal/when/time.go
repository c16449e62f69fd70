package when

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The patterns are compiled at their first use, as every start of a guest runs a program that has them.
var (
	// patternClock has what is before a time of day, hour, minute, second, fraction, am or pm, and the rest.
	patternClock = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(|.*?(?: |\dt))(\d\d?)(?::(\d\d)(?::(\d\d)(\.\d+)?)?(?: ?([ap]m))?| ?([ap]m))(.*)$`)
	})
	patternOffset = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(?:utc|gmt)?([+-])([01]\d|2[0-3])(?::?([0-5]\d))?$`)
	})
	patternDate = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?:\d{4}-\d\d?-\d\d?|\d\d?\.\d\d?\.\d{4})$`) })
)

var errNoTime = errors.New("is no time")

// parseTime returns the first and the last moment of what a text names, in the zone of now.
func parseTime(typed string, now time.Time) (Stretch, error) {
	text := plain(typed)
	if back, ok := duration(strings.TrimPrefix(strings.TrimSuffix(text, " ago"), "-")); ok || text == "now" {
		return Stretch{now.Add(-back), now.Add(-back)}, nil
	}
	// Seconds since 1970, as JSON has them. A shorter number is rather an hour, a year or a date.
	if seconds, err := strconv.ParseUint(strings.TrimPrefix(text, "@"), 10, 34); err == nil && (text[0] == '@' || len(text) == len("1795296549")) {
		at := time.Unix(int64(seconds), 0).In(now.Location())
		return Stretch{at, at.Add(time.Second - time.Millisecond)}, nil
	}
	s, err := onTheCalendar(text, now)
	if errors.Is(err, errNoTime) {
		err = fmt.Errorf("%q %w: write it as 03:00, yesterday, 'yesterday 03:00', 90m, 2h, 3d, %s or '%[3]s 03:00'", typed, err, now.Format(time.DateOnly))
	}
	return Stretch{s.Since.In(now.Location()), s.Until.In(now.Location())}, err
}

// onTheCalendar reads a day, a time of day or both, and perhaps a zone.
func onTheCalendar(text string, now time.Time) (Stretch, error) {
	clock, length := time.Duration(0), day
	if parts := patternClock().FindStringSubmatch(text); parts != nil {
		var err error
		if clock, length, err = timeOfDay(parts[2], parts[3], parts[4], parts[5], parts[6]+parts[7]); err != nil {
			return Stretch{}, err
		}
		text = strings.TrimSuffix(parts[1], "t") + " " + parts[8]
	}
	var words []string
	zone, own := now.Location(), false
	for word := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		if named, local := zoneOf(word, now); named != nil && !own {
			// The name of the local zone does not shorten a day on which the clocks are changed.
			own = true
			if !local || length != day {
				zone = named
			}
		} else if word != "at" {
			words = append(words, word)
		}
	}
	if words == nil && length == day {
		return Stretch{}, errNoTime
	}
	date, err := dayOf(words, now.In(zone))
	if err != nil {
		return Stretch{}, err
	}
	named := onTheWall(date.Add(clock), length, zone)
	if words == nil && named.Since.After(now) {
		named = onTheWall(date.Add(clock-day), length, zone)
	}
	return named, nil
}

// timeOfDay returns the time since midnight, and how long the clock shows it.
func timeOfDay(hour, minute, second, fraction, half string) (clock, length time.Duration, err error) {
	typed := strings.TrimRight(hour+":"+minute+":"+second, ":") + half
	if half != "" {
		h, _ := strconv.Atoi(hour) // it has only digits
		if h < 1 || h > 12 {
			return 0, 0, fmt.Errorf("there is no time %s: am and pm go with 1 to 12", typed)
		}
		hour = strconv.Itoa(h%12 + map[string]int{"pm": 12}[half])
	}
	t, err := time.Parse(time.TimeOnly, hour+":"+cmp.Or(minute, "00")+":"+cmp.Or(second, "00")+fraction)
	if err != nil {
		return 0, 0, fmt.Errorf("there is no time %s: a day has 00:00 to 23:59", typed)
	}
	length = time.Minute
	switch {
	case fraction != "":
		length = time.Millisecond
	case second != "":
		length = time.Second
	}
	return t.Sub(time.Date(0, time.January, 1, 0, 0, 0, 0, time.UTC)), length, nil
}

// zoneOf returns the zone that a word names, or nil. Of names it knows UTC and those of the zone of now,
// as others are ambiguous.
func zoneOf(word string, now time.Time) (zone *time.Location, local bool) {
	for _, month := range []time.Month{now.Month(), time.January, time.July} {
		if name, offset := now.AddDate(0, int(month-now.Month()), 0).Zone(); strings.EqualFold(name, word) {
			return time.FixedZone(name, offset), true
		}
	}
	if word == "utc" || word == "gmt" || word == "z" {
		return time.UTC, false
	}
	if parts := patternOffset().FindStringSubmatch(word); parts != nil {
		offset, _ := time.ParseDuration(parts[1] + parts[2] + "h" + cmp.Or(parts[3], "0") + "m") // the pattern has checked it
		return time.FixedZone(word, int(offset.Seconds())), false
	}
	return nil, false
}

// dateLayouts are the ways to write a day. "1/2/2006" is none, as it means two different days.
var dateLayouts = []string{"2006-1-2", "2.1.2006", "Jan 2 2006", "2 Jan 2006", "January 2 2006", "2 January 2006"}

// dayOf returns the midnight in UTC of the day that the words name: today if there are none. A day without
// a year is the last such day.
func dayOf(words []string, now time.Time) (time.Time, error) {
	year, month, number := now.Date()
	today, weekday := time.Date(year, month, number, 0, 0, 0, 0, time.UTC), ""
	if len(words) > 1 && slices.Contains([]string{"mon", "tue", "wed", "thu", "fri", "sat", "sun"}, words[0]) {
		weekday, words = words[0], words[1:]
	}
	text := strings.Join(words, " ")
	switch text {
	case "", "today":
		return today, nil
	case "yesterday":
		return today.Add(-day), nil
	}
	for _, layout := range dateLayouts {
		date, err := time.Parse(layout, text)
		for back := 0; err != nil && back <= 1; back++ {
			date, err = time.Parse(layout, text+" "+strconv.Itoa(year-back))
			if date.After(today) {
				err = errNoTime
			}
		}
		switch {
		case err != nil:
		case weekday != "" && !strings.EqualFold(weekday, date.Format("Mon")):
			return date, fmt.Errorf("%s is a %s", date.Format(time.DateOnly), date.Weekday())
		default:
			return date, nil
		}
	}
	switch {
	case !patternDate().MatchString(text):
		return today, errNoTime
	case strings.Contains(text, "."):
		return today, fmt.Errorf("there is no day %s: the order is day, month, year", text)
	}
	return today, fmt.Errorf("there is no day %s: the order is year, month, day", text)
}
