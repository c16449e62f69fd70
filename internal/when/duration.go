// Package when reads times and durations as people type them, and as this project and the journal print
// them. It has no clock.
package when

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// longest is what a duration with too many digits counts as.
const longest = 100 * 365 * day

var units = map[string]time.Duration{
	"s": time.Second, "sec": time.Second, "second": time.Second, "m": time.Minute, "min": time.Minute, "minute": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hour": time.Hour, "d": day, "day": day, "w": 7 * day, "week": 7 * day,
}

// plain returns a text in lower case, with one space between its words.
func plain(text string) string { return strings.ToLower(strings.Join(strings.Fields(text), " ")) }

// duration reads a plain text such as "2h", "1h30m", "92 s" or "1.5 days". Every number needs its unit.
func duration(text string) (sum time.Duration, ok bool) {
	for ; text != ""; ok = true {
		afterNumber := strings.TrimLeft(text, "0123456789.")
		number, err := strconv.ParseFloat(text[:len(text)-len(afterNumber)], 64)
		afterNumber = strings.TrimPrefix(afterNumber, " ")
		rest := strings.TrimLeft(afterNumber, "abcdefghijklmnopqrstuvwxyz")
		word := afterNumber[:len(afterNumber)-len(rest)]
		unit, known := units[word]
		if !known && len(word) > 2 { // "ms" is no plural
			unit, known = units[strings.TrimSuffix(word, "s")]
		}
		if err != nil || !known {
			return 0, false
		}
		sum = time.Duration(min(float64(sum)+number*float64(unit), float64(longest))).Round(time.Millisecond)
		text = strings.TrimPrefix(rest, " ")
	}
	return sum, ok
}

// Seconds returns a duration as its number of seconds. A text of only signs and digits is returned as it
// is, for the checks of an integer.
func Seconds(typed string) (string, error) {
	text := plain(typed)
	if strings.Trim(text, "+-0123456789") == "" {
		return typed, nil
	}
	d, ok := duration(text)
	if !ok || d%time.Second != 0 {
		return typed, fmt.Errorf("%q is not a duration in whole seconds: write it as 90, 90s, 5m or 1h30m", typed)
	}
	return strconv.FormatInt(int64(d/time.Second), 10), nil
}
