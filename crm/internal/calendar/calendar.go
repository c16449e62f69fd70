// Package calendar reads the schedules of Proxmox VE, which it calls calendar events.
//
// The format is "[WEEKDAYS] [[YEARS-]MONTHS-DAYS] [[HOURS:]MINUTES[:SECONDS]] [UTC]", or a word such as "daily". It
// resembles that of systemd, but a time without a colon gives minutes. The sources are the appendix "Calendar Events"
// of the manual, and calendar_event.rs and week_days.rs in proxmox-time.
package calendar

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Schedule is a set of times on a wall clock.
type Schedule struct {
	weekdays                map[time.Weekday]bool // nil: all
	years, months, days     field
	hours, minutes, seconds field
}

// shorthands has what the special words stand for.
var shorthands = map[string]string{
	"minutely": "*:*", "hourly": "*:0", "daily": "0:0", "weekly": "mon", "monthly": "*-1",
	"quarterly": "1,4,7,10-1", "semiannually": "1,7-1", "semi-annually": "1,7-1", "yearly": "1-1", "annually": "1-1",
}

// partsPattern captures the weekdays, the date and the time.
var partsPattern = regexp.MustCompile(`^([a-zA-Z][a-zA-Z.,]*)?[ \t]*([^ \t]*-[^ \t]*)?[ \t]*([^ \t]*)$`)

// Parse reads a schedule. It ignores "UTC", because no method depends on the time zone.
func Parse(text string) (*Schedule, error) {
	text = strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(text), "UTC"))
	parts := partsPattern.FindStringSubmatch(cmp.Or(shorthands[text], text))
	if text == "" || len(parts) < 4 {
		return nil, errors.New("it does not consist of weekdays, a date and a time")
	}
	s := &Schedule{}
	err := cmp.Or(s.setWeekdays(parts[1]), s.setDate(cmp.Or(parts[2], "*-*")), s.setTime(cmp.Or(parts[3], "0:0")))
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Schedule) setWeekdays(list string) error {
	if list == "" {
		return nil
	}
	s.weekdays = map[time.Weekday]bool{}
	for item := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(item, "..")
		if !isRange {
			to = from
		}
		first, firstErr := parseWeekday(from)
		last, lastErr := parseWeekday(to)
		if err := cmp.Or(firstErr, lastErr); err != nil {
			return err
		}
		for day := first; day != last; day = (day + 1) % 7 { // a range may continue in the next week
			s.weekdays[day] = true
		}
		s.weekdays[last] = true
	}
	return nil
}

func parseWeekday(word string) (time.Weekday, error) {
	for day := time.Sunday; day <= time.Saturday; day++ {
		if name := day.String(); strings.EqualFold(word, name) || strings.EqualFold(word, name[:3]) {
			return day, nil
		}
	}
	return 0, fmt.Errorf("%.20q is not a weekday", word)
}

func (s *Schedule) setDate(text string) error {
	parts := strings.Split(text, "-")
	if len(parts) == 2 {
		parts = slices.Insert(parts, 0, "*")
	}
	if len(parts) != 3 {
		return fmt.Errorf("%.40q is not a date", text)
	}
	return cmp.Or(s.years.parse(parts[0], 0, 2199), s.months.parse(parts[1], 1, 12), s.days.parse(parts[2], 1, 31))
}

func (s *Schedule) setTime(text string) error {
	parts := strings.Split(text, ":")
	if len(parts) == 1 {
		parts = slices.Insert(parts, 0, "*")
	}
	if len(parts) == 2 {
		parts = append(parts, "0")
	}
	if len(parts) != 3 {
		return fmt.Errorf("%.40q is not a time", text)
	}
	return cmp.Or(s.hours.parse(parts[0], 0, 23), s.minutes.parse(parts[1], 0, 59), s.seconds.parse(parts[2], 0, 59))
}

// field has the values that one part of a date or time may take, sorted.
type field []int

func (f *field) has(value int) bool {
	_, found := slices.BinarySearch(*f, value)
	return found
}

// itemPattern captures the start, the end and the step of an item in a list.
var itemPattern = regexp.MustCompile(`^([0-9]+)(?:\.\.([0-9]+))?(?:/([0-9]+))?$`)

// parse reads "*", "*/STEP" or a list of items. The wildcard covers the values from least to most.
func (f *field) parse(text string, least, most int) error {
	if step, wildcard := strings.CutPrefix(text, "*"); wildcard {
		if step == "/0" || step != "" && step[0] != '/' || strings.Contains(step, ",") {
			return fmt.Errorf("%.40q is not a valid wildcard", text)
		}
		text = fmt.Sprintf("%d..%d%s", least, most, step)
	}
	for item := range strings.SplitSeq(text, ",") {
		match := itemPattern.FindStringSubmatch(item)
		if len(match) < 4 {
			return fmt.Errorf("%.40q is not a number, a range or a repetition", item)
		}
		end := match[1]
		if match[3] != "" {
			end = strconv.Itoa(most)
		}
		first, firstErr := strconv.Atoi(match[1])
		last, lastErr := strconv.Atoi(cmp.Or(match[2], end))
		step, stepErr := strconv.Atoi(cmp.Or(match[3], "1"))
		if cmp.Or(firstErr, lastErr, stepErr) != nil || first > last || max(last, step) > most {
			return fmt.Errorf("%.40q is out of range", item)
		}
		if step == 0 { // it is not repeated
			last, step = first, 1
		}
		for value := first; value <= last; value += step {
			*f = append(*f, value)
		}
	}
	slices.Sort(*f)
	*f = slices.Compact(*f)
	return nil
}
